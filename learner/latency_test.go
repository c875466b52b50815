package learner_test

import (
	"testing"

	"paxos/paxos"
)

// A learner catches up even if every reply takes much longer than the interval between its requests.
func TestALearnerCatchesUpAtAnyRoundTrip(t *testing.T) {
	const slots = 3
	for roundTrip := 1; roundTrip <= 10*pullTicks; roundTrip++ {
		f := newFixture(t)
		type delayedRequest struct {
			at       int
			question paxos.Envelope
		}
		var inFlight []delayedRequest
		for now := 0; now < 100*pullTicks && f.l.Applied() <= slots; now++ {
			f.tick(1)
			for _, e := range f.sent {
				inFlight = append(inFlight, delayedRequest{now + roundTrip, e})
			}
			f.sent = nil
			for len(inFlight) > 0 && inFlight[0].at <= now {
				f.answerCatchUp(inFlight[0].question, slots)
				inFlight = inFlight[1:]
			}
		}
		if f.l.Applied() != slots+1 {
			t.Errorf("with a round trip of %d ticks only the slots below %d are applied", roundTrip, f.l.Applied())
		}
	}
}

// answerCatchUp replies as an acceptor that voted in the first slots, or as a learner that has nothing.
func (f *fixture) answerCatchUp(e paxos.Envelope, slots paxos.Slot) {
	ask, ok := e.Message.(paxos.CatchUp)
	if !ok {
		return
	}
	if e.To == "l2" {
		f.deliver("l2", paxos.Chosen{First: ask.First, Watermark: 1})
		return
	}
	m := paxos.Voted{Store: paxos.StoreIn(stores, e.To), First: ask.First, Next: slots + 1, Floor: 1}
	for s := ask.First; s <= slots; s++ {
		m.Votes = append(m.Votes, vote(s, ballot(1), "x"))
	}
	f.deliver(e.To, m)
}
