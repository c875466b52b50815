package service_test

import (
	"strings"
	"testing"

	"paxos/paxos"
	"paxos/test/support/testcluster"
	"paxos/test/support/testutil"
)

// The cluster accepts an acceptor that restarts with its disk, but not with an older image of that disk.
func TestOldImageOfADiskIsRefused(t *testing.T) {
	testcluster.Run(t, fourNodes, func(t *testing.T, c *testcluster.Cluster) {
		a, p, l := c.Host("acceptor1"), c.Host("proposer1"), c.Host("learner1")
		cloned := func(n float64) bool {
			return p.Metric(p.Role, "paxos_acceptors_cloned") == n && l.Metric(l.Role, "paxos_acceptors_cloned") == n
		}
		life := func() paxos.Life {
			var h struct{ State struct{ Life paxos.Life } }
			testutil.Must(t, a.Do(a.Role, "GET /health", "").Decode(&h))
			return h.State.Life
		}
		appendValue(c, "before")
		a.Stop()
		a.Start()
		appendValue(c, "after a restart")
		a.Stop()
		image := a.CopyDisk()
		a.Start()
		appendValue(c, "after the image was taken")
		if why := leaderAt(t, p).Acceptors[0].Cloned; why != "" || !cloned(0) {
			t.Fatalf("an ordinary disk is refused: %q", why)
		}
		own := life()
		a.Stop()
		a.ReplaceDisk(image)
		a.Start()
		if other := life(); own.Starts != 3 || other.Starts != 3 || own.Run == other.Run || own.Began == 0 ||
			own.Position <= other.Began {
			t.Fatalf("disk: %+v, image: %+v; want two different third starts, and fewer records in the image",
				own, other)
		}
		c.Until("the image is refused, and nobody leads with it", func() bool {
			leader := leaderAt(t, p)
			return cloned(1) && !leader.Leading &&
				strings.Contains(leader.Acceptors[0].Cloned, "two processes started from the same disk state: start 3")
		})
	})
}

// A second process has the only acceptor's id and an empty disk, and --peers makes all other nodes dial that process.
// They reach the real acceptor only over the streams that it opens itself.
func TestAcceptorIsHeardDespiteABlankProcessWithItsID(t *testing.T) {
	testcluster.Run(t, fourHosts, func(t *testing.T, c *testcluster.Cluster) {
		voter := startInitialisedAcceptor(t, c, "--join=")
		join := "--join=" + voter.Address(testcluster.GossipPort)
		duplicate := start(c.AddHost("duplicate", paxos.AcceptorRole), "--id=acceptor1", join)
		peers := "--peers=acceptor1=" + duplicate.Address(testcluster.Port(duplicate.Role))
		for _, h := range c.Except(voter, duplicate) {
			start(h, join, peers)
		}
		c.Until("the configuration is in the log", func() bool {
			known := readHealth(t, voter).Configuration
			return known != nil && known.At > 0
		})
		appendValue(c, "beside the duplicate")
		newcomer := start(c.AddHost("acceptor2", paxos.AcceptorRole), join, peers)
		c.Until("a newcomer finds the cluster", func() bool { return !readHealth(t, newcomer).Cluster.IsZero() })
	})
}
