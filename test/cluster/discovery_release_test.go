//go:build release

package cluster

import (
	"testing"
	"time"

	"paxos/test/support/testcluster"
	"paxos/test/support/testutil"
)

// The cluster is partitioned for 45 seconds, after which gossip has declared the other side dead. All hosts must serve
// soon after the repair.
func TestSplitOf45SecondsEndsWithItsRepair(t *testing.T) { checkRepairedSplit(t, 5, 45*time.Second) }

func TestSlowResolverStopsNoNode(t *testing.T) {
	runOnNodesAndMachines(t, testcluster.Options{Names: true, Stopped: true},
		func(t *testing.T, c *testcluster.Cluster) {
			c.Net.SetLookupDelay(5 * time.Second)
			c.Start()
			c.Init()
			leader := c.Leader()
			leader.Kill()
			c.Sleep(cutBound)
			others := c.Except(leader)
			testutil.Must(t, others[len(others)-1].Put("k", "v").Err())
			leader.Start()
			c.AwaitReady()
		})
}
