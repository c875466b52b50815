//go:build full

package integration

import (
	"context"
	"math/rand/v2"
	"testing"
	"time"

	"paxos/paxos"
	"paxos/test/support/history"
	"paxos/test/support/testutil"
)

func (c *cluster) stop(id paxos.NodeID) {
	c.t.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), 10*time.Second)
	defer cancel()
	c.must(c.Stop(ctx, id))
}

// Concurrent senders, with random kills and restarts of any
// minority of each role; a checker over the acknowledged values.
func TestRandomKillsAndRestarts(t *testing.T) {
	t.Parallel()
	c := start(t)
	h := history.New("value-")
	length := 8 * time.Second
	if long() {
		length = 30 * time.Second
	}
	load := c.senders(h, 8)
	began, enough := time.Now(), func() bool { return h.Count(acknowledged) >= 200 }
	faults := c.breakThings(rand.New(rand.NewPCG(testutil.Seed(t), 1)), func() bool {
		return time.Since(began) > length && (enough() || time.Since(began) > 5*length) // a slow machine needs longer
	})
	load.Stop()
	c.must(c.Start())
	c.leader()
	t.Logf("%d faults", faults)
	if faults < int(length/time.Second) || !enough() {
		t.Errorf("too little happened: %d faults, %d acknowledged", faults, h.Count(acknowledged))
	}
	c.settleAndJudge(h)
	c.sameSlots()
}

// breakThings kills a random node, lets it lie for a while, and starts it
// again; at any time at most a minority of each role is down (for a role of
// two that is one node, since one is enough to go on).
func (c *cluster) breakThings(dice *rand.Rand, done func() bool) (faults int) {
	c.t.Helper()
	down := map[paxos.RoleName]paxos.NodeID{}
	roles := []paxos.RoleName{paxos.AcceptorRole, paxos.ProposerRole, paxos.LearnerRole, paxos.ClientRole}
	ticker := time.NewTicker(250 * time.Millisecond)
	defer ticker.Stop()
	for ; !done(); <-ticker.C {
		role := roles[dice.IntN(len(roles))]
		if id, ok := down[role]; ok {
			c.must(c.Start(id))
			delete(down, role)
			continue
		}
		ids := c.IDs(role)
		id := ids[dice.IntN(len(ids))]
		c.must(c.Kill(id))
		down[role] = id
		faults++
	}
	return faults
}
