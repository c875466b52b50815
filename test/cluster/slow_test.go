//go:build full

package cluster

import (
	"net/http"
	"strings"
	"testing"
	"time"

	"paxos/paxos"
	"paxos/test/support/memnet"
	"paxos/test/support/testcluster"
	"paxos/test/support/testutil"
)

// countElections returns how many elections the running proposers have started.
func countElections(c *testcluster.Cluster) (sum float64) {
	for _, h := range c.With(paxos.ProposerRole) {
		if h.Running() {
			sum += h.Metric(paxos.ProposerRole, "paxos_elections_stood_total")
		}
	}
	return sum
}

// runWithoutElection runs a test on ten nodes and on three machines, and fails if it causes an election.
func runWithoutElection(t *testing.T, test func(*testing.T, *testcluster.Cluster)) {
	for _, machines := range []int{0, 3} {
		testcluster.Run(t, testcluster.Options{Machines: machines}, func(t *testing.T, c *testcluster.Cluster) {
			c.Sleep(2 * time.Second)
			before := countElections(c)
			test(t, c)
			c.Sleep(2 * time.Second)
			if n := countElections(c) - before; n != 0 {
				t.Errorf("with %d machines, proposers started %v elections", machines, n)
			}
		})
	}
}

const slowSync = 600 * time.Millisecond // longer than the election timeout

func TestElectionSucceedsWithSlowSyncs(t *testing.T) {
	testcluster.Run(t, testcluster.Options{Machines: 3}, func(t *testing.T, c *testcluster.Cluster) {
		leader := c.Leader()
		for _, h := range c.Hosts {
			h.SetDiskDelay(slowSync)
		}
		leader.Kill()
		c.Within(30*time.Second, "a put", func() error { return c.Except(leader)[0].Put("k?timeout=5s", "v").Err() })
	})
}

func TestLeaderOutlastsSlowSyncs(t *testing.T) {
	runWithoutElection(t, func(t *testing.T, c *testcluster.Cluster) {
		for _, h := range c.With(paxos.AcceptorRole) {
			h.SetDiskDelay(slowSync)
		}
		for _, h := range c.With(paxos.ClientRole) {
			testutil.Must(t, h.Put("k?timeout=5s", "v").Err()) // opening a session takes a sync too
		}
	})
}

// Values that were sent while the link was fast now take two election timeouts to arrive, and heartbeats cannot
// overtake them.
func TestLeaderOutlastsADropInBandwidth(t *testing.T) {
	runWithoutElection(t, func(t *testing.T, c *testcluster.Cluster) {
		leader, client, value := c.Leader(), c.With(paxos.ClientRole)[0], strings.Repeat("x", 500_000)
		testutil.Must(t, client.Put("k", value).Err(), client.Put("k", value).Err())
		for _, h := range c.Except(leader) {
			c.SetLink(leader, h, memnet.Link{Bandwidth: 4e6})
		}
		testutil.Must(t, client.Put("k", value).Err())
	})
}

func TestDisksThatHangCountAsFailed(t *testing.T) {
	testcluster.Run(t, testcluster.Options{Machines: 3}, func(t *testing.T, c *testcluster.Cluster) {
		leader := c.Leader()
		testutil.Must(t, leader.Put("k", "v").Err())
		for _, h := range c.Except(leader) {
			h.SetDiskDelay(20 * time.Second)
			defer h.Kill()
		}
		leader.Put("k?timeout=3s", "stuck")
		if r := leader.Put("k", "refused"); r.Status != http.StatusServiceUnavailable {
			t.Errorf("a put gets %v, want 503", r)
		}
	})
}

func TestSmallPutOvertakesALargeOneOnItsWayToTheLeader(t *testing.T) {
	runWithoutElection(t, func(t *testing.T, c *testcluster.Cluster) {
		leader := c.Leader()
		others := c.Except(leader)
		client := others[len(others)-1]
		testutil.Must(t, client.Put("k", "v").Err())
		c.SetLink(client, leader, memnet.Link{Bandwidth: 2e6})
		large := make(chan error, 1)
		go func() { large <- client.Put("large?timeout=3s", strings.Repeat("x", 500_000)).Err() }()
		c.Sleep(200 * time.Millisecond)
		testutil.Must(t, client.Put("k?timeout=1s", "v").Err(), <-large)
	})
}

func TestLargeValueCrossesTheNetworkTwice(t *testing.T) {
	const valueBytes = 500_000
	testcluster.Run(t, testcluster.Options{Machines: 3}, func(t *testing.T, c *testcluster.Cluster) {
		sent := func() (bytes int) {
			for _, h := range c.Hosts {
				bytes += sentTo(c, h)
			}
			return bytes
		}
		for _, h := range c.Hosts {
			before := sent()
			testutil.Must(t, h.Put("k", strings.Repeat("x", valueBytes)).Err())
			c.Sleep(time.Second)
			if n := (sent() - before) / valueBytes; n != 2 {
				t.Errorf("a value put at %s crossed the network %d times", h, n)
			}
		}
	})
}

func TestExplainShowsTheProgressOfASnapshot(t *testing.T) {
	o := testcluster.Options{Machines: 3, Flags: []string{"--snapshot-bytes=500000"}}
	testcluster.Run(t, o, func(t *testing.T, c *testcluster.Cluster) {
		leader := c.Leader()
		away := c.Except(leader)[0]
		away.Kill()
		for range 5 {
			testutil.Must(t, leader.Target().Fill(t.Context(), 20, 50_000))
			c.Sleep(time.Second)
		}
		for _, h := range c.Except(away) {
			h.Stop() // so that no learner has the log in memory
			h.Start()
			c.SetLink(h, away, memnet.Link{Bandwidth: 5e6})
		}
		away.Start()
		c.Until("explain shows progress", func() bool {
			c.Sleep(time.Second)
			return strings.Contains(c.Paxosctl("explain").Out, "% of a snapshot")
		})
	})
}

// The timeouts are those of docs/operate/sizing.md#slow-links.
func TestSlowLinksWorkWithTheDocumentedTimeouts(t *testing.T) {
	for roundTrip, flags := range map[time.Duration][]string{
		80 * time.Millisecond:  nil,
		200 * time.Millisecond: {"--election-timeout=1s", "--request-timeout=4s"},
		600 * time.Millisecond: {"--election-timeout=3s", "--request-timeout=12s"},
	} {
		testcluster.Run(t, testcluster.Options{Machines: 3, Flags: flags}, func(t *testing.T, c *testcluster.Cluster) {
			for _, from := range c.Hosts {
				for _, to := range c.Except(from) {
					c.SetLink(from, to, memnet.Link{Delay: roundTrip / 2})
				}
			}
			leader, before := c.Leader(), countElections(c)
			for _, h := range c.Hosts {
				c.Sleep(5 * time.Second)
				testutil.Must(t, h.Put("k", "v").Err())
			}
			if n := countElections(c) - before; n != 0 {
				t.Errorf("with a round trip of %v, proposers started %v elections", roundTrip, n)
			}
			c.Isolate(leader)
			c.Within(50*roundTrip, "a put", func() error { return c.Except(leader)[0].Put("k", "v").Err() })
		})
	}
}
