//go:build full

package cluster

import (
	"math/rand/v2"
	"testing"
	"time"

	"paxos/paxos"
	"paxos/test/support/history"
	"paxos/test/support/testutil"
)

// Senders run concurrently, while a minority of each role is killed and restarted at random. A checker then looks for
// the acknowledged values.
func TestRandomKillsAndRestarts(t *testing.T) {
	seed := testutil.Seed(t)
	runWithDriver(t, tenNodes(), func(t *testing.T, c *driver) {
		h := history.New("value-")
		length := testutil.Size(8*time.Second, 30*time.Second)
		load := c.StartSenders(h, 8)
		faults := c.killAtRandom(rand.New(rand.NewPCG(seed, 1)), length)
		load.Stop()
		c.start()
		c.leader()
		t.Logf("%d faults", faults)
		if faults < int(length/time.Second) || h.Count(history.Acknowledged) < 200 {
			t.Errorf("too little happened: %d faults, %d acknowledged", faults, h.Count(history.Acknowledged))
		}
		c.CheckSends(h)
		c.CheckSameSlots()
	})
}

// killAtRandom kills a random node, and restarts it after a while. At most a minority of each role is down at a time.
// For a role with two nodes that is one node, because one is enough.
func (c *driver) killAtRandom(rng *rand.Rand, length time.Duration) (faults int) {
	c.t.Helper()
	down := map[paxos.RoleName]paxos.NodeID{}
	roles := []paxos.RoleName{paxos.AcceptorRole, paxos.ProposerRole, paxos.LearnerRole, paxos.ClientRole}
	for began := time.Now(); time.Since(began) <= length; c.cluster.Sleep(250 * time.Millisecond) {
		role := roles[rng.IntN(len(roles))]
		if id, ok := down[role]; ok {
			c.start(id)
			delete(down, role)
			continue
		}
		ids := c.IDs(role)
		id := ids[rng.IntN(len(ids))]
		c.kill(id)
		down[role] = id
		faults++
	}
	return faults
}

// A leader that is stopped hands over: no send fails, and the gap is short.
func TestAStoppedLeaderHandsOver(t *testing.T) {
	runWithDriver(t, tenNodes(), func(t *testing.T, c *driver) {
		h := history.New("value-")
		load := c.StartSenders(h, 4)
		c.Within(5*time.Second, "load", func() bool { return h.Count(history.Acknowledged) > 50 })
		failed := h.Count(history.Refused) + h.Count(history.Unknown)
		c.stop(c.leader())
		n := h.Count(history.Acknowledged)
		c.Within(time.Second, "sends go on under another leader", func() bool {
			return h.Count(history.Acknowledged) > n+20
		})
		load.Stop()
		if now := h.Count(history.Refused) + h.Count(history.Unknown); now != failed {
			t.Errorf("%d sends failed while leadership was handed over", now-failed)
		}
		c.CheckSends(h)
	})
}
