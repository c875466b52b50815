//go:build full

package cluster

import (
	"testing"
	"time"

	"paxos/paxos"
	"paxos/test/support/testcluster"
	"paxos/test/support/testutil"
)

func TestWritesSurviveARestartOfAllProcesses(t *testing.T) {
	runOnNodesAndMachines(t, testcluster.Options{}, func(t *testing.T, c *testcluster.Cluster) {
		at := c.With(paxos.ClientRole)[0]
		for name, end := range map[string]func(*testcluster.Host){
			"stop": (*testcluster.Host).Stop, "kill": (*testcluster.Host).Kill, "power": (*testcluster.Host).PowerOff,
		} {
			testutil.Must(t, at.Put("k", name).Err())
			for _, h := range c.Hosts {
				end(h)
				h.SetDiskDelay(5 * time.Millisecond)
			}
			c.Start()
			c.Sleep(5 * time.Second)
			if got := at.Get("k"); got.Body != name {
				t.Errorf("after %s: %v", name, got)
			}
		}
	})
}
