//go:build full

package cluster

import (
	"strings"
	"testing"
	"time"

	"paxos/test/support/testcluster"
)

func TestPaxosctlWaitsForASlowResolver(t *testing.T) {
	options := testcluster.Options{Machines: 3, Names: true, TLS: true}
	testcluster.Run(t, options, func(t *testing.T, c *testcluster.Cluster) {
		c.Net.SetLookupDelay(5 * time.Second)
		for _, line := range []string{"send v", "explain", "leader", "member list"} {
			got := c.Host("m1").Paxosctl(strings.Fields(line)...)
			if got.Code != 0 || strings.Contains(got.Out, "no answer") {
				t.Errorf("%s: %v", line, got)
			}
		}
	})
}
