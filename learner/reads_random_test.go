package learner_test

import (
	"testing"

	"pgregory.net/rapid"

	"paxos/paxos"
)

// readSimulation simulates a learner, three acceptors that keep accepting slots, and clients that read, while messages
// are lost, delayed and duplicated.
type readSimulation struct {
	*fixture
	t        *rapid.T
	random   paxos.Dice
	accepted map[paxos.NodeID]paxos.Slot // each acceptor's highest slot
	mustSee  map[paxos.NodeID]paxos.Slot // the slot that each waiting reader must see
	inFlight []paxos.Envelope
	now      int64
	answered int
}

// acknowledged returns the highest slot that a quorum has accepted.
func (r *readSimulation) acknowledged() (best paxos.Slot) {
	for _, a := range r.accepted {
		n := 0
		for _, b := range r.accepted {
			if b >= a {
				n++
			}
		}
		if n >= config.Quorum() {
			best = max(best, a)
		}
	}
	return best
}

// step takes one random action: an acceptor accepts a slot, a read begins, the learner ticks or flushes, or a message
// arrives.
func (r *readSimulation) step() {
	switch r.random.Below(8) {
	case 0:
		id := config.Acceptors[r.random.Below(3)]
		r.accepted[id]++
		r.inFlight = append(r.inFlight, paxos.Envelope{From: id, Message: paxos.Learn{Store: paxos.StoreIn(stores, id),
			Votes: []paxos.Vote{vote(r.accepted[id], ballot(1), "v")}}})
	case 1:
		r.now++
		id := []paxos.NodeID{"r1", "r2", "r3", "r4"}[r.random.Below(4)]
		if _, waits := r.mustSee[id]; !waits {
			r.mustSee[id] = r.acknowledged()
			r.read(id, paxos.AskRead{At: r.now})
		}
	case 2:
		r.tick(1)
	case 3:
		r.flush()
	default:
		if len(r.inFlight) > 0 {
			e := r.inFlight[r.random.Below(len(r.inFlight))] // possibly duplicated or late
			if m, ok := e.Message.(paxos.Highest); ok {
				r.replyHighest(e.To, m.Question, r.accepted[e.To])
			} else {
				r.deliver(e.From, e.Message)
			}
		}
	}
}

// handleSent handles the messages that the learner sent.
func (r *readSimulation) handleSent() {
	for _, e := range r.sent {
		switch m := e.Message.(type) {
		case paxos.Highest:
			if r.random.Below(3) > 0 {
				r.inFlight = append(r.inFlight, e)
			}
			if r.random.Below(3) == 0 { // answered now, delivered later
				r.inFlight = append(r.inFlight,
					paxos.Envelope{From: e.To, Message: paxos.HighestIs{Question: m.Question,
						Store: paxos.StoreIn(stores, e.To), Slot: r.accepted[e.To]}})
			}
		case paxos.ReadIs:
			if m.Ready && r.l.Applied() <= r.mustSee[e.To] {
				r.t.Fatalf("%s reads with slots below %d applied; slot %d was on a quorum before", e.To, r.l.Applied(),
					r.mustSee[e.To])
			}
			if m.Ready {
				r.answered++
			}
			delete(r.mustSee, e.To)
		}
	}
	r.sent = nil
}

// An allowed read sees every slot that a quorum had accepted before the read arrived.
func TestReadSeesEveryEarlierAcknowledgedWrite(t *testing.T) {
	answered := 0
	rapid.Check(t, func(t *rapid.T) {
		r := &readSimulation{fixture: newFixtureWith(t, &machine{}, noPulls), t: t,
			random:   paxos.Dice(rapid.Uint64().Draw(t, "seed")),
			accepted: map[paxos.NodeID]paxos.Slot{"a1": 0, "a2": 0, "a3": 0}, mustSee: map[paxos.NodeID]paxos.Slot{}}
		for range 400 {
			r.step()
			r.handleSent()
		}
		answered += r.answered
	})
	if answered < 300 {
		t.Errorf("only %d reads were answered: the test tests nothing", answered)
	}
}
