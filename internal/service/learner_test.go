package service_test

import (
	"encoding/base64"
	"fmt"
	"net/http"
	"strings"
	"syscall"
	"testing"

	"paxos/client"
	"paxos/internal/disk/wal"
	"paxos/internal/disk/wal/memfs"
	"paxos/internal/kv"
	"paxos/internal/service"
	"paxos/paxos"
	"paxos/test/support/testcluster"
	"paxos/test/support/testutil"
)

func TestLearnerResumesFromItsSnapshotAfterTruncation(t *testing.T) {
	testcluster.Run(t, fourNodes, func(t *testing.T, c *testcluster.Cluster) {
		a, l := c.Host("acceptor1"), c.Host("learner1")
		if slot := l.Metric(l.Role, "paxos_snapshot_slot"); slot != 0 {
			t.Fatalf("a new learner has a snapshot of slot %v", slot)
		}
		sent := appendUntil(t, c, "truncated", func() bool {
			var h struct{ Floor paxos.Slot }
			testutil.Must(t, a.Do(a.Role, "POST /survey", "{}").Decode(&h))
			return h.Floor > 10
		})
		sent += appendUntil(t, c, "rolled", func() bool {
			return a.Metric(a.Role, "paxos_disk_bytes") >= 2*65536 && a.Metric(a.Role, "paxos_journal_segments") >= 2
		})
		previous, last := l.Metric(l.Role, "paxos_snapshot_previous_slot"), l.Metric(l.Role, "paxos_snapshot_slot")
		if last != previous+10 || int(last)%10 != 0 || !(l.Metric(l.Role, "paxos_snapshot_bytes") > 0) {
			t.Fatalf("the last snapshots are of slots %v and %v", last, previous)
		}
		if a.Metric(a.Role, "paxos_disk_full") != 0 {
			t.Fatal("the acceptor's paxos_disk_full is not 0")
		}
		l.Stop()
		// Damage the newest snapshot. The learner must load the previous snapshot, and replay the log from there.
		snapshots := filesWithSuffix(l, ".snapshot")
		if len(snapshots) != 2 {
			t.Fatalf("the snapshots are %q", snapshots)
		}
		flipBit(t, l, snapshots[1], func(size int) int { return size / 2 })
		l.Start()
		l.AwaitLog("a snapshot was refused")
		l.AwaitLog("resuming from the snapshot of slot")
		c.Until("everything is there again", func() bool {
			var page struct{ Count string }
			return l.Do(l.Role, "GET /get-values?limit=1", "").Decode(&page) == nil && page.Count == fmt.Sprint(sent)
		})
		appendValue(c, "and on")
	})
}

// identityOf returns the identity on a learner's disk, which must be that of a member.
func identityOf(t *testing.T, l *testcluster.Host) wal.StoredIdentity {
	t.Helper()
	stored, _, err := wal.ReadIdentity(l.Disk, l.Dir(l.Role))
	if err != nil || stored.Cluster.IsZero() || stored.Standing != paxos.Member || stored.Node != l.ID(l.Role) {
		t.Fatalf("the disk has the identity %+v, %v", stored, err)
	}
	return stored
}

func TestLearnerRefusesAForeignDisk(t *testing.T) {
	testcluster.Run(t, fourNodes, func(t *testing.T, c *testcluster.Cluster) {
		l := c.Host("learner1")
		appendValue(c, "one")
		// With the origin in this file, the learner still reaches the acceptors after its cluster id is changed below.
		c.Until("the peers are saved", func() bool { return len(filesWithSuffix(l, "peers.json")) == 1 })
		l.Stop()
		stored := identityOf(t, l)
		for _, name := range filesWithSuffix(l, ".snapshot") { // a snapshot would reveal the wrong cluster id first
			testutil.Must(t, l.Disk.Remove(name))
		}
		renamed, resized, foreign := stored, stored, stored
		renamed.Node, resized.Config.Acceptors = "learner2", []paxos.NodeID{"acceptor7"}
		resized.Version = paxos.FirstVersion // in this version, the flags define the members
		foreign.Cluster = paxos.ClusterID{9}
		for want, other := range map[string]wal.StoredIdentity{
			"belongs to learner2, this is learner1":                     renamed,
			"was made for the acceptors [acceptor7]":                    resized,
			"the acceptors to cluster " + stored.Cluster.String() + ".": foreign,
		} {
			testutil.Must(t, wal.WriteIdentity(l.Disk, l.Dir(l.Role), other))
			if code := service.ExitCode(wantExit(t, start(l), want)); code != 1 {
				t.Errorf("%s: the exit code is %d", want, code)
			}
		}
		testutil.Must(t, wal.WriteIdentity(l.Disk, l.Dir(l.Role), stored))
		l.Start()
		appendValue(c, "two")
	})
}

