//go:build full

package cluster

import (
	"encoding/json"
	"strings"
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

func TestATimeoutThatIsTooShortGivesNoVerdict(t *testing.T) {
	testcluster.Run(t, testcluster.Options{Machines: 3}, func(t *testing.T, c *testcluster.Cluster) {
		leader := c.Leader()
		for _, h := range c.Except(leader) {
			h.PowerOff()
		}
		if r := leader.Paxosctl("explain", "--timeout", "100ms"); !strings.Contains(r.Err, "not known") {
			t.Errorf("explain: %v", r)
		}
	})
}

func TestTheOnlyMachineWithAWorkingLearnerCannotStop(t *testing.T) {
	testcluster.Run(t, testcluster.Options{Machines: 3}, func(t *testing.T, c *testcluster.Cluster) {
		v, h := &verdictTest{Cluster: c, t: t}, c.Leader()
		var learners, acceptors []paxos.NodeID
		for _, other := range c.Except(h) {
			learners = append(learners, other.ID(paxos.LearnerRole))
			acceptors = append(acceptors, other.ID(paxos.AcceptorRole))
		}
		v.cut(learners, acceptors)
		if r := h.Paxosctl("explain", "--can-stop", h.Name); !strings.Contains(r.Err, "has a working learner") {
			t.Errorf("explain: %v", r)
		}
	})
}

// The leader needs an election timeout to notice that its quorum is gone.
func TestVerdictsDoNotTrustALeaderWhoseQuorumWasJustKilled(t *testing.T) {
	testcluster.Run(t, testcluster.Options{Machines: 3}, func(t *testing.T, c *testcluster.Cluster) {
		leader := c.Leader()
		for _, h := range c.Except(leader) {
			h.Kill()
		}
		if r := leader.Paxosctl("explain"); r.Code != exit.Unavailable || !strings.Contains(r.Out, "0 more may fail") {
			t.Errorf("explain: %v", r)
		}
	})
}

// A client service remembers its leader for seconds.
func TestVerdictsDoNotTrustALeaderThatWasJustKilledWithItsQuorum(t *testing.T) {
	testcluster.Run(t, testcluster.Options{Machines: 3}, func(t *testing.T, c *testcluster.Cluster) {
		leader := c.Leader()
		others := c.Except(leader)
		leader.Kill()
		others[0].Kill()
		if r := others[1].Paxosctl("explain"); r.Code != exit.Unavailable {
			t.Errorf("explain: %v", r)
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
