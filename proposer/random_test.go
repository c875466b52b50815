package proposer_test

import (
	"fmt"
	"slices"
	"testing"

	"pgregory.net/rapid"

	"paxos/paxos"
	"paxos/proposer"
)

// voter is a textbook acceptor that never loses its state.
type voter struct {
	promise  paxos.Ballot
	accepted map[paxos.Slot]paxos.Entry
	chosen   paxos.Slot
	silent   uint32
}

// simulation simulates a few proposers, textbook acceptors, and a network that loses, duplicates and
// reorders messages. It records every proposal and vote.
type simulation struct {
	t         *rapid.T
	random    paxos.Dice // uniform, whereas rapid prefers small numbers
	proposers map[paxos.NodeID]*proposer.Proposer
	voters    map[paxos.NodeID]*voter
	inFlight  []paxos.Envelope
	starts    int

	proposed       map[paxos.Slot]map[paxos.Ballot]paxos.Digest
	votes          map[paxos.Slot]map[paxos.Ballot]map[paxos.NodeID]bool
	chosen         map[paxos.Slot]paxos.Digest
	nextUnproposed paxos.Slot // above the highest slot that was ever proposed
}

func newSimulation(t *rapid.T) *simulation {
	sim := &simulation{t: t, random: paxos.Dice(rapid.Uint64().Draw(t, "seed")),
		proposers: map[paxos.NodeID]*proposer.Proposer{}, voters: map[paxos.NodeID]*voter{},
		proposed: map[paxos.Slot]map[paxos.Ballot]paxos.Digest{}, votes: map[paxos.Slot]map[paxos.Ballot]map[paxos.NodeID]bool{},
		chosen: map[paxos.Slot]paxos.Digest{}}
	for _, id := range config.Acceptors {
		sim.voters[id] = &voter{accepted: map[paxos.Slot]paxos.Entry{}, chosen: 1, silent: 100}
	}
	sim.start("p1")
	sim.start("p2")
	return sim
}

// start starts or restarts a proposer.
func (sim *simulation) start(id paxos.NodeID) {
	sim.starts++
	sim.proposers[id] = proposer.New(configOf(id, paxos.StartID(sim.starts)))
}

func (sim *simulation) send(from, to paxos.NodeID, m paxos.Message) {
	sim.inFlight = append(sim.inFlight, paxos.Envelope{From: from, To: to, Cluster: cluster, Config: config.Stamp(),
		Message: withLife(m)})
}

func (sim *simulation) collect(out paxos.Effects) {
	if out.Broken != nil {
		sim.t.Fatal(out.Broken)
	}
	for _, e := range out.Send {
		if m, ok := e.Message.(paxos.Accept); ok {
			sim.checkAccept(m)
		}
	}
	sim.inFlight = append(sim.inFlight, out.Send...)
}

// checkAccept checks that a ballot proposes one value per slot, and that its watermark covers only chosen slots.
func (sim *simulation) checkAccept(m paxos.Accept) {
	for _, p := range m.Proposals {
		digest := p.Value.Digest()
		if sim.proposed[p.Slot] == nil {
			sim.proposed[p.Slot] = map[paxos.Ballot]paxos.Digest{}
		}
		if old, ok := sim.proposed[p.Slot][m.Ballot]; ok && old != digest {
			sim.t.Fatalf("two values are proposed in slot %d under %+v", p.Slot, m.Ballot)
		}
		sim.proposed[p.Slot][m.Ballot] = digest
		sim.nextUnproposed = max(sim.nextUnproposed, p.Slot+1)
	}
	for s := paxos.Slot(1); s < m.Chosen; s++ {
		if _, ok := sim.chosen[s]; !ok {
			sim.t.Fatalf("the watermark of %v covers slot %d, which is not chosen", m.Ballot, s)
		}
	}
}

