//go:build release

package cluster

import (
	"testing"

	"paxos/test/support/testcluster"
)

func TestHostThatLosesLargePacketsCountsAsFailed(t *testing.T) {
	for _, ways := range []string{"in", "out", "in and out"} {
		tryMinority(t, "machine/"+ways, testcluster.Options{Machines: 3}, func(c minorityTrial) {
			c.checkHalfDeaf(c.Leader(), ways)
		})
	}
	for name, ways := range map[string]string{"acceptor1": "in", "learner1": "out", "client2": "in", "leader": "out"} {
		tryMinority(t, name, testcluster.Options{}, func(c minorityTrial) {
			h := c.Leader()
			if name != "leader" {
				h = c.Host(name)
			}
			c.checkHalfDeaf(h, ways)
		})
	}
}
