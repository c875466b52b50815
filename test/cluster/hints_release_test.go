//go:build release

package cluster

// A hint is a message of paxosctl, a log or an HTTP response that tells an operator what to do. Each test causes a
// fault, waits for the hint that names its remedy, and follows that advice. runHintScenario first writes hintKeys keys,
// and at the end checks that the cluster serves and still has them.

import (
	"slices"
	"testing"

	"paxos/paxos"
	"paxos/test/support/testcluster"
)

func TestHintsOnTheTLSRequirement(t *testing.T) {
	runHintScenario(t, testcluster.Options{Machines: 3, TLS: true, Flags: []string{"--tls-require=none"}},
		func(c *driver) {
			c.restart("--tls-require=all", "m1")
			c.awaitCtlHint("explain", ": start all nodes with the same value")
			c.restart("--tls-require=all", "m2", "m3")
			c.awaitServing()

			c.restart("--tls-require=none", "m1")
			c.awaitCtlHint("lower-tls", "restart all nodes with the lower --tls-require")
			c.restart("--tls-require=none", "m2", "m3")
			c.awaitCtlHint("explain", "start them with that value, or run paxosctl lower-tls")
			c.mustCtl("lower-tls")

			rule := c.host("m1").Dir(paxos.AcceptorRole) + "/tls-required"
			c.stop("m1")
			c.flipBitInFiles(c.host("m1"),
				func(name string, _ []byte) int { return slices.Index([]string{rule}, name) })
			c.wantExitHint("m1", "delete the file, and start with the cluster's --tls-require")
			c.must(c.host("m1").Disk.Remove(rule))
			c.start("m1")
		})
}
