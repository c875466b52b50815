package session_test

import (
	"fmt"
	"maps"
	"slices"
	"testing"

	"github.com/google/go-cmp/cmp"
	"pgregory.net/rapid"

	"paxos/paxos"
)

// A command is named by its session and sequence number. Its Admitted is the applied watermark when it was first sent.
// Its Confirmed tells the learners that they may forget the outcomes of all lower sequence numbers. An answer's Fate
// says whether the outcome is known, unknown, or certainly not applied.

// randomNetwork simulates a session's environment: proposers that behave at random, and a network that
// loses, delays and reorders messages and duplicates answers. It tracks whether each copy of a
// command may still take effect.
type randomNetwork struct {
	*fixture
	t   *rapid.T
	rng paxos.Dice
	now int

	inFlight   []sentPropose    // copies in flight
	replies    []paxos.Envelope // answers in flight
	proposed   map[paxos.Sequence]bool
	first      map[paxos.Sequence]paxos.Command
	bodies     map[paxos.Sequence]string
	fate       map[paxos.Sequence]paxos.Fate
	holdUntil  map[paxos.Sequence]int // until which tick each unknown command must stay unconfirmed
	last       paxos.Sequence
	fateCounts map[paxos.Fate]int
}

// checkOutput collects and checks the session's output.
func (w *randomNetwork) checkOutput() {
	for _, a := range w.takeProposes() {
		for _, c := range a.Commands {
			name, normalised := c.Sequence, c
			normalised.Confirmed = 0
			if first, ok := w.first[name]; ok && !cmp.Equal(first, normalised) {
				w.t.Fatalf("copies differ: %+v and %+v", first, normalised)
			}
			w.first[name] = normalised
			if string(c.Body) != w.bodies[name] || c.Session != sessionID || c.Admitted == 0 {
				w.t.Fatalf("command %+v has the wrong body, session or watermark", c)
			}
			for s := paxos.Sequence(1); s < c.Confirmed; s++ {
				fate, settled := w.fate[s]
				if !settled || fate == paxos.FateUnknown && w.now < w.holdUntil[s] {
					w.t.Fatalf("Confirmed = %d, but command %d is not settled", c.Confirmed, s)
				}
			}
			if _, over := w.fate[name]; over {
				w.t.Fatalf("command %d was sent after its user got an answer", name)
			}
		}
		w.inFlight = append(w.inFlight, a)
	}
	for n := range w.last {
		for _, m := range w.takeAnswers(user(n + 1)) {
			w.checkAnswer(n+1, m)
		}
	}
}

func user(sequence paxos.Sequence) paxos.NodeID { return paxos.NodeID(fmt.Sprint("u", sequence)) }

func (w *randomNetwork) checkAnswer(sequence paxos.Sequence, m paxos.Settled) {
	if _, twice := w.fate[sequence]; twice || m.Name.Sequence != sequence {
		w.t.Fatalf("command %d got %+v; already answered: %v", sequence, m, twice)
	}
	w.fate[sequence] = m.Fate
	w.holdUntil[sequence] = w.now + abandonTicks
	w.fateCounts[m.Fate]++
	if m.Fate != paxos.FateNotApplied {
		return
	}
	if w.proposed[sequence] {
		w.t.Fatalf("command %d is reported as not applied, but an Accept was sent for it", sequence)
	}
	for _, a := range w.inFlight {
		if slices.ContainsFunc(a.Commands, func(c paxos.Command) bool { return c.Sequence == sequence }) {
			w.t.Fatalf("command %d is reported as not applied, but a copy is in flight to %s", sequence, a.to)
		}
	}
}

// arrive delivers a copy to its proposer, which proposes or refuses it.
func (w *randomNetwork) arrive(a sentPropose) {
	refused := paxos.Refused{Attempt: a.Attempt, Reason: paxos.NotLeading, Needed: 2,
		Leader: []paxos.NodeID{"", "p1", "p2", "p3"}[w.rng.Below(4)]}
	for _, c := range a.Commands {
		refused.Commands = append(refused.Commands, c.Name())
	}
	switch w.rng.Below(4) {
	case 0: // it is proposed, and then the leader fails
		refused.Uncertain, refused.Reason = true, paxos.SteppedDown
		fallthrough
	case 1:
		for _, c := range a.Commands {
			w.proposed[c.Sequence] = true
		}
		if !refused.Uncertain {
			return // no answer
		}
	}
	w.replies = append(w.replies, paxos.Envelope{From: a.to, Message: refused})
}

func (w *randomNetwork) randomStep() {
	switch w.rng.Below(9) {
	case 0:
		if w.last < 40 {
			w.last++
			w.bodies[w.last] = fmt.Sprint("body ", w.last)
			w.submit(user(w.last), w.bodies[w.last], 1+w.rng.Below(25))
		}
	case 1, 2:
		w.now++
		w.collect(w.s.Tick())
	case 3:
		w.flush()
	case 4, 5:
		if len(w.inFlight) > 0 {
			i := w.rng.Below(len(w.inFlight))
			a := w.inFlight[i]
			w.inFlight = slices.Delete(w.inFlight, i, i+1)
			if w.rng.Below(8) > 0 {
				w.arrive(a)
			}
		}
	case 6, 7:
		if len(w.replies) > 0 {
			i := w.rng.Below(len(w.replies))
			e := w.replies[i]
			if w.rng.Below(3) > 0 { // otherwise it is delivered again
				w.replies = slices.Delete(w.replies, i, i+1)
			}
			w.deliver(e.From, e.Message)
		}
	default:
		for _, s := range slices.Sorted(maps.Keys(w.proposed)) {
			if w.rng.Below(10) == 0 {
				w.deliver("l1", paxos.Notify{Applied: 6, Outcomes: []paxos.Outcome{outcome(s)}})
				break
			}
		}
	}
	w.checkOutput()
}

func TestNotAppliedIsReportedOnlyWhenNoCopyCanTakeEffect(t *testing.T) {
	tally := map[paxos.Fate]int{}
	rapid.Check(t, func(t *rapid.T) {
		w := &randomNetwork{fixture: newFixture(t), t: t, rng: paxos.Dice(rapid.Uint64().Draw(t, "seed")),
			proposed: map[paxos.Sequence]bool{},
			first:    map[paxos.Sequence]paxos.Command{}, bodies: map[paxos.Sequence]string{},
			fate:      map[paxos.Sequence]paxos.Fate{},
			holdUntil: map[paxos.Sequence]int{}, fateCounts: tally}
		for range 500 {
			w.randomStep()
		}
	})
	for _, fate := range []paxos.Fate{paxos.FateKnown, paxos.FateNotApplied, paxos.FateUnknown} {
		if tally[fate] < 100 {
			t.Errorf("fate %d occurred only %d times, too few to test it", fate, tally[fate])
		}
	}
}
