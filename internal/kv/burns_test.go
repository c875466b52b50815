package kv_test

import (
	"testing"

	"paxos/internal/kv"
	"paxos/paxos"
)

func TestBurntKeyNeverTakesEffect(t *testing.T) {
	b := newTestbed(t)
	burn := paxos.Command{Session: 7, Sequence: 1, Body: kv.BurnKey("k")}
	o := b.one(1, burn)
	want(t, "the burning", o, paxos.Applied, 1, 0)
	inner, err := paxos.DecodeOutcome(o.Result)
	if err != nil {
		t.Fatal(err)
	}
	want(t, "what stands", inner, paxos.Burnt, 1, 0)
	want(t, "the late command", b.one(1, keyed(put(1, 1, "x"), "k")), paxos.Burnt, 1, 0)
	want(t, "another body", b.one(1, keyed(put(1, 2, "y"), "k")), paxos.Burnt, 1, 0)
	b.one(2*day, admitted(put(9, 1, "z"), 4))
	want(t, "when the key is free again", b.one(2*day, keyed(put(1, 3, "x"), "k")), paxos.Late, 5, 0)
	b.mustHold("4.0:z")
}

func TestBurnOfAppliedCommandReturnsItsOutcome(t *testing.T) {
	b := newTestbed(t)
	b.one(1, keyed(put(1, 1, "x"), "k"))
	for sequence, body := range [][]byte{kv.BurnKey("k"), kv.Burn(paxos.CommandName{Session: 1, Sequence: 1})} {
		o := b.one(1, paxos.Command{Session: 7, Sequence: paxos.Sequence(sequence + 1), Admitted: 1, Body: body})
		inner, err := paxos.DecodeOutcome(o.Result)
		if err != nil {
			t.Fatal(err)
		}
		want(t, "what stands", inner, paxos.Applied, 1, 0)
	}
	want(t, "a copy", b.one(1, keyed(put(1, 1, "x"), "k")), paxos.Applied, 1, 0)
	b.mustHold("1.0:x")
}

// A burn records two idempotency keys at once: its own and the burnt one. They are forgotten in key order, which is
// also their order in a snapshot.
func TestBurnKeyWithItsOwnIdempotencyKey(t *testing.T) {
	for _, keys := range [][2]string{{"call-a", "call-b"}, {"call-b", "call-a"}, {"call-a", "call-a"}} {
		b := newTestbed(t)
		b.m.LimitKeys(9, 2, 1<<20)
		b.one(1, keyed(paxos.Command{Session: 1, Sequence: 1, Body: kv.BurnKey(keys[1])}, keys[0]))
		checkRoundTrip(t, b.m)
		if keys[0] != keys[1] {
			b.one(1, keyed(put(1, 2, "x"), "call-c")) // one too many
		}
		first, known := b.m.Outcome("call-a")
		last, stays := b.m.Outcome("call-b")
		if keys[0] == keys[1] {
			if !known || first.Verdict != paxos.Applied {
				t.Errorf("its own key: %+v, %v", first, known)
			}
		} else if known || !stays || (last.Verdict == paxos.Burnt) != (keys[1] == "call-b") {
			t.Errorf("%s burns %s: %v; %+v, %v", keys[0], keys[1], known, last, stays)
		}
	}
}

func TestBurntNameNeverTakesEffect(t *testing.T) {
	b := newTestbed(t)
	b.one(1, paxos.Command{Session: 7, Sequence: 1, Body: kv.Burn(paxos.CommandName{Session: 1, Sequence: 5})})
	want(t, "the late command", b.one(1, keyed(put(1, 5, "x"), "k")), paxos.Burnt, 1, 0)
	want(t, "its neighbour", b.one(1, keyed(put(1, 6, "x"), "k")), paxos.Applied, 3, 0)
	b.mustHold("3.0:x")
}

func TestBurnBeforeSessionOpens(t *testing.T) {
	b := newTestbed(t)
	name := paxos.CommandName{Session: 77, Sequence: 1}
	b.one(1, paxos.Command{Session: 7, Sequence: 1, Body: kv.Burn(name)})
	want(t, "before the opening", b.one(1, put(77, 1, "x")), paxos.Expired, 1, 0)
	want(t, "its neighbour, not open", b.one(1, put(77, 2, "x")), paxos.Expired, 3, 0)
	b.one(1, open(77, 4))
	want(t, "after it", b.one(1, put(77, 1, "x")), paxos.Expired, 1, 0)
	want(t, "its neighbour", b.one(1, put(77, 2, "x")), paxos.Applied, 6, 0)
	b.mustHold("6.0:x")
}
