//go:build release

package cluster

import (
	"testing"

	"paxos/test/support/testcluster"
)

// The directions say whether large packets to the host ("in") or from it ("out") are dropped, as with a wrong MTU.
func TestHostThatLosesLargePacketsCountsAsFailed(t *testing.T) {
	for _, directions := range []string{"in", "out", "in and out"} {
		runDegraded(t, "machine/"+directions, testcluster.Options{Machines: 3}, func(c degradedCluster) {
			c.checkLargePacketLoss(c.Leader(), directions)
		})
	}
	for name, directions := range map[string]string{"acceptor1": "in", "learner1": "out", "client2": "in",
		"leader": "out"} {
		runDegraded(t, name, testcluster.Options{}, func(c degradedCluster) {
			h := c.Leader()
			if name != "leader" {
				h = c.Host(name)
			}
			c.checkLargePacketLoss(h, directions)
		})
	}
}
