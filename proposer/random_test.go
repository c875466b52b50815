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

	proposed map[paxos.Slot]map[paxos.Ballot]paxos.Digest
	votes    map[paxos.Slot]map[paxos.Ballot]map[paxos.NodeID]bool
	chosen   map[paxos.Slot]paxos.Digest
	top      paxos.Slot // above the highest slot that was ever proposed
}

func newSimulation(t *rapid.T) *simulation {
	d := &simulation{t: t, random: paxos.Dice(rapid.Uint64().Draw(t, "seed")),
		proposers: map[paxos.NodeID]*proposer.Proposer{}, voters: map[paxos.NodeID]*voter{},
		proposed: map[paxos.Slot]map[paxos.Ballot]paxos.Digest{}, votes: map[paxos.Slot]map[paxos.Ballot]map[paxos.NodeID]bool{},
		chosen: map[paxos.Slot]paxos.Digest{}}
	for _, id := range config.Acceptors {
		d.voters[id] = &voter{accepted: map[paxos.Slot]paxos.Entry{}, chosen: 1, silent: 100}
	}
	d.start("p1")
	d.start("p2")
	return d
}

// start starts or restarts a proposer.
func (d *simulation) start(id paxos.NodeID) {
	d.starts++
	d.proposers[id] = proposer.New(configOf(id, paxos.StartID(d.starts)))
}

func (d *simulation) send(from, to paxos.NodeID, m paxos.Message) {
	d.inFlight = append(d.inFlight, paxos.Envelope{From: from, To: to, Cluster: cluster, Config: config.Stamp(),
		Message: withLife(m)})
}

func (d *simulation) collect(out paxos.Effects) {
	if out.Broken != nil {
		d.t.Fatal(out.Broken)
	}
	for _, e := range out.Send {
		if m, ok := e.Message.(paxos.Accept); ok {
			d.checkAccept(m)
		}
	}
	d.inFlight = append(d.inFlight, out.Send...)
}

// checkAccept checks that a ballot proposes one value per slot, and that its watermark covers only chosen slots.
func (d *simulation) checkAccept(m paxos.Accept) {
	for _, p := range m.Proposals {
		digest := p.Value.Digest()
		if d.proposed[p.Slot] == nil {
			d.proposed[p.Slot] = map[paxos.Ballot]paxos.Digest{}
		}
		if old, ok := d.proposed[p.Slot][m.Ballot]; ok && old != digest {
			d.t.Fatalf("two values are proposed in slot %d under %+v", p.Slot, m.Ballot)
		}
		d.proposed[p.Slot][m.Ballot] = digest
		d.top = max(d.top, p.Slot+1)
	}
	for s := paxos.Slot(1); s < m.Chosen; s++ {
		if _, ok := d.chosen[s]; !ok {
			d.t.Fatalf("%v calls slot %d chosen, and it is not", m.Ballot, s)
		}
	}
}

// stepAcceptor implements the acceptor of Paxos Made Simple, section 2.2.
func (d *simulation) stepAcceptor(e paxos.Envelope) {
	v, store := d.voters[e.To], paxos.StoreIn(stores, e.To)
	switch m := e.Message.(type) {
	case paxos.Survey:
		d.send(e.To, e.From, paxos.Surveyed{Question: m.Question, Standing: paxos.Member, Store: store, Stores: stores,
			Promise: v.promise, Silent: v.silent, Chosen: v.chosen, Floor: 1})
	case paxos.Prepare:
		if m.Ballot.Less(v.promise) {
			d.send(e.To, e.From, paxos.Nack{Ballot: m.Ballot, Reason: paxos.Preempted, Promise: v.promise, Floor: 1})
			return
		}
		v.promise, v.silent = m.Ballot, 0
		page := paxos.Promise{Ballot: m.Ballot, Store: store, First: m.First, Next: m.First, Floor: 1, Chosen: v.chosen}
		for s := m.First; s < d.top; s++ {
			if entry, ok := v.accepted[s]; ok {
				if len(page.Entries) == 2 {
					page.More = true
					break
				}
				page.Entries, page.Next = append(page.Entries, entry), s+1
			}
		}
		d.send(e.To, e.From, page)
	case paxos.Accept:
		if m.Ballot.Less(v.promise) {
			d.send(e.To, e.From, paxos.Nack{Ballot: m.Ballot, Reason: paxos.Preempted, Promise: v.promise, Floor: 1})
			return
		}
		v.promise, v.silent, v.chosen = m.Ballot, 0, max(v.chosen, m.Chosen)
		for _, p := range m.Proposals {
			v.accepted[p.Slot] = paxos.Entry{Slot: p.Slot, Ballot: m.Ballot, Value: p.Value}
			d.vote(e.To, p.Slot, m.Ballot, p.Value.Digest())
			d.send(e.To, e.From, paxos.Accepted{Ballot: m.Ballot, Store: store, Slots: []paxos.Slot{p.Slot}})
		}
	}
}

