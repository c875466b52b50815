package session_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"paxos/paxos"
)

// A command is named by its session and sequence number. Its Admitted is the applied watermark when it was first sent.
// Its Confirmed tells the learners that they may forget the outcomes of all lower sequence numbers. An answer's Fate
// says whether the outcome is known, unknown, or certainly not applied.

func TestNothingIsSentBeforeTheClusterAndAWatermarkAreKnown(t *testing.T) {
	d := newBareFixture(t)
	d.deliver("c1", paxos.Directory{Proposers: []paxos.NodeID{"p1"}, Leader: "p1"})
	d.submit("u1", "x", 100)
	d.tick(5)
	if len(d.sent) != 9 {
		t.Errorf("sent %+v in 5 ticks, want 3 surveys to each of 3 acceptors", d.sent)
	}
	d.adoptCluster()
	d.tick(5)
	if got := d.takeProposes(); len(got) > 0 {
		t.Fatalf("without a watermark it sent %+v", got)
	}
	d.deliver("l1", paxos.Notify{Applied: 5})
	d.flush()
	a := d.takeOnlyPropose()
	want := []paxos.Command{{Session: sessionID, Sequence: 1, Confirmed: 1, Admitted: 5, Client: "c1",
		Body: []byte("x")}}
	if diff := cmp.Diff(want, a.Commands); diff != "" || a.to != "p1" {
		t.Errorf("to %s: %s", a.to, diff)
	}
}

func TestResentCommandKeepsItsNameAndAdmission(t *testing.T) {
	d := newFixture(t)
	d.deliver("u1", paxos.Submit{Key: "k", Body: []byte("x"), Ticks: 1000})
	d.flush()
	first := d.takeOnlyPropose()
	seen := map[paxos.Number]bool{first.Attempt: true}
	for n := range 5 {
		d.deliver("l1", paxos.Notify{Applied: paxos.Slot(100 * (n + 1))})
		d.tick(resendTicks * min(1<<n, 3)) // each wait is longer than the last, up to a bound
		again := d.takeOnlyPropose()
		if diff := cmp.Diff(first.Commands, again.Commands); diff != "" {
			t.Error(diff)
		}
		if seen[again.Attempt] {
			t.Errorf("attempt %d is used twice", again.Attempt)
		}
		seen[again.Attempt] = true
	}
	d.submit("u2", "y", 1000)
	d.flush()
	if c := d.takeOnlyPropose().Commands[0]; c.Admitted != 500 || c.Sequence != 2 || c.Confirmed != 1 {
		t.Errorf("command = %+v, want Admitted 500, Sequence 2 and Confirmed 1", c)
	}
}

// More copies would only delay the answer further.
func TestResendWaitsLongerAfterASlowAnswer(t *testing.T) {
	d := newFixture(t)
	copies := func(n paxos.Sequence) (list []int) {
		d.submit("u1", "x", 1000)
		d.flush()
		for tick := range 3*resendTicks + 1 {
			if len(d.takeProposes()) > 0 {
				list = append(list, tick)
			}
			d.tick(1)
		}
		d.deliver("l1", paxos.Notify{Applied: 100, Outcomes: []paxos.Outcome{outcome(n)}})
		return list
	}
	if got := copies(1); !slices.Equal(got, []int{0, resendTicks, 3 * resendTicks}) {
		t.Errorf("without a slow answer, copies were sent at ticks %v", got)
	}
	if got := copies(2); !slices.Equal(got, []int{0}) {
		t.Errorf("after a slow answer, copies were sent at ticks %v", got)
	}
}

func TestSilentProposerIsNotRetriedAtOnce(t *testing.T) {
	d := newFixture(t)
	d.submit("u1", "x", 1000)
	d.flush()
	if a := d.takeOnlyPropose(); a.to != "p1" {
		t.Fatalf("sent to %s, want p1", a.to)
	}
	d.tick(resendTicks)
	if a := d.takeOnlyPropose(); a.to == "p1" {
		t.Error("resent to the silent p1, want another proposer")
	}
}

