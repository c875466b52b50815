//go:build full

package partial

import (
	"context"
	"math/rand/v2"
	"slices"
	"sync"
	"testing"
	"time"

	"paxos/client"
	"paxos/paxos"
	"paxos/sim/topology"
	"paxos/test/support/harness"
	"paxos/test/support/history"
	"paxos/test/support/netns"
	"paxos/test/support/testutil"
)

const (
	// atOnce is how many clusters run side by side: they mostly wait.
	atOnce = 4
	// writers send through the client service, one value after the other.
	writers    = 4
	writeEvery = 40 * time.Millisecond
	// between is how many writes are chosen before each step.
	between = 20
)

func TestAQuorumConnectedProposerLeadsAndGoesOnToLead(t *testing.T) {
	if err := netns.Possible(); err != nil {
		t.Skipf("!!! %v: partial connectivity is NOT tested with real processes", err)
	}
	program := harness.Program(t, t.TempDir())
	sums := newFigured()
	// Not t.Parallel, which lets no more than GOMAXPROCS run: these wait.
	places := make(chan struct{}, atOnce)
	var running sync.WaitGroup
	var acts []func()
	enact := func(name string, top topology.Topology, acks bool) {
		acts = append(acts, func() {
			t.Run(name, func(t *testing.T) { sums.add(name, top, play(t, program, top, acks)) })
		})
	}
	for _, top := range topology.All() {
		enact(top.Name, top, false)
		// Where only the answers are lost, those who do not answer hear on for as
		// long as confirmations pass.
		if slices.Contains(oneWay, top.Name) {
			enact(top.Name+"-to-words", top, true)
		}
	}
	luck := rand.New(rand.NewPCG(testutil.Seed(t), 0))
	luck.Shuffle(len(acts), func(i, j int) { acts[i], acts[j] = acts[j], acts[i] })
	for _, act := range acts {
		places <- struct{}{}
		running.Go(func() {
			defer func() { <-places }()
			act()
		})
	}
	running.Wait()
	sums.keep(t)
}

var oneWay = []string{"deaf-leader", "half-deaf-leader"}

// play cuts a cluster's network along a topology and judges what comes of it.
func play(t *testing.T, program string, top topology.Topology, acks bool) (v verdict) {
	c := boot(t, program, top)
	ctx, stop := context.WithCancel(context.Background())
	var busy sync.WaitGroup
	for _, id := range c.IDs(paxos.ProposerRole) {
		busy.Go(func() { c.watch(ctx, id) })
	}
	load := harness.NewLoad(t)
	for range writers {
		tick := time.Tick(writeEvery)
		load.Go(func(int) error {
			c.send()
			<-tick
			return nil
		})
	}
	defer busy.Wait()
	defer stop()
	leader := c.settled()
	top = top.LedBy(leader)
	var begun, cut time.Time
	for n, step := range top.Steps {
		c.moreWrites(between)
		if now := c.leader(); now != leader {
			t.Fatalf("before step %d of %d %s leads, it was %s, which has a quorum: %v", n+1, len(top.Steps), now, leader, c.told().events)
		}
		begun = time.Now()
		if err := c.world.Cut(links(step, acks)...); err != nil {
			t.Fatal(err)
		}
		cut = time.Now()
	}
	// Until the claim's time is over, or long past it.
	connected := top.QuorumConnected()
	over := cut.Add((leadsWithin + staysFor) * electionTimeout)
	c.Await((leadsWithin+staysFor+2)*electionTimeout, "the time of the claim", func() bool {
		v = judge(c.told(), begun, cut, connected, leader, electionTimeout)
		stayed := cut.Add(v.led + staysFor*electionTimeout)
		return time.Now().After(over) || len(v.wrong) == 0 && time.Now().After(stayed)
	})
	if err := c.world.Heal(); err != nil {
		t.Fatal(err)
	}
	healed := c.Await(20*time.Second, "after the healing all proposers hear all acceptors", c.allHear)
	c.moreWrites(between)
	stop()
	load.Stop()
	busy.Wait()
	v = judge(c.told(), begun, cut, connected, leader, electionTimeout)
	for _, w := range v.wrong {
		t.Error(w)
	}
	t.Logf("led by %s, cut in %v (%d links); %s leads after %v, the first write after %v (bound %v); %d elections; then %d writes, the longest gap %v; whole again after %v",
		leader, cut.Sub(begun).Round(time.Millisecond), len(top.Cut()), v.settled.Node, v.led.Round(time.Millisecond), v.wrote.Round(time.Millisecond), leadsWithin*electionTimeout,
		v.elections, v.written, v.gap.Round(time.Millisecond), healed)
	c.CheckLog(c.history, 20*time.Second)
	return v
}

func links(step []topology.Link, acks bool) (list []netns.Link) {
	for _, l := range step {
		list = append(list, netns.Link{From: string(l.From), To: string(l.To), KeepsAcks: acks})
	}
	return list
}

// told gives a copy of the tale so far.
func (c *cluster) told() tale {
	c.mu.Lock()
	defer c.mu.Unlock()
	return tale{slices.Clone(c.tale.events), slices.Clone(c.tale.writes)}
}

func (c *cluster) moreWrites(n int) {
	c.t.Helper()
	had := c.history.Count(history.Acknowledged)
	c.Await(10*electionTimeout, "writes are acknowledged", func() bool {
		return c.history.Count(history.Acknowledged) >= had+n
	})
}

// allHear reports whether each proposer is answered by every acceptor.
func (c *cluster) allHear() bool {
	for _, id := range c.IDs(paxos.ProposerRole) {
		var l client.Leader
		if !c.Get(id, "/leader", &l) || l.Answering != len(c.IDs(paxos.AcceptorRole)) {
			return false
		}
	}
	return true
}
