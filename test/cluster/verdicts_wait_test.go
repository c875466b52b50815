//go:build full

package cluster

import (
	"encoding/json"
	"testing"

	"paxos/internal/base/exit"
	"paxos/paxos"
	"paxos/test/support/testcluster"
	"paxos/test/support/testutil"
)

func TestVerdictsKeepTheAnswersIfTheWaitUsesUpTheTimeout(t *testing.T) {
	testcluster.Run(t, testcluster.Options{Machines: 3}, func(t *testing.T, c *testcluster.Cluster) {
		leader := c.Leader()
		c.Except(leader)[0].PowerOff()
		for _, name := range []string{"explain", "status"} {
			if r := leader.Paxosctl(name, "--timeout", "1s"); r.Code != exit.OK {
				t.Errorf("%s: %v", name, r)
			}
		}
	})
}

// The other machines elect a leader while the diagnosis waits for the silent one.
func TestVerdictsDescribeTheEndOfTheWait(t *testing.T) {
	for _, name := range []string{"explain", "status", "the page"} {
		t.Run(name, func(t *testing.T) {
			testcluster.Run(t, testcluster.Options{Machines: 3}, func(t *testing.T, c *testcluster.Cluster) {
				v, old := &verdictTest{Cluster: c, t: t}, c.Leader()
				h := c.Except(old)[0]
				old.PowerOff()
				var got struct{ Leader paxos.NodeID }
				if name == "the page" {
					got.Leader = v.readPage(h).Leader
				} else if r := h.Paxosctl(name, "-o", "json"); r.Code != exit.OK {
					t.Fatalf("%s: %v", name, r)
				} else {
					testutil.Must(t, json.Unmarshal([]byte(r.Out), &got))
				}
				if want := c.Leader().ID(paxos.ProposerRole); got.Leader != want {
					t.Errorf("%s names the leader %q, want %s", name, got.Leader, want)
				}
			})
		})
	}
}
