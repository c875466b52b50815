package session_test

import (
	"testing"

	"paxos/internal/session"
	"paxos/paxos"
)

// A command is named by its session and sequence number. Its Admitted is the applied watermark when it was first sent.
// Its Confirmed tells the learners that they may forget the outcomes of all lower sequence numbers. An answer's Fate
// says whether the outcome is known, unknown, or certainly not applied.

// confirmedAfter settles n more commands and returns the last one's Confirmed.
func (d *fixture) confirmedAfter(n int) paxos.Sequence {
	d.t.Helper()
	var last paxos.Command
	for range n {
		d.submit("u", "more", 100)
		d.flush()
		last = d.takeOnlyPropose().Commands[0]
		d.deliver("l1", paxos.Notify{Applied: 9, Outcomes: []paxos.Outcome{outcome(last.Sequence)}})
	}
	return last.Confirmed
}

func TestOutcomeCanBeQueriedLater(t *testing.T) {
	d := newFixture(t)
	d.deliver("u1", paxos.Submit{Body: []byte("later"), Ticks: 100, NoWait: true})
	d.flush()
	sequence := d.takeOnlyPropose().Commands[0].Sequence
	d.deliver("l1", paxos.Notify{Applied: 9, Outcomes: []paxos.Outcome{outcome(sequence)}})
	if got := d.confirmedAfter(3); got > sequence {
		t.Errorf("Confirmed = %d, want at most %d, whose outcome no user has received", got, sequence)
	}
	d.tick(abandonTicks + 1)
	if got := d.confirmedAfter(1); got <= sequence {
		t.Errorf("command %d is still unconfirmed after abandonTicks", sequence)
	}
}

// newKeepingFixture returns a session with a KeptOutcomes of 10 and the given KeptBytes.
func newKeepingFixture(t *testing.T, bytes int) *fixture {
	d := newFixture(t)
	d.s = session.New(session.Config{Node: "c1", Seeds: config, Session: sessionID, SurveyTicks: 2,
		ResendTicks: resendTicks,
		RetryTicks:  retryTicks, AbandonTicks: abandonTicks, KeptOutcomes: 10, KeptBytes: bytes,
		MaxPending: maxPending, MaxBytes: maxBytes})
	d.adoptCluster()
	d.deliver("l1", paxos.Notify{Applied: 5})
	d.deliver("c1", paxos.Directory{Proposers: []paxos.NodeID{"p1"}, Leader: "p1"})
	d.sent = nil
	return d
}

// Learners keep each session's results until the session confirms them.
func TestFewerOutcomesAreKeptIfResultsAreLarge(t *testing.T) {
	d := newKeepingFixture(t, 10_000)
	for range 5 {
		d.submit("u1", "read much", 100)
		d.flush()
		c := d.takeOnlyPropose().Commands[0]
		if behind := c.Sequence - c.Confirmed; behind > 3 {
			t.Errorf("command %d has Confirmed = %d, want at most 3 behind", c.Sequence, c.Confirmed)
		}
		o := outcome(c.Sequence)
		o.Result = make([]byte, 5_000)
		d.deliver("l1", paxos.Notify{Applied: 9, Outcomes: []paxos.Outcome{o}})
		if got := d.takeOnlyAnswer("u1"); got.Fate != paxos.FateKnown {
			t.Fatalf("answer = %+v, want a known outcome", got)
		}
	}
	if got := d.confirmedAfter(9); got < 3 || got > 9 {
		t.Errorf("after small results Confirmed = %d, want 3 to 9", got)
	}
}

func TestLatestOutcomesAreKept(t *testing.T) {
	d := newKeepingFixture(t, 0)
	if got := d.confirmedAfter(30); got < 15 || got > 21 {
		t.Errorf("the 30th command has Confirmed = %d, want 15 to 21: about ten outcomes stay", got)
	}
}

// A learner that has just started reports a low watermark. A command admitted with that watermark gets the verdict
// Late, and has no effect. The user must not notice.
func TestLateCommandIsResentUnderANewName(t *testing.T) {
	d := newFixture(t)
	d.submit("u1", "pay", 100)
	d.flush()
	first := d.takeOnlyPropose().Commands[0]
	expired := outcome(first.Sequence)
	expired.Verdict = paxos.Late
	d.deliver("l1", paxos.Notify{Applied: 900, Outcomes: []paxos.Outcome{expired}})
	d.flush()
	again := d.takeOnlyPropose().Commands[0]
	if again.Sequence == first.Sequence || again.Admitted != 900 || string(again.Body) != "pay" {
		t.Errorf("sent %+v after %+v, want a new sequence number and watermark 900", again, first)
	}
	d.deliver("l1", paxos.Notify{Applied: 901, Outcomes: []paxos.Outcome{outcome(again.Sequence)}})
	if got := d.takeOnlyAnswer("u1"); got.Fate != paxos.FateKnown || got.Name != again.Name() {
		t.Errorf("answer = %+v, want the outcome under the new name", got)
	}
}

