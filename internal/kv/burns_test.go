package kv_test

import (
	"testing"

	"paxos/internal/kv"
	"paxos/paxos"
)

// A burn cancels a command, either by its idempotency key or by its name (session and sequence number). The burn's
// result is the final outcome of that command.
//
// appendCommand(session, sequence, value) appends to the log of values, a list in the store that shows which commands
// took effect. wantValues checks that list, with entries of the form "slot.position:value". wantOutcome checks a
// command's verdict, and the slot and position in its outcome. withKey adds an idempotency key. The first argument of
// apply and applyOne is the slot's log time in ms.

func TestBurntKeyNeverTakesEffect(t *testing.T) {
	b := newTestbed(t)
	burn := paxos.Command{Session: 7, Sequence: 1, Body: kv.BurnKey("k")}
	o := b.applyOne(1, burn)
	wantOutcome(t, "the burn", o, paxos.Applied, 1, 0)
	inner, err := paxos.DecodeOutcome(o.Result)
	if err != nil {
		t.Fatal(err)
	}
	wantOutcome(t, "the outcome of the burnt command", inner, paxos.Burnt, 1, 0)
	wantOutcome(t, "the late command", b.applyOne(1, withKey(appendCommand(1, 1, "x"), "k")), paxos.Burnt, 1, 0)
	wantOutcome(t, "another body", b.applyOne(1, withKey(appendCommand(1, 2, "y"), "k")), paxos.Burnt, 1, 0)
	b.applyOne(2*day, withAdmitted(appendCommand(9, 1, "z"), 4))
	// The key is forgotten now. A command that was first submitted before then is refused with the verdict Late.
	wantOutcome(t, "when the key is free again", b.applyOne(2*day, withKey(appendCommand(1, 3, "x"), "k")), paxos.Late,
		5, 0)
	b.wantValues("4.0:z")
}

func TestBurnOfAppliedCommandReturnsItsOutcome(t *testing.T) {
	b := newTestbed(t)
	b.applyOne(1, withKey(appendCommand(1, 1, "x"), "k"))
	for sequence, body := range [][]byte{kv.BurnKey("k"), kv.Burn(paxos.CommandName{Session: 1, Sequence: 1})} {
		o := b.applyOne(1, paxos.Command{Session: 7, Sequence: paxos.Sequence(sequence + 1), Admitted: 1, Body: body})
		inner, err := paxos.DecodeOutcome(o.Result)
		if err != nil {
			t.Fatal(err)
		}
		wantOutcome(t, "the outcome of the burnt command", inner, paxos.Applied, 1, 0)
	}
	wantOutcome(t, "a copy", b.applyOne(1, withKey(appendCommand(1, 1, "x"), "k")), paxos.Applied, 1, 0)
	b.wantValues("1.0:x")
}

// A burn records two idempotency keys at once: its own and the burnt one. They are forgotten in key order, which is
// also their order in a snapshot.
func TestBurnKeyWithItsOwnIdempotencyKey(t *testing.T) {
	for _, keys := range [][2]string{{"call-a", "call-b"}, {"call-b", "call-a"}, {"call-a", "call-a"}} {
		b := newTestbed(t)
		b.m.LimitKeys(9, 2, 1<<20)
		b.applyOne(1, withKey(paxos.Command{Session: 1, Sequence: 1, Body: kv.BurnKey(keys[1])}, keys[0]))
		checkRoundTrip(t, b.m)
		if keys[0] != keys[1] {
			b.applyOne(1, withKey(appendCommand(1, 2, "x"), "call-c")) // evicts one of the two keys
		}
		outcomeA, knownA := b.m.Outcome("call-a")
		outcomeB, knownB := b.m.Outcome("call-b")
		if keys[0] == keys[1] {
			if !knownA || outcomeA.Verdict != paxos.Applied {
				t.Errorf("outcome of a burn of its own key = %+v, %v; want Applied", outcomeA, knownA)
			}
		} else if knownA || !knownB || (outcomeB.Verdict == paxos.Burnt) != (keys[1] == "call-b") {
			t.Errorf("%s burns %s: call-a is known: %v, want false; outcome of call-b = %+v, %v",
				keys[0], keys[1], knownA, outcomeB, knownB)
		}
	}
}

func TestCommandBurntByNameNeverTakesEffect(t *testing.T) {
	b := newTestbed(t)
	b.applyOne(1, paxos.Command{Session: 7, Sequence: 1, Body: kv.Burn(paxos.CommandName{Session: 1, Sequence: 5})})
	wantOutcome(t, "the late command", b.applyOne(1, withKey(appendCommand(1, 5, "x"), "k")), paxos.Burnt, 1, 0)
	wantOutcome(t, "the next sequence", b.applyOne(1, withKey(appendCommand(1, 6, "x"), "k")), paxos.Applied, 3, 0)
	b.wantValues("3.0:x")
}

func TestBurnBeforeSessionOpens(t *testing.T) {
	b := newTestbed(t)
	name := paxos.CommandName{Session: 77, Sequence: 1}
	b.applyOne(1, paxos.Command{Session: 7, Sequence: 1, Body: kv.Burn(name)})
	wantOutcome(t, "before the session opens", b.applyOne(1, appendCommand(77, 1, "x")), paxos.Expired, 1, 0)
	wantOutcome(t, "the next sequence, not yet open", b.applyOne(1, appendCommand(77, 2, "x")), paxos.Expired, 3,
		0)
	b.applyOne(1, openCommand(77, 4))
	wantOutcome(t, "after the session opened", b.applyOne(1, appendCommand(77, 1, "x")), paxos.Expired, 1, 0)
	wantOutcome(t, "the next sequence", b.applyOne(1, appendCommand(77, 2, "x")), paxos.Applied, 6, 0)
	b.wantValues("6.0:x")
}