func TestTheOutcomeSettlesACommandOnce(t *testing.T) {
	d := newFixture(t)
	d.submit("u1", "x", 100)
	d.flush()
	other := outcome(1)
	other.Session++
	d.deliver("p1", paxos.Notify{Applied: 7, Outcomes: []paxos.Outcome{outcome(1)}})
	d.deliver("a1", paxos.Notify{Applied: 7, Outcomes: []paxos.Outcome{outcome(1)}})
	d.deliver("l1", paxos.Notify{Applied: 7, Outcomes: []paxos.Outcome{other, outcome(2), outcome(0)}})
	d.deliver("p1", paxos.Proposed{Placed: []paxos.Placed{{Session: sessionID, Sequence: 1, Slot: 9}}})
	if got := d.takeAnswers("u1"); len(got) > 0 {
		t.Fatalf("got %+v from a node that cannot know the outcome", got)
	}
	for range 2 {
		d.deliver("l1", paxos.Notify{Applied: 10, Outcomes: []paxos.Outcome{outcome(1)}})
		d.deliver("l2", paxos.Notify{Applied: 10, Outcomes: []paxos.Outcome{outcome(1)}})
	}
	want := paxos.Settled{Fate: paxos.FateKnown, Name: paxos.CommandName{Session: sessionID, Sequence: 1},
		Outcome: outcome(1)}
	if diff := cmp.Diff(want, d.takeOnlyAnswer("u1")); diff != "" {
		t.Error(diff)
	}
	d.sent = nil
	d.tick(200)
	if got := d.takeProposes(); len(got) > 0 || len(d.takeAnswers("u1")) > 0 {
		t.Errorf("settled, and sent again: %+v", got)
	}
}

func TestNotAppliedRequiresThatEveryAttemptWasRefused(t *testing.T) {
	for name, c := range map[string]struct {
		play func(d *fixture, first, second sentPropose)
		want paxos.Fate
	}{
		"both refused": {func(d *fixture, a, b sentPropose) {
			d.refuse(a, paxos.NoQuorum, false, "")
			d.refuse(b, paxos.NoQuorum, false, "")
		}, paxos.FateNotApplied},
		"neither answered": {func(*fixture, sentPropose, sentPropose) {}, paxos.FateUnknown},
		"the first was lost": {func(d *fixture, _, b sentPropose) { d.refuse(b, paxos.NoQuorum, false, "") },
			paxos.FateUnknown},
		"the second was lost": {func(d *fixture, a, _ sentPropose) { d.refuse(a, paxos.NoQuorum, false, "") },
			paxos.FateUnknown},
		"one refusal came twice": {func(d *fixture, a, _ sentPropose) {
			d.refuse(a, paxos.NoQuorum, false, "")
			d.refuse(a, paxos.NoQuorum, false, "")
		}, paxos.FateUnknown},
		"the first is uncertain": {func(d *fixture, a, b sentPropose) {
			d.refuse(a, paxos.SteppedDown, true, "")
			d.refuse(b, paxos.NoQuorum, false, "")
		}, paxos.FateUnknown},
		"both are uncertain": {func(d *fixture, a, b sentPropose) {
			d.refuse(a, paxos.SteppedDown, true, "")
			d.refuse(b, paxos.SteppedDown, true, "")
		}, paxos.FateUnknown},
		"one was chosen": {func(d *fixture, a, b sentPropose) {
			d.refuse(a, paxos.NoQuorum, false, "")
			d.deliver(b.to, paxos.Proposed{Placed: []paxos.Placed{{Session: sessionID, Sequence: 1}}})
		}, paxos.FateUnknown},
		"another session's refusal": {func(d *fixture, a, b sentPropose) {
			d.refuse(a, paxos.NoQuorum, false, "")
			b.Commands[0].Session++
			d.refuse(b, paxos.NoQuorum, false, "")
		}, paxos.FateUnknown},
	} {
		d := newFixture(t)
		d.submit("u1", "x", resendTicks+1)
		d.flush()
		first := d.takeOnlyPropose()
		d.tick(resendTicks)
		second := d.takeOnlyPropose()
		c.play(d, first, second)
		d.tick(1)
		got := d.takeOnlyAnswer("u1")
		if got.Fate != c.want || got.Name != (paxos.CommandName{Session: sessionID, Sequence: 1}) {
			t.Errorf("%s: answer = %+v, want fate %v", name, got, c.want)
		}
		if c.want == paxos.FateNotApplied && (got.Reason != paxos.NoQuorum || got.Answering != 1 || got.Needed != 2) {
			t.Errorf("%s: the answer lacks the refusal's reason: %+v", name, got)
		}
	}
}

