//go:build full

package cluster

import (
	"strings"
	"testing"
	"time"

	"paxos/internal/base/exit"
	"paxos/paxos"
	"paxos/test/support/testutil"
)

// In these tests, SetDiskSize(1) fills a host's disk, and SetDiskSize(0) removes the limit. withShortLog(0) means
// separate nodes.
func TestFullDiskCountsAsFailedInAChangeOfMembers(t *testing.T) {
	runDegraded(t, "machines", withShortLog(3), func(c degradedCluster) {
		c.Host("m3").SetDiskSize(1)
		c.Sleep(time.Second)
		c.wantCtl(exit.Conflict, "make room on the disk of m3-acceptor", "member", "remove", "m1", "--timeout=10s")
		c.wantCtl(exit.OK, "complete", "member", "remove", "m3")
		testutil.Must(c.t, c.Host("m1").Put("k", "v").Err())
	})
}

func TestFullLearnerOfTwoIsReportedToBlockTruncation(t *testing.T) {
	runDegraded(t, "nodes", withShortLog(0), func(c degradedCluster) {
		c.Host("learner1").SetDiskSize(1)
		c.wantCtl(exit.OK, "the log is not truncated until learner1 has room", "explain")
	})
}

func TestFullLearnerIsSentNoSnapshotUntilItFits(t *testing.T) {
	o := withShortLog(0)
	o.Nodes = map[paxos.RoleName]int{paxos.ProposerRole: 1, paxos.LearnerRole: 3, paxos.ClientRole: 1}
	runDegraded(t, "nodes", o, func(c degradedCluster) {
		full, others := c.Host("learner1"), c.With(paxos.LearnerRole)[1:]
		full.Kill()
		testutil.Must(c.t, c.Host("client1").Put("large", strings.Repeat("v", 600_000)).Err())
		c.wantTruncation(full)
		for _, h := range others { // so that they lose the log that they hold in memory
			h.Kill()
		}
		full.SetDiskSize(2500 << 10) // a learner leaves 2 MiB free for other files
		c.Start()
		c.Sleep(5 * time.Second)
		sent := func() int { return c.Net.Sent(others[0].IP, full.IP) + c.Net.Sent(others[1].IP, full.IP) }
		before := sent()
		if c.Sleep(10 * time.Second); sent()-before > 300_000 {
			c.t.Errorf("%d bytes were sent to a learner that has no room for them", sent()-before)
		}
		c.wantCtl(exit.OK, "learner1 has no room", "explain")
		full.SetDiskSize(0)
		c.AwaitReady(full)
		c.wantRejoined(full)
	})
}
