//go:build release

package cluster

import (
	"testing"

	"paxos/test/support/testcluster"
)

func TestHostThatLosesLargePacketsCountsAsFailed(t *testing.T) {
	for _, directions := range []string{"in", "out", "in and out"} {
		runMinorityTest(t, "machine/"+directions, testcluster.Options{Machines: 3}, func(c minorityTest) {
			c.checkLargePacketLoss(c.Leader(), directions)
		})
	}
	for name, directions := range map[string]string{"acceptor1": "in", "learner1": "out", "client2": "in",
		"leader": "out"} {
		runMinorityTest(t, name, testcluster.Options{}, func(c minorityTest) {
			h := c.Leader()
			if name != "leader" {
				h = c.Host(name)
			}
			c.checkLargePacketLoss(h, directions)
		})
	}
}
