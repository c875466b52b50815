//go:build release

package cluster

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"testing"
	"time"

	"paxos/client"
	"paxos/internal/sim/topology"
	"paxos/paxos"
	"paxos/test/support/harness"
	"paxos/test/support/history"
	"paxos/test/support/memnet"
	"paxos/test/support/testutil"
)

const (
	// topologyTimeout is the election timeout of these clusters.
	topologyTimeout = time.Second
	// writesPerStep is how many writes are chosen before each step of a topology. A topology is a pattern of broken
	// links, which are cut in one or more steps.
	writesPerStep = 20
)

// topologyRun is a cluster, with a record of its elections and writes.
type topologyRun struct {
	*driver
	history *history.History
	mu      sync.Mutex // guards record
	record  electionRecord
}

// Within four election timeouts of the last cut, a proposer that is connected to a quorum has won an election, and a
// write that began after the election is acknowledged. For ten more, nobody else wins one, and writes go on. A leader
// that keeps its quorum is never deposed.
func TestQuorumConnectedProposerBecomesAndStaysLeader(t *testing.T) {
	run := func(name string, top topology.Topology, cut memnet.Link) {
		o := tenNodes("--election-timeout=" + topologyTimeout.String())
		o.Nodes = map[paxos.RoleName]int{
			paxos.ProposerRole: top.Proposers, paxos.AcceptorRole: top.Acceptors, paxos.ClientRole: 1,
		}
		t.Run(name, func(t *testing.T) {
			runWithDriver(t, o, func(t *testing.T, c *driver) {
				r := &topologyRun{driver: c, history: history.New("value-")}
				r.run(t, top, cut)
			})
		})
	}
	for _, top := range testutil.Sample(t, 3, topology.All()) {
		run(top.Name, top, memnet.Link{Cut: true})
		// A "deaf" leader can send, but not receive. If only data is dropped and TCP's acknowledgements pass, the
		// acceptors keep receiving from a leader that gets none of their replies.
		if top.Name == "deaf-leader" || top.Name == "half-deaf-leader" {
			run(top.Name+"-to-words", top, memnet.Link{DropsFrom: 1})
		}
	}
}

// run cuts a cluster's network according to a topology, and judges the result.
func (c *topologyRun) run(t *testing.T, top topology.Topology, fault memnet.Link) {
	ctx, stop := context.WithCancel(context.Background())
	var busy sync.WaitGroup
	for _, id := range c.IDs(paxos.ProposerRole) {
		busy.Go(func() { c.collectElections(ctx, id) })
	}
	load := harness.NewLoad(t)
	for range 4 {
		tick := time.Tick(40 * time.Millisecond)
		load.Go(func(int) error {
			c.send()
			<-tick
			return nil
		})
	}
	defer busy.Wait()
	defer stop()
	leader := c.awaitStableLeader()
	top = top.LedBy(leader)
	var cut time.Time
	for n, step := range top.Steps {
		c.awaitWrites(writesPerStep)
		if now := c.leader(); now != leader {
			t.Fatalf("before step %d of %d %s leads, it was %s, which has a quorum: %v",
				n+1, len(top.Steps), now, leader, c.recordSoFar().events)
		}
		for _, l := range step {
			c.cluster.SetLink(c.host(l.From), c.host(l.To), fault)
		}
		cut = time.Now()
	}
	connected := top.QuorumConnected()
	c.cluster.Sleep(electedWithin * topologyTimeout)
	v := judgeElections(c.recordSoFar(), cut, connected, leader, topologyTimeout)
	c.cluster.Sleep(time.Until(cut.Add(v.electedAfter + stableFor*topologyTimeout)))
	c.cluster.Heal()
	healed := c.Await(20*time.Second, "after the healing all proposers reach all acceptors", c.allProposersConnected)
	c.awaitWrites(writesPerStep)
	stop()
	load.Stop()
	busy.Wait()
	v = judgeElections(c.recordSoFar(), cut, connected, leader, topologyTimeout)
	for _, w := range v.failures {
		t.Error(w)
	}
	t.Logf("led by %s; %s leads after %v, the first write after %v; %d elections",
		leader, v.winner.Node, v.electedAfter, v.firstWriteAfter, v.elections)
	t.Logf("then %d writes, the longest gap %v; reconnected after %v", v.written, v.gap, healed)
	c.CheckLog(c.history, 20*time.Second)
}

// recordSoFar returns a copy of the record so far.
func (c *topologyRun) recordSoFar() electionRecord {
	c.mu.Lock()
	defer c.mu.Unlock()
	return electionRecord{slices.Clone(c.record.events), slices.Clone(c.record.writes)}
}

func (c *topologyRun) awaitWrites(n int) {
	c.t.Helper()
	had := c.history.Count(history.Acknowledged)
	c.Await(10*topologyTimeout, "writes are acknowledged", func() bool {
		return c.history.Count(history.Acknowledged) >= had+n
	})
}

// allProposersConnected reports whether each proposer is answered by every acceptor.
func (c *topologyRun) allProposersConnected() bool {
	for _, id := range c.IDs(paxos.ProposerRole) {
		var l client.Leader
		if !c.Get(id, "/leader", &l) || l.Answering != len(c.IDs(paxos.AcceptorRole)) {
			return false
		}
	}
	return true
}

// awaitStableLeader waits until one proposer leads and all others follow it. At the start several may campaign at once,
// and the last of them wins.
func (c *topologyRun) awaitStableLeader() (id paxos.NodeID) {
	c.t.Helper()
	c.Await(20*topologyTimeout, "all proposers follow one", func() bool {
		id = ""
		for n, p := range c.IDs(paxos.ProposerRole) {
			var l client.Leader
			if !c.Get(p, "/leader", &l) || l.Leader == "" || l.Phase == "preparing" ||
				n > 0 && l.Leader != id || l.Leading != (l.Leader == p) {
				return false
			}
			id = l.Leader
		}
		return true
	})
	return id
}

// send sends one value and records the outcome.
func (c *topologyRun) send() {
	begun := time.Now()
	if outcome, _ := c.SendNext(c.history, "client1", "1s"); outcome == history.Acknowledged {
		c.mu.Lock()
		c.record.writes = append(c.record.writes, timedWrite{begun, time.Now()})
		c.mu.Unlock()
	}
}

// collectElections gathers a proposer's elections until ctx ends.
func (c *topologyRun) collectElections(ctx context.Context, id paxos.NodeID) {
	ticker := time.NewTicker(100 * time.Millisecond)
	defer ticker.Stop()
	since := paxos.Number(0)
	for more := true; more; {
		select {
		case <-ctx.Done():
			more = false // poll once more, for the last events
		case <-ticker.C:
		}
		var page struct {
			Events     []client.Event
			Last, Lost paxos.Number
		}
		if !c.Get(id, fmt.Sprintf("/view-logs?kind=elected,stepped-down&limit=10000&since=%d", since), &page) {
			if !more {
				c.t.Errorf("%s does not report its elections", id)
			}
			continue
		}
		if page.Lost > 0 {
			c.t.Errorf("%s: %d events were lost", id, page.Lost)
		}
		since = page.Last
		c.mu.Lock()
		c.record.events = append(c.record.events, page.Events...)
		c.mu.Unlock()
	}
}
