//go:build full

package cluster

import (
	"fmt"
	"testing"
	"time"

	"paxos/gossip"
	"paxos/paxos"
	"paxos/test/support/testcluster"
)

// Each acceptor polls the learners with GET /members, to learn whether its votes count.
func TestAcceptorsPollRarelyUntilSomethingHappens(t *testing.T) {
	const polls = `paxos_http_requests_total{class="2xx",method="GET",node="%s",role="learner",route="/members"}`
	runWithDriver(t, threeMachines(), func(t *testing.T, c *driver) {
		at := c.cluster.Leader()
		pollsIn := func(d time.Duration, event func()) float64 {
			name := fmt.Sprintf(polls, at.ID(paxos.LearnerRole))
			before := at.Metric(paxos.LearnerRole, name)
			event()
			c.cluster.Sleep(d)
			return at.Metric(paxos.LearnerRole, name) - before
		}
		c.cluster.Sleep(20 * time.Second)
		if n := pollsIn(time.Minute, func() {}); n != 6 {
			t.Errorf("three idle acceptors poll %v times in a minute, want 6", n)
		}
		if n := pollsIn(6*time.Second, func() { c.must(at.Put("k", "v").Err()) }); n < 3 {
			t.Errorf("three acceptors poll %v times after a write", n)
		}
		c.cluster.Sleep(6 * time.Second)
		if n := pollsIn(6*time.Second, c.cluster.Except(at)[0].Stop); n < 2 {
			t.Errorf("two acceptors poll %v times after the third has stopped", n)
		}
	})
}

func TestGossipFollowsTheLeader(t *testing.T) {
	runWithDriver(t, threeMachines(), func(t *testing.T, c *driver) {
		awaitClaim := func(at *testcluster.Host, want paxos.NodeID) {
			c.cluster.Within(2*time.Second, "the claim in gossip", func() error {
				var got struct{ Leader gossip.Hint }
				err := at.Do(paxos.ClientRole, "GET /gossip/nodes", "").Decode(&got)
				if err == nil && got.Leader.Leader != want {
					err = fmt.Errorf("%q claims to lead, want %q", got.Leader.Leader, want)
				}
				return err
			})
		}
		leader := c.cluster.Leader()
		others := c.cluster.Except(leader)
		awaitClaim(others[0], leader.ID(paxos.ProposerRole))
		others[0].Stop()
		others[1].Stop()
		awaitClaim(leader, "")
	})
}
