//go:build full

package cluster

import (
	"testing"
	"time"

	"paxos/paxos"
)

// With a quorum of acceptors gone, a learner cannot know what was acknowledged.
func TestReadsWithoutAQuorum(t *testing.T) {
	runWithDriver(t, tenNodes(), func(t *testing.T, c *driver) {
		r := c.StartReadChecker(4, 2)
		r.During(time.Second, "before")
		c.cluster.Isolate(c.hosts("acceptor1", "acceptor2")...)
		// The answer to an earlier query may still be in flight.
		r.During(time.Second, "two acceptors cut off")
		got := r.During(2*time.Second, "two acceptors cut off")
		c.cluster.Heal()
		after := r.During(2*time.Second, "after")
		r.Stop()
		if got.Reads != 0 || got.Refusals < 8 {
			t.Errorf("without a quorum %d reads were answered and %d refused", got.Reads, got.Refusals)
		}
		if after.Reads < 100 || after.Streamed < 10 || after.Writes < 10 {
			t.Errorf("too little happened afterwards: %+v", after)
		}
		c.AwaitEqualStates()
	})
}

// A leader that is cut off from the acceptors still reaches clients and learners, and believes for a while that it
// leads.
func TestReadsWithTheLeaderCutOff(t *testing.T) {
	runWithDriver(t, tenNodes(), func(t *testing.T, c *driver) {
		c.CheckReadsThrough("leader cut off", c.leader, func(id paxos.NodeID) {
			for _, acceptor := range c.cluster.With(paxos.AcceptorRole) {
				c.cluster.Cut(c.host(id), acceptor)
				c.cluster.Cut(acceptor, c.host(id))
			}
			c.Within(2*time.Second, "the one that is cut off knows it", func() bool {
				var l struct {
					Leading   bool `json:"leading"`
					Answering int  `json:"answering"`
				}
				return c.Get(id, "/leader", &l) && !l.Leading && l.Answering == 0
			})
			c.Within(2*time.Second, "another one leads", func() bool { return c.leader() != id })
		}, func(paxos.NodeID) { c.cluster.Heal() })
	})
}
