//go:build release

package cluster

import (
	"testing"
	"time"

	"paxos/paxos"
)

func TestReadsWithTheLeaderKilled(t *testing.T) {
	runWithDriver(t, tenNodes(), func(t *testing.T, c *driver) {
		c.CheckReadsThrough("leader killed", c.leader, func(id paxos.NodeID) { c.kill(id) },
			func(id paxos.NodeID) { c.start(id) })
	})
}

// Without a proposer, nothing new can be chosen, and accepted slots cannot be finished. Reads must then be refused,
// never stale.
func TestReadsWithoutAnyProposer(t *testing.T) {
	runWithDriver(t, tenNodes(), func(t *testing.T, c *driver) {
		r := c.StartReadChecker(4, 2)
		r.During(time.Second, "before")
		c.cluster.Isolate(c.cluster.With(paxos.ProposerRole)...)
		got := r.During(3*time.Second, "all proposers cut off")
		c.cluster.Heal()
		after := r.During(2*time.Second, "after")
		r.Stop()
		if got.Reads+got.Refusals < 16 || after.Reads < 100 || after.Streamed < 10 || after.Writes < 10 {
			t.Errorf("too little happened: %+v, then %+v", got, after)
		}
		c.AwaitEqualStates()
	})
}