func TestUnsentCommandIsNotApplied(t *testing.T) {
	d := newBareFixture(t)
	d.submit("u1", "x", 5)
	d.deliver("a1", paxos.Surveyed{Standing: paxos.Member, Store: 11, Stores: stores})
	d.tick(5)
	want := paxos.Settled{Fate: paxos.FateNotApplied, Name: paxos.CommandName{Session: sessionID, Sequence: 1},
		Reason: paxos.NoCluster, Answering: 1, Needed: 2}
	if diff := cmp.Diff(want, d.takeOnlyAnswer("u1")); diff != "" {
		t.Error(diff)
	}
}

func TestCommandsOverThePendingLimitAreRefused(t *testing.T) {
	d := newFixture(t)
	for n := range maxPending + 1 {
		d.submit("u1", fmt.Sprint(n), 100)
	}
	if got := d.takeOnlyAnswer("u1"); got.Fate != paxos.FateNotApplied || got.Reason != paxos.Overloaded {
		t.Errorf("answer = %+v, want not applied for overload", got)
	}
	d.flush()
	n := 0
	for _, a := range d.takeProposes() {
		n += len(a.Commands)
	}
	if n != maxPending {
		t.Errorf("%d commands were sent, want %d", n, maxPending)
	}
}

func TestSubmitWithoutWaitingReturnsTheNameAndKeepsTrying(t *testing.T) {
	d := newFixture(t)
	d.deliver("u1", paxos.Submit{Body: []byte("x"), Ticks: 100, NoWait: true})
	name := paxos.CommandName{Session: sessionID, Sequence: 1}
	if diff := cmp.Diff(paxos.Settled{Fate: paxos.FatePending, Name: name}, d.takeOnlyAnswer("u1")); diff != "" {
		t.Error(diff)
	}
	d.flush()
	d.refuse(d.takeOnlyPropose(), paxos.NotLeading, false, "")
	d.tick(2 * retryTicks)
	if a := d.takeOnlyPropose(); a.Commands[0].Name() != name {
		t.Errorf("resent %+v, want the name %v", a, name)
	}
	d.deliver("l1", paxos.Notify{Applied: 10, Outcomes: []paxos.Outcome{outcome(1)}})
	d.tick(200)
	if got := d.takeAnswers("u1"); len(got) > 0 {
		t.Errorf("a user who does not wait got %+v", got)
	}
}

func TestRedirectIsFollowedAtOnceWithoutLooping(t *testing.T) {
	d := newFixture(t)
	d.submit("u1", "x", 1000)
	d.tick(1)
	a := d.takeOnlyPropose()
	d.refuse(a, paxos.NotLeading, false, "p2")
	d.flush()
	b := d.takeOnlyPropose()
	if b.to != "p2" {
		t.Fatalf("sent to %s, want the leader p2", b.to)
	}
	// Two proposers that name each other cause at most one redirect per tick.
	sent := 0
	for range 30 {
		for range 20 {
			other := paxos.NodeID("p1")
			if b.to == "p1" {
				other = "p2"
			}
			d.refuse(b, paxos.NotLeading, false, other)
			d.flush()
			list := d.takeProposes()
			if len(list) == 0 {
				break
			}
			sent, b = sent+1, list[0]
		}
		d.collect(d.s.Tick())
		d.flush()
		if list := d.takeProposes(); len(list) > 0 {
			sent, b = sent+1, list[0]
		}
	}
	if sent > 60 {
		t.Errorf("%d redirects in 30 ticks", sent)
	}
}

