package learner_test

import (
	"testing"

	"paxos/paxos"
)

// A learner catches up even if every reply takes much longer than the interval between its requests.
func TestALearnerCatchesUpAtAnyRoundTrip(t *testing.T) {
	const slots = 3
	for trip := 1; trip <= 10*pullTicks; trip++ {
		d := newFixture(t)
		type letter struct {
			at       int
			question paxos.Envelope
		}
		var mail []letter
		for now := 0; now < 100*pullTicks && d.l.Applied() <= slots; now++ {
			d.tick(1)
			for _, e := range d.sent {
				mail = append(mail, letter{now + trip, e})
			}
			d.sent = nil
			for len(mail) > 0 && mail[0].at <= now {
				d.answerCatchUp(mail[0].question, slots)
				mail = mail[1:]
			}
		}
		if d.l.Applied() != slots+1 {
			t.Errorf("with a round trip of %d ticks only the slots below %d are applied", trip, d.l.Applied())
		}
	}
}

// answerCatchUp replies as an acceptor that voted in the first slots, or as a learner that has nothing.
func (d *fixture) answerCatchUp(e paxos.Envelope, slots paxos.Slot) {
	ask, ok := e.Message.(paxos.CatchUp)
	if !ok {
		return
	}
	if e.To == "l2" {
		d.from("l2", paxos.Chosen{First: ask.First, Watermark: 1})
		return
	}
	m := paxos.Voted{Store: paxos.StoreIn(stores, e.To), First: ask.First, Next: slots + 1, Floor: 1}
	for s := ask.First; s <= slots; s++ {
		m.Votes = append(m.Votes, vote(s, ballot(1), "x"))
	}
	d.from(e.To, m)
}