func TestLearnerRetriesAFailedWriteOfItsPeers(t *testing.T) {
	testcluster.Run(t, fourNodes, func(t *testing.T, c *testcluster.Cluster) {
		l := c.Host("learner1")
		isSaved := func() bool { return len(filesWithSuffix(l, "peers.json")) == 1 }
		c.Until("the peers are saved", isSaved)
		l.Stop()
		testutil.Must(t, l.Disk.Remove(l.Dir(l.Role)+"/peers.json"))
		l.Disk.Inject(func(op memfs.Op) *memfs.Fault {
			if op.Kind == memfs.WriteOp && strings.Contains(op.Name, "peers.json") {
				return &memfs.Fault{Err: syscall.EIO}
			}
			return nil
		})
		l.Start()
		l.AwaitLog("cannot save the members' addresses, retrying")
		appendValue(c, "one")
		l.Disk.Inject(nil)
		c.Until("the peers are saved again", isSaved)
	})
}

// A learner that was restarted without a quorum knows its cluster only from its disk.
func TestSnapshotNamesItsClusterWithoutAQuorum(t *testing.T) {
	testcluster.Run(t, fourNodes, func(t *testing.T, c *testcluster.Cluster) {
		l := c.Host("learner1")
		cluster := identityOf(t, l).Cluster
		c.Host("acceptor1").Stop()
		l.Stop()
		h := readHealth(t, start(l))
		if !h.Cluster.IsZero() || h.Disk == nil || h.Disk.Cluster == nil || *h.Disk.Cluster != cluster {
			t.Errorf("/health shows the cluster %s, and the disk as %+v", h.Cluster, h.Disk)
		}
		if got := l.Do(l.Role, "GET /snapshot", "").Header.Get(client.HeaderCluster); got != cluster.String() {
			t.Errorf("/snapshot names cluster %s, want the disk's cluster %s", got, cluster)
		}
	})
}

func TestFullDiskAppearsInLogMetricsAndHealth(t *testing.T) {
	const (
		limit  = 4 * 65536 // two of the four segments are in use from the start, and nothing is truncated
		ballot = `{"ballot":{"number":"1","proposer":"proposer1","start":"0000000000000001"}`
		accept = ballot + `,"chosen":"1","proposals":[{"slot":"%d","value":{"commands":[{"session":"0000000000000001",` +
			`"sequence":"%[1]d","admitted":"1","client":"","key":"","confirmed":"1","body":%q}]}}]}`
	)
	testcluster.Run(t, fourHosts, func(t *testing.T, c *testcluster.Cluster) {
		a := startInitialisedAcceptor(t, c, fmt.Sprint("--disk-limit-bytes=", limit))
		c.Until("there is a reserve for the next start",
			func() bool { return len(filesWithSuffix(a, "spare.tmp")) == 1 })
		c.Until("the disk is measured", func() bool { return a.Metric(a.Role, "paxos_disk_full") == 0 })
		testutil.Must(t, a.Do(a.Role, "POST /prepare", ballot+"}").Err())
		body := base64.StdEncoding.EncodeToString(kv.Append(strings.Repeat("x", 30000)))
		for slot := 1; slot < 20 && a.Metric(a.Role, "paxos_disk_bytes") < 0.9*limit; slot++ {
			testutil.Must(t, a.Do(a.Role, "POST /accept", fmt.Sprintf(accept, slot, body)).Err())
		}
		c.Until("the disk is full", func() bool { return a.Metric(a.Role, "paxos_disk_full") == 1 })
		a.AwaitLog("the disk is full: the journal in ")
		if d := readHealth(t, a).Disk; d == nil || !d.Full || d.Size != limit || d.Used < d.Size*9/10 ||
			d.Free != max(0, d.Size-d.Used) || !strings.Contains(d.Why, d.Path) {
			t.Errorf("/health shows the disk as %+v", d)
		}
		reply := a.Do(a.Role, "POST /heartbeat", ballot+`,"count":"1","chosen":"1"}`)
		testutil.Must(t, reply.Want(http.StatusOK, `"full":true`))
	})
}
