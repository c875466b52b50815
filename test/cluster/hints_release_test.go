//go:build release

package cluster

import (
	"slices"
	"testing"

	"paxos/paxos"
	"paxos/test/support/testcluster"
)

func TestHintsOnTheTLSRequirement(t *testing.T) {
	mend(t, testcluster.Options{Machines: 3, TLS: true, Flags: []string{"--tls-require=none"}}, func(c *driver) {
		c.restart("--tls-require=all", "m1")
		c.ctlHint("explain", ": start all nodes with the same value")
		c.restart("--tls-require=all", "m2", "m3")
		c.awaitServing()

		c.restart("--tls-require=none", "m1")
		c.ctlHint("lower-tls", "restart all nodes with the lower --tls-require")
		c.restart("--tls-require=none", "m2", "m3")
		c.ctlHint("explain", "start them with that value, or run paxosctl lower-tls")
		c.do("lower-tls")

		rule := c.host("m1").Dir(paxos.AcceptorRole) + "/tls-required"
		c.stop("m1")
		c.flipIn(c.host("m1"), func(name string, _ []byte) int { return slices.Index([]string{rule}, name) })
		c.exitHint("m1", "delete the file, and start with the cluster's --tls-require")
		c.must(c.host("m1").Disk.Remove(rule))
		c.start("m1")
	})
}