// stepAcceptor implements the acceptor of Paxos Made Simple, section 2.2.
func (sim *simulation) stepAcceptor(e paxos.Envelope) {
	v, store := sim.voters[e.To], paxos.StoreIn(stores, e.To)
	switch m := e.Message.(type) {
	case paxos.Survey:
		sim.send(e.To, e.From, paxos.Surveyed{Question: m.Question, Standing: paxos.Member, Store: store,
			Stores: stores, Promise: v.promise, Silent: v.silent, Chosen: v.chosen, Floor: 1})
	case paxos.Prepare:
		if m.Ballot.Less(v.promise) {
			sim.send(e.To, e.From, paxos.Nack{Ballot: m.Ballot, Reason: paxos.Preempted, Promise: v.promise, Floor: 1})
			return
		}
		v.promise, v.silent = m.Ballot, 0
		page := paxos.Promise{Ballot: m.Ballot, Store: store, First: m.First, Next: m.First, Floor: 1, Chosen: v.chosen}
		for s := m.First; s < sim.nextUnproposed; s++ {
			if entry, ok := v.accepted[s]; ok {
				if len(page.Entries) == 2 {
					page.More = true
					break
				}
				page.Entries, page.Next = append(page.Entries, entry), s+1
			}
		}
		sim.send(e.To, e.From, page)
	case paxos.Accept:
		if m.Ballot.Less(v.promise) {
			sim.send(e.To, e.From, paxos.Nack{Ballot: m.Ballot, Reason: paxos.Preempted, Promise: v.promise, Floor: 1})
			return
		}
		v.promise, v.silent, v.chosen = m.Ballot, 0, max(v.chosen, m.Chosen)
		for _, p := range m.Proposals {
			v.accepted[p.Slot] = paxos.Entry{Slot: p.Slot, Ballot: m.Ballot, Value: p.Value}
			sim.vote(e.To, p.Slot, m.Ballot, p.Value.Digest())
			sim.send(e.To, e.From, paxos.Accepted{Ballot: m.Ballot, Store: store, Slots: []paxos.Slot{p.Slot}})
		}
	}
}

func (sim *simulation) vote(id paxos.NodeID, slot paxos.Slot, b paxos.Ballot, digest paxos.Digest) {
	if sim.votes[slot] == nil {
		sim.votes[slot] = map[paxos.Ballot]map[paxos.NodeID]bool{}
	}
	if sim.votes[slot][b] == nil {
		sim.votes[slot][b] = map[paxos.NodeID]bool{}
	}
	sim.votes[slot][b][id] = true
	if len(sim.votes[slot][b]) >= config.Quorum() {
		if old, ok := sim.chosen[slot]; ok && old != digest {
			sim.t.Fatalf("two values are chosen in slot %d, the second under %+v", slot, b)
		}
		sim.chosen[slot] = digest
	}
}

// step takes one random step.
func (sim *simulation) step(n int) {
	id := []paxos.NodeID{"p1", "p2"}[sim.random.Below(2)]
	p := sim.proposers[id]
	switch roll := sim.random.Below(60); {
	case roll < 6:
		for _, v := range sim.voters {
			v.silent++
		}
		sim.collect(p.Tick())
	case roll == 6:
		for _, v := range sim.voters {
			v.silent = 100
		}
	case roll < 10:
		sim.collect(p.Step(paxos.Envelope{From: "c1", To: id,
			Message: paxos.Propose{Attempt: paxos.Number(n), Commands: []paxos.Command{command(n)}}}))
	case roll < 15:
		sim.collect(p.Flush())
	case roll == 15:
		sim.collect(p.Step(paxos.Envelope{From: "l1", To: id,
			Message: paxos.Finish{First: paxos.Slot(sim.random.Below(5)), Next: 9}}))
	case roll == 16:
		sim.collect(p.Step(paxos.Envelope{From: "p9", To: id,
			Message: paxos.Handover{Ballot: sim.voters["a1"].promise}}))
	case roll == 17 && sim.random.Below(6) == 0:
		sim.start(id)
	case len(sim.inFlight) > 0:
		i := sim.random.Below(min(len(sim.inFlight), 6))
		e := sim.inFlight[i]
		if fault := sim.random.Below(25); fault > 0 { // 0 duplicates the message, 1 loses it
			sim.inFlight = slices.Delete(sim.inFlight, i, i+1)
			if fault == 1 {
				return
			}
		}
		if to := sim.proposers[e.To]; to != nil {
			sim.collect(to.Step(e))
		} else if sim.voters[e.To] != nil {
			sim.stepAcceptor(e)
		}
	}
}

func TestOneValueIsChosenPerSlotOnAFaultyNetwork(t *testing.T) {
	chosen, leads := 0, map[string]bool{}
	rapid.Check(t, func(t *rapid.T) {
		sim := newSimulation(t)
		for n := range 1200 {
			sim.step(n + 1)
			for id, p := range sim.proposers {
				if p.Status().Leading {
					leads[fmt.Sprint(id)] = true
				}
				if s := p.Status(); s.Leading && s.InFlight > 256 {
					t.Fatalf("status = %+v, want at most 256 slots in flight", s)
				}
			}
		}
		chosen += len(sim.chosen)
	})
	t.Logf("%d slots were chosen", chosen)
	if chosen < 50 || len(leads) < 2 {
		t.Errorf("only %d slots were chosen and %d proposers led: the test proves nothing", chosen, len(leads))
	}
}
