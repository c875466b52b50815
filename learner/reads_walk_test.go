package learner_test

import (
	"testing"

	"pgregory.net/rapid"

	"paxos/paxos"
)

// readers simulates a learner, three acceptors that keep accepting slots, and clients that read, while messages are
// lost, delayed and duplicated.
type readers struct {
	*fixture
	t        *rapid.T
	luck     paxos.Dice
	accepted map[paxos.NodeID]paxos.Slot // each acceptor's highest slot
	must     map[paxos.NodeID]paxos.Slot // the slot that each waiting reader must see
	mail     []paxos.Envelope
	now      int64
	answered int
}

// acknowledged returns the highest slot that a quorum has accepted.
func (r *readers) acknowledged() (best paxos.Slot) {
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

func (r *readers) move() {
	switch r.luck.Below(8) {
	case 0:
		id := config.Acceptors[r.luck.Below(3)]
		r.accepted[id]++
		r.mail = append(r.mail, paxos.Envelope{From: id, Message: paxos.Learn{Store: paxos.StoreIn(stores, id),
			Votes: []paxos.Vote{vote(r.accepted[id], ballot(1), "v")}}})
	case 1:
		r.now++
		id := []paxos.NodeID{"r1", "r2", "r3", "r4"}[r.luck.Below(4)]
		if _, waits := r.must[id]; !waits {
			r.must[id] = r.acknowledged()
			r.read(id, paxos.AskRead{At: r.now})
		}
	case 2:
		r.tick(1)
	case 3:
		r.flush()
	default:
		if len(r.mail) > 0 {
			e := r.mail[r.luck.Below(len(r.mail))] // possibly duplicated or late
			if m, ok := e.Message.(paxos.Highest); ok {
				r.highest(e.To, m.Question, r.accepted[e.To])
			} else {
				r.from(e.From, e.Message)
			}
		}
	}
}

// look handles the messages that the learner sent.
func (r *readers) look() {
	for _, e := range r.sent {
		switch m := e.Message.(type) {
		case paxos.Highest:
			if r.luck.Below(3) > 0 {
				r.mail = append(r.mail, e)
			}
			if r.luck.Below(3) == 0 { // answered now, delivered later
				r.mail = append(r.mail, paxos.Envelope{From: e.To, Message: paxos.HighestIs{Question: m.Question,
					Store: paxos.StoreIn(stores, e.To), Slot: r.accepted[e.To]}})
			}
		case paxos.ReadIs:
			if m.Ready && r.l.Applied() <= r.must[e.To] {
				r.t.Fatalf("%s reads with slots below %d applied; slot %d was on a quorum before", e.To, r.l.Applied(), r.must[e.To])
			}
			if m.Ready {
				r.answered++
			}
			delete(r.must, e.To)
		}
	}
	r.sent = nil
}

// An allowed read sees every slot that a quorum had accepted before the read arrived.
func TestReadSeesEveryEarlierAcknowledgedWrite(t *testing.T) {
	answered := 0
	rapid.Check(t, func(t *rapid.T) {
		r := &readers{fixture: newFixtureWith(t, &machine{}, noPulls), t: t,
			luck:     paxos.Dice(rapid.Uint64().Draw(t, "luck")),
			accepted: map[paxos.NodeID]paxos.Slot{"a1": 0, "a2": 0, "a3": 0}, must: map[paxos.NodeID]paxos.Slot{}}
		for range 400 {
			r.move()
			r.look()
		}
		answered += r.answered
	})
	if answered < 300 {
		t.Errorf("only %d reads were answered: the test tests nothing", answered)
	}
}
