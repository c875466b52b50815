package session_test

import (
	"testing"

	"paxos/internal/session"
	"paxos/paxos"
)

// A session must be opened by a command before users' commands may be sent, and an idle session sends a touch command
// to stay open. The verdict Late means that a command had no effect, because the watermark that it carried (Admitted)
// was too old. Expired means that its session has ended.

const touchTicks = 50

// newUnopenedFixture returns a fixture whose session must be opened.
func newUnopenedFixture(t tester) *fixture {
	d := &fixture{t: t, s: session.New(session.Config{Node: "c1", Seeds: config, Session: sessionID, Seed: 3,
		Open: []byte("open"), Touch: []byte("touch"),
		TouchTicks: touchTicks, SurveyTicks: 2, ResendTicks: resendTicks, RetryTicks: retryTicks, AbandonTicks: abandonTicks,
		MaxPending: maxPending, MaxBytes: maxBytes})}
	d.adoptCluster()
	d.deliver("l1", paxos.Notify{Applied: 5})
	d.deliver("c1", paxos.Directory{Proposers: []paxos.NodeID{"p1", "p2", "p3"}, Leader: "p1"})
	d.sent = nil
	return d
}

// notify reports a command's outcome to the session.
func (d *fixture) notify(c paxos.Command, applied paxos.Slot, verdict paxos.Verdict) {
	d.deliver("l1", paxos.Notify{Applied: applied,
		Outcomes: []paxos.Outcome{{Session: c.Session, Sequence: c.Sequence, Verdict: verdict, Slot: applied - 1}}})
	d.flush()
}

// takeOnlyCommand returns the only command that was sent, which must have this body.
func (d *fixture) takeOnlyCommand(body string) paxos.Command {
	d.t.Helper()
	got := d.takeOnlyPropose()
	if len(got.Commands) != 1 || string(got.Commands[0].Body) != body {
		d.t.Fatalf("want %q alone, got %+v", body, got.Commands)
	}
	return got.Commands[0]
}

func TestCommandsWaitUntilTheSessionIsOpen(t *testing.T) {
	d := newUnopenedFixture(t)
	d.submit("u1", "a", 100)
	d.flush()
	opening := d.takeOnlyCommand("open")
	d.submit("u2", "b", 100)
	d.tick(resendTicks) // it is resent, still alone
	if again := d.takeOnlyCommand("open"); again.Name() != opening.Name() {
		t.Errorf("resent %+v, want a copy of %+v", again, opening)
	}
	d.notify(opening, 7, paxos.Applied)
	got := d.takeOnlyPropose()
	if len(got.Commands) != 2 || string(got.Commands[0].Body) != "a" || string(got.Commands[1].Body) != "b" ||
		got.Commands[0].Session != sessionID {
		t.Errorf("sent %+v, want the commands a and b", got)
	}
	d.submit("u3", "c", 100)
	d.flush()
	d.takeOnlyCommand("c")
}

func TestLateOpenIsResentUnderANewName(t *testing.T) {
	d := newUnopenedFixture(t)
	d.submit("u1", "a", 100)
	d.flush()
	first := d.takeOnlyCommand("open")
	d.notify(first, 900, paxos.Late)
	second := d.takeOnlyCommand("open")
	if second.Sequence == first.Sequence || second.Admitted != 900 || second.Session != sessionID {
		t.Errorf("sent %+v after %+v, want a new sequence number and watermark 900", second, first)
	}
	d.notify(first, 901, paxos.Late) // a copy of the first one opens nothing
	if list := d.takeProposes(); len(list) > 0 {
		t.Errorf("sent %+v, want nothing", list)
	}
	d.notify(second, 902, paxos.Applied)
	d.takeOnlyCommand("a")
}

func TestRefusedOpenIsReportedAsNoQuorum(t *testing.T) {
	d := newUnopenedFixture(t)
	d.submit("u1", "a", 2*resendTicks)
	d.flush()
	opening := d.takeOnlyPropose()
	d.deliver("p1", paxos.Refused{Attempt: opening.Attempt, Commands: []paxos.CommandName{opening.Commands[0].Name()},
		Reason: paxos.NoQuorum, Answering: 1, Needed: 2})
	d.tick(2 * resendTicks)
	if got := d.takeOnlyAnswer("u1"); got.Fate != paxos.FateNotApplied || got.Reason != paxos.NoQuorum ||
		got.Answering != 1 {
		t.Errorf("answer = %+v, want not applied for lack of a quorum", got)
	}
}

func TestUnconfirmedOpenIsReportedAsNoLearner(t *testing.T) {
	d := newUnopenedFixture(t)
	d.submit("u1", "a", 2*resendTicks)
	d.flush()
	d.takeOnlyCommand("open") // a proposer takes it, but no learner reports it
	d.tick(2 * resendTicks)
	if got := d.takeOnlyAnswer("u1"); got.Fate != paxos.FateNotApplied || got.Reason != paxos.NoLearner {
		t.Errorf("answer = %+v, want not applied for lack of a learner", got)
	}
}

func TestExpiredSessionIsReportedAndReplaced(t *testing.T) {
	d := newUnopenedFixture(t)
	d.submit("u1", "a", 1000)
	d.flush()
	d.notify(d.takeOnlyCommand("open"), 7, paxos.Applied)
	old := d.takeOnlyCommand("a")
	d.notify(old, 9, paxos.Expired)
	if got := d.takeOnlyAnswer("u1"); got.Fate != paxos.FateKnown || got.Outcome.Verdict != paxos.Expired ||
		got.Name != old.Name() {
		t.Errorf("answer = %+v, want Expired: an earlier copy may have been applied", got)
	}
	d.submit("u2", "b", 100)
	d.flush()
	opening := d.takeOnlyCommand("open")
	if opening.Session == sessionID || opening.Session == 0 {
		t.Errorf("%+v is in the old session", opening)
	}
	d.notify(opening, 11, paxos.Applied)
	if c := d.takeOnlyCommand("b"); c.Session != opening.Session {
		t.Errorf("%+v is not in the new session", c)
	}
}

func TestAnIdleSessionIsKeptAlive(t *testing.T) {
	d := newUnopenedFixture(t)
	d.tick(2 * touchTicks)
	if list := d.takeProposes(); len(list) > 0 {
		t.Errorf("an unused session must not be opened: %+v", list)
	}
	d.submit("u1", "a", 100)
	d.flush()
	d.notify(d.takeOnlyCommand("open"), 7, paxos.Applied)
	d.notify(d.takeOnlyCommand("a"), 8, paxos.Applied)
	d.tick(touchTicks - 1)
	if list := d.takeProposes(); len(list) > 0 {
		t.Errorf("sent %+v, want nothing", list)
	}
	d.tick(1)
	d.notify(d.takeOnlyCommand("touch"), 9, paxos.Applied)
	d.tick(touchTicks - 1)
	if list := d.takeProposes(); len(list) > 0 {
		t.Errorf("sent %+v, want nothing", list)
	}
}