func (d *simulation) vote(id paxos.NodeID, slot paxos.Slot, b paxos.Ballot, digest paxos.Digest) {
	if d.votes[slot] == nil {
		d.votes[slot] = map[paxos.Ballot]map[paxos.NodeID]bool{}
	}
	if d.votes[slot][b] == nil {
		d.votes[slot][b] = map[paxos.NodeID]bool{}
	}
	d.votes[slot][b][id] = true
	if len(d.votes[slot][b]) >= config.Quorum() {
		if old, ok := d.chosen[slot]; ok && old != digest {
			d.t.Fatalf("two values are chosen in slot %d, the second under %+v", slot, b)
		}
		d.chosen[slot] = digest
	}
}

// step takes one random step.
func (d *simulation) step(n int) {
	id := []paxos.NodeID{"p1", "p2"}[d.random.Below(2)]
	p := d.proposers[id]
	switch roll := d.random.Below(60); {
	case roll < 6:
		for _, v := range d.voters {
			v.silent++
		}
		d.collect(p.Tick())
	case roll == 6:
		for _, v := range d.voters {
			v.silent = 100
		}
	case roll < 10:
		d.collect(p.Step(paxos.Envelope{From: "c1", To: id,
			Message: paxos.Propose{Attempt: paxos.Number(n), Commands: []paxos.Command{command(n)}}}))
	case roll < 15:
		d.collect(p.Flush())
	case roll == 15:
		d.collect(p.Step(paxos.Envelope{From: "l1", To: id,
			Message: paxos.Finish{First: paxos.Slot(d.random.Below(5)), Next: 9}}))
	case roll == 16:
		d.collect(p.Step(paxos.Envelope{From: "p9", To: id, Message: paxos.Handover{Ballot: d.voters["a1"].promise}}))
	case roll == 17 && d.random.Below(6) == 0:
		d.start(id)
	case len(d.inFlight) > 0:
		i := d.random.Below(min(len(d.inFlight), 6))
		e := d.inFlight[i]
		if fault := d.random.Below(25); fault > 0 { // 0 duplicates the message, 1 loses it
			d.inFlight = slices.Delete(d.inFlight, i, i+1)
			if fault == 1 {
				return
			}
		}
		if to := d.proposers[e.To]; to != nil {
			d.collect(to.Step(e))
		} else if d.voters[e.To] != nil {
			d.stepAcceptor(e)
		}
	}
}

func TestOneValueIsChosenPerSlotOnAFaultyNetwork(t *testing.T) {
	chosen, leads := 0, map[string]bool{}
	rapid.Check(t, func(t *rapid.T) {
		d := newSimulation(t)
		for n := range 1200 {
			d.step(n + 1)
			for id, p := range d.proposers {
				if p.Status().Leading {
					leads[fmt.Sprint(id)] = true
				}
				if s := p.Status(); s.Leading && s.InFlight > 256 {
					t.Fatalf("%+v", s)
				}
			}
		}
		chosen += len(d.chosen)
	})
	t.Logf("%d slots were chosen", chosen)
	if chosen < 50 || len(leads) < 2 {
		t.Errorf("only %d slots were chosen and %d proposers led: the test proves nothing", chosen, len(leads))
	}
}
