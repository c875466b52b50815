//go:build full

package cluster

import (
	"strings"
	"testing"
	"time"

	"paxos/paxos"
	"paxos/test/support/testcluster"
)

// cut says whether packets to the host ("in") or from it ("out") are dropped.
func TestWatchesEndAtAHostThatIsCutOff(t *testing.T) {
	for _, cut := range []string{"in", "out", "in and out"} {
		t.Run(cut, func(t *testing.T) {
			runOnNodesAndMachines(t, testcluster.Options{}, func(t *testing.T, c *testcluster.Cluster) {
				h := c.With(paxos.ClientRole)[0]
				ends := startBlockingCalls(t, c, h)
				for _, other := range c.Except(h) {
					if cut != "out" {
						c.Cut(other, h)
					}
					if cut != "in" {
						c.Cut(h, other)
					}
				}
				c.Sleep(5 * time.Second)
				for name, end := range ends {
					if len(end) == 0 {
						t.Errorf("%s is still open", name)
					} else if got := <-end; !strings.Contains(got, "cut off") && !strings.Contains(got, "Unavailable") {
						t.Errorf("%s ended with %s", name, got)
					}
				}
			})
		})
	}
}

func TestWatchesOutliveALeaderAndEachLearner(t *testing.T) {
	testcluster.Run(t, testcluster.Options{}, func(t *testing.T, c *testcluster.Cluster) {
		ends := startBlockingCalls(t, c, c.With(paxos.ClientRole)[0])
		for _, h := range append(c.With(paxos.LearnerRole), c.Leader()) {
			h.PowerOff()
			c.Sleep(5 * time.Second)
			h.Start()
			c.Sleep(3 * time.Second)
		}
		for name, end := range ends {
			if len(end) > 0 {
				t.Errorf("%s ended with %s", name, <-end)
			}
		}
	})
}
