//go:build release

package integration

import (
	"sync/atomic"
	"testing"
	"time"

	"paxos/paxos"
	"paxos/test/support/harness"
)

// While the leader is paused, linearizable reads must never be stale, and most must be answered.
func TestReadsWithTheLeaderPaused(t *testing.T) {
	t.Parallel()
	c := startCluster(t)
	c.CheckReadsThrough("leader paused", c.leader, func(id paxos.NodeID) { c.must(c.Pause(id)) },
		func(id paxos.NodeID) { c.must(c.Resume(id)) })
}

// cpuUsage is the processor time that a cluster's nodes have used, by role.
type cpuUsage struct{ leader, proposers, acceptors, learners time.Duration }

func (c *cluster) cpuUsage(leader paxos.NodeID) cpuUsage {
	return cpuUsage{c.cpuTime(leader), c.totalCPUTime(c.IDs(paxos.ProposerRole)...),
		c.totalCPUTime(c.IDs(paxos.AcceptorRole)...),
		c.totalCPUTime(c.IDs(paxos.LearnerRole)...)}
}

func (u cpuUsage) since(old cpuUsage) cpuUsage {
	return cpuUsage{u.leader - old.leader, u.proposers - old.proposers, u.acceptors - old.acceptors,
		u.learners - old.learners}
}

// cpuUsageOver measures the processor time during an interval.
func (c *cluster) cpuUsageOver(leader paxos.NodeID, length time.Duration) cpuUsage {
	c.t.Helper()
	before := c.cpuUsage(leader)
	for began := time.Now(); time.Since(began) < length; time.Sleep(20 * time.Millisecond) {
	}
	return c.cpuUsage(leader).since(before)
}

// With both learners serving, the leader's CPU does not grow with reads. The test measures, so it is not parallel.
func TestReadsCostTheLeaderNothing(t *testing.T) {
	skipWithoutProc(t)
	c := startCluster(t)
	store := c.Store()
	if _, err := store.Put(harness.Context(t), "x", "teste123"); err != nil {
		t.Fatal(err)
	}
	leader := c.leader()
	length := 4 * time.Second
	idle := c.cpuUsageOver(leader, length)
	count, stop := c.startReaders("x", 8)
	busy := c.cpuUsageOver(leader, length)
	reads := count.Load()
	stop()
	extra := busy.since(idle)
	t.Logf("%d linearizable reads in %v at both learners (%d a second)",
		reads, length, reads*int64(time.Second)/int64(length))
	t.Logf("CPU over %v, idle: leader %v, acceptors %v, learners %v",
		length, idle.leader, idle.acceptors, idle.learners)
	t.Logf("CPU over %v, reading: leader %v, acceptors %v, learners %v",
		length, busy.leader, busy.acceptors, busy.learners)
	t.Logf("growth: leader %v, acceptors %v, learners %v; the leader's is %.3f of the learners'; the leader uses %.2f of what it used idle",
		extra.leader, extra.acceptors, extra.learners, float64(extra.leader)/float64(extra.learners),
		float64(busy.leader)/float64(max(idle.leader, clockTick)))
	if reads < 1000 {
		t.Errorf("only %d reads: nothing is measured", reads)
	}
	// If reads went through the leader, its CPU time would grow like the learners'. An idle leader varies by a few
	// clock ticks.
	if extra.leader > 100*time.Millisecond && extra.leader > extra.learners/10 {
		t.Errorf("the leader's CPU grows with reads: %v more, the learners %v more", extra.leader, extra.learners)
	}
}

// startReaders reads a key at both learners until stop is called.
func (c *cluster) startReaders(key string, perLearner int) (count *atomic.Int64, stop func()) {
	count, load := new(atomic.Int64), harness.NewLoad(c.t)
	for _, id := range c.IDs(paxos.LearnerRole) {
		for range perLearner {
			load.Go(func(int) error {
				_, err := c.Read(id, "/kv/"+key)
				if err == nil {
					count.Add(1)
				}
				return err
			})
		}
	}
	return count, load.Stop
}
