package session_test

import (
	"slices"
	"testing"

	"paxos/internal/session"
	"paxos/paxos"
)

// Each command is counted once, by its outcome.
func TestOutcomesAreCounted(t *testing.T) {
	d := newFixture(t)
	report := func(sequence paxos.Sequence, verdict paxos.Verdict) {
		o := outcome(sequence)
		o.Verdict = verdict
		d.deliver("l1", paxos.Notify{Applied: 9, Outcomes: []paxos.Outcome{o}})
		d.deliver("l2", paxos.Notify{Applied: 9, Outcomes: []paxos.Outcome{o}}) // both learners report it
	}
	send := func() paxos.Sequence {
		d.submit("u", "x", 5)
		d.flush()
		return d.takeOnlyPropose().Commands[0].Sequence
	}
	report(send(), paxos.Applied)
	report(send(), paxos.KeyReused)
	late := send()
	d.tick(5)
	report(late, paxos.Applied) // the user was told that it is unknown
	d.submit("u", "x", 5)
	d.flush()
	refused := d.takeOnlyPropose()
	d.deliver("p1", paxos.Refused{Attempt: refused.Attempt, Commands: []paxos.CommandName{refused.Commands[0].Name()},
		Reason: paxos.Overloaded})
	for range 5 {
		d.collect(d.s.Tick())
	}
	for range maxPending + 2 { // two more than fit
		d.submit("u", "x", 100)
	}
	want := session.OutcomeCounts{Applied: 1, NotApplied: 3, Unknown: 1, NoEffect: 1}
	if got := d.s.OutcomeCounts(); got != want {
		t.Errorf("got %+v, want %+v", got, want)
	}
}

func TestLearnersReturnsEachLearnersLatestReport(t *testing.T) {
	d := newFixture(t)
	d.deliver("l2", paxos.Notify{Applied: 9})
	d.deliver("p1", paxos.Notify{Applied: 99})
	d.tick(3)
	d.deliver("l2", paxos.Notify{Applied: 8}) // it restarted
	want := []session.LearnerStatus{{Learner: "l1", Applied: 5, Silent: 3}, {Learner: "l2", Applied: 8}}
	if got := d.s.Learners(); !slices.Equal(got, want) {
		t.Errorf("got %+v, want %+v", got, want)
	}
	if got := newBareFixture(t).s.Learners(); len(got) != 0 {
		t.Errorf("a new session lists learners: %+v", got)
	}
}