func TestManyCommandsTravelInMessagesOfBoundedSize(t *testing.T) {
	d := newFixture(t)
	for n := range 6 {
		d.submit("u1", strings.Repeat("b", 40+n), 100) // each counts as 104 to 109 bytes
	}
	d.submit("u1", strings.Repeat("B", 2*maxBytes), 100)
	d.flush()
	var sizes []int
	attempts := map[paxos.Number]bool{}
	var order []paxos.Sequence
	for _, a := range d.takeProposes() {
		sizes = append(sizes, len(a.Commands))
		attempts[a.Attempt] = true
		for _, c := range a.Commands {
			order = append(order, c.Sequence)
		}
	}
	if diff := cmp.Diff([]int{2, 2, 2, 1}, sizes); diff != "" || len(attempts) != 4 {
		t.Errorf("%d attempts: %s", len(attempts), diff)
	}
	if diff := cmp.Diff([]paxos.Sequence{1, 2, 3, 4, 5, 6, 7}, order); diff != "" {
		t.Error(diff)
	}
}

func TestUnknownCommandStaysUnconfirmedWhileItCanBeQueried(t *testing.T) {
	d := newFixture(t)
	d.submit("u1", "x", 1)
	d.flush()
	d.tick(1)
	if got := d.takeOnlyAnswer("u1"); got.Fate != paxos.FateUnknown {
		t.Fatalf("answer = %+v, want an unknown outcome", got)
	}
	confirmed := func() paxos.Sequence {
		d.sent = nil
		d.submit("u2", "y", 1000)
		d.flush()
		return d.takeOnlyPropose().Commands[0].Confirmed
	}
	if f := confirmed(); f != 1 {
		t.Errorf("Confirmed = %d, want 1: the outcome of command 1 is unknown", f)
	}
	d.deliver("l1", paxos.Notify{Applied: 10, Outcomes: []paxos.Outcome{outcome(2)}})
	d.tick(abandonTicks - 1)
	if f := confirmed(); f != 1 {
		t.Errorf("Confirmed = %d, want 1: the outcome of command 1 is unknown", f)
	}
	d.tick(1)
	if f := confirmed(); f != 3 {
		t.Errorf("Confirmed = %d, want 3: command 1 is given up, 2 is settled, 3 is pending", f)
	}
}

func TestDuplicateRefusalCausesNoResend(t *testing.T) {
	d := newFixture(t)
	d.submit("u1", "x", 1000)
	d.tick(1)
	a := d.takeOnlyPropose()
	for n := range 4 {
		d.refuse(a, paxos.NotLeading, false, "p2")
		d.flush()
		if got := len(d.takeProposes()); (got == 1) != (n == 0) || got > 1 {
			t.Errorf("delivery %d of the refusal caused %d Proposes; want one, for the first only", n+1, got)
		}
		d.collect(d.s.Tick())
	}
}

// The later copy is in flight, and only its answer says something about the proposer that received it.
func TestRefusalOfAnEarlierCopyCausesNoResend(t *testing.T) {
	d := newFixture(t)
	d.submit("u1", "x", 1000)
	d.tick(1)
	earlier := d.takeOnlyPropose()
	d.tick(resendTicks)
	later := d.takeOnlyPropose()
	d.refuse(earlier, paxos.SteppedDown, true, "")
	d.tick(resendTicks - 1)
	if again := d.takeProposes(); len(again) > 0 {
		t.Fatalf("the refusal of an earlier copy caused the resend %+v", again)
	}
	d.refuse(later, paxos.SteppedDown, true, "")
	d.tick(resendTicks - 1)
	if d.takeOnlyPropose().Attempt == later.Attempt {
		t.Error("the refusal of the last copy caused no new attempt")
	}
}
