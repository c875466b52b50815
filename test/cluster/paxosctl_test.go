package cluster

import (
	"strings"
	"testing"

	"paxos/test/support/testcluster"
)

func TestPaxosctlUsesItsEndpointWhereNamesDoNotResolve(t *testing.T) {
	testcluster.Run(t, testcluster.Options{Machines: 3, Names: true}, func(t *testing.T, c *testcluster.Cluster) {
		for _, h := range c.Hosts {
			c.Net.SetName(h.HostName()) // the nodes keep their connections
		}
		for line, code := range map[string]int{"put k v": 0, "explain": 0, "status": 0, "explain --can-stop m1,m2": 5} {
			got := c.Paxosctl(append(strings.Fields(line), "--endpoints", c.Host("m1").IP.String()+":6001")...)
			if got.Code != code || strings.Contains(got.Out, "NO:") {
				t.Errorf("%s: %v", line, got)
			}
		}
	})
}