// A command with an idempotency key, or a bundle, that was admitted long ago may have had an effect
// that the cluster has forgotten.
func TestVeryLateCommandIsNotResent(t *testing.T) {
	d := newFixture(t)
	d.submit("u1", "pay", 100)
	d.flush()
	late := outcome(d.takeOnlyPropose().Commands[0].Sequence)
	late.Verdict = paxos.Late
	d.tick(freshTicks)
	d.flush()
	d.sent = nil
	d.deliver("l1", paxos.Notify{Applied: 900, Outcomes: []paxos.Outcome{late}})
	d.flush()
	if got := d.takeOnlyAnswer("u1"); got.Fate != paxos.FateKnown || got.Outcome.Verdict != paxos.Late ||
		len(d.takeProposes()) > 0 {
		t.Errorf("answer = %+v, want the verdict Late and no resend", got)
	}
}

// Somebody burns a name before the session assigns it. A command without an idempotency key then
// gets another name, but a burnt key stays burnt.
func TestNameBurntBeforeItIsAssignedIsHarmless(t *testing.T) {
	d := newFixture(t)
	d.submit("u1", "pay", 100)
	d.flush()
	first := d.takeOnlyPropose().Commands[0]
	burnt := outcome(first.Sequence)
	burnt.Verdict = paxos.Burnt
	d.deliver("l1", paxos.Notify{Applied: 9, Outcomes: []paxos.Outcome{burnt}})
	d.flush()
	again := d.takeOnlyPropose().Commands[0]
	d.deliver("l1", paxos.Notify{Applied: 10, Outcomes: []paxos.Outcome{outcome(again.Sequence)}})
	if got := d.takeOnlyAnswer("u1"); again.Sequence == first.Sequence || got.Outcome.Verdict != paxos.Applied {
		t.Errorf("sent %+v after %+v, answer = %+v; want it applied under a new name", again, first, got)
	}
	d.deliver("u2", paxos.Submit{Body: []byte("keyed"), Key: "k", Ticks: 100})
	d.flush()
	burnt.Sequence = d.takeOnlyPropose().Commands[0].Sequence
	d.deliver("l1", paxos.Notify{Applied: 11, Outcomes: []paxos.Outcome{burnt}})
	if got := d.takeOnlyAnswer("u2"); got.Outcome.Verdict != paxos.Burnt {
		t.Errorf("answer = %+v, want the verdict Burnt", got)
	}
}

func TestRefusalReportsAMissingLearner(t *testing.T) {
	d := newBareFixture(t)
	d.adoptCluster()
	d.deliver("c1", paxos.Directory{Proposers: []paxos.NodeID{"p1"}})
	d.submit("u1", "pay", 5)
	d.tick(6)
	if got := d.takeOnlyAnswer("u1"); got.Fate != paxos.FateNotApplied || got.Reason != paxos.NoLearner {
		t.Errorf("answer = %+v, want not applied for lack of a learner", got)
	}
}

func TestPendingBodiesAreBounded(t *testing.T) {
	d := newFixture(t)
	d.s = session.New(session.Config{Node: "c1", Seeds: config, Session: sessionID, SurveyTicks: 2,
		ResendTicks: resendTicks,
		RetryTicks:  retryTicks, AbandonTicks: abandonTicks, MaxPending: maxPending, MaxBytes: maxBytes,
		PendingBytes: 10})
	d.adoptCluster()
	d.deliver("l1", paxos.Notify{Applied: 5})
	d.deliver("c1", paxos.Directory{Proposers: []paxos.NodeID{"p1"}, Leader: "p1"})
	d.submit("u1", "one larger than all", 5) // allowed if nothing else is pending
	d.submit("u2", "x", 5)
	if got := d.takeOnlyAnswer("u2"); got.Fate != paxos.FateNotApplied || got.Reason != paxos.Overloaded {
		t.Errorf("answer = %+v, want not applied for overload", got)
	}
	d.tick(6)
	d.takeOnlyAnswer("u1")
	for _, id := range []paxos.NodeID{"u3", "u4"} {
		d.submit(id, "12345", 100)
	}
	if list := d.takeAnswers("u4"); len(list) > 0 {
		t.Errorf("answers = %+v, want none, because ten bytes fit", list)
	}
}
