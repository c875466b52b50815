package kv_test

import (
	"bytes"
	"errors"
	"fmt"
	"math"
	"testing"

	"pgregory.net/rapid"

	"paxos/internal/kv"
	"paxos/paxos"
)

// parts draws the parts of a bundle. Some idempotency keys repeat, sometimes with another body.
func (g *generator) parts() (list kv.Bundle) {
	for range 1 + g.dice.Below(5) {
		key := g.one("", "k1", "k2", "call-1", "call-2", fmt.Sprint("call-", g.dice.Below(1<<30)))
		t := kv.Txn{Then: []kv.Op{{Put: &kv.Put{Key: g.one("a", "b", "c"), Value: g.one("", "v", "w")}}}}
		if g.chance(2) {
			t.Then = append(t.Then, kv.Op{Range: &kv.Range{Span: kv.Span{Key: t.Then[0].Put.Key}, KeysOnly: true}})
		} else if key != "" && g.chance(2) {
			t.Then = append(t.Then, kv.Op{Put: &kv.Put{Key: "a"}}) // fails if "a" is put twice
		}
		list = append(list, kv.Part{Key: key, Body: kv.Encode(t)})
	}
	return list
}

func outcomesOf(t fataler, whole paxos.Outcome) (list []paxos.Outcome) {
	if err := kv.Unbundle(whole, func(o paxos.Outcome) { list = append(list, o) }); err != nil {
		t.Fatal(err)
	}
	return list
}

func TestBundleMatchesSeparateCommands(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		g := generator{paxos.Dice(rapid.Uint64().Draw(t, "seed"))}
		one, other := newTestbed(t), newTestbed(t)
		var time paxos.LogTime
		for sequence := paxos.Sequence(10); sequence < 400; sequence += 10 {
			if time += paxos.LogTime(g.dice.Below(2) * minute); g.chance(8) {
				body := kv.BurnKey(g.one("k1", "call-1", "call-3"))
				for _, b := range []*testbed{one, other} {
					b.one(time, paxos.Command{Session: 1, Sequence: sequence - 1, Admitted: b.m.Applied(), Body: body})
				}
			}
			parts := g.parts()
			bundle := paxos.Command{Session: 1, Sequence: sequence, Admitted: one.m.Applied(), Body: kv.Encode(parts)}
			var alone []paxos.Command
			for i, p := range parts {
				if !kv.MayBundle(p.Key, p.Body) || kv.Commands(p.Body) != 1 {
					t.Fatalf("%q cannot be bundled", p.Body)
				}
				alone = append(alone, paxos.Command{Session: 1, Sequence: sequence + paxos.Sequence(i), Admitted: one.m.Applied(), Key: p.Key, Body: p.Body})
			}
			if n := kv.Commands(bundle.Body); n != len(parts) || kv.Check(bundle) != nil {
				t.Fatalf("%d commands are %d: %v", len(parts), n, kv.Check(bundle))
			}
			whole := one.one(time, bundle)
			got := outcomesOf(t, whole)
			for i, want := range other.apply(time, alone...) {
				if o := got[i]; o.Verdict != want.Verdict || o.Slot != want.Slot || !bytes.Equal(o.Result, want.Result) {
					t.Fatalf("part %d of %+v: %+v, and alone %+v", i, parts, o, want)
				}
			}
			if again := one.one(time, bundle); !bytes.Equal(again.Result, whole.Result) || again.Slot != whole.Slot {
				t.Fatalf("a copy gave %+v and not %+v", again, whole)
			}
			other.one(time, alone[0])
			for _, p := range parts {
				o, known := one.m.Outcome(p.Key)
				want, is := other.m.Outcome(p.Key)
				if known != is || o.Verdict != want.Verdict || o.Slot != want.Slot || !bytes.Equal(o.Result, want.Result) {
					t.Fatalf("%s: %+v, %v, and alone %+v, %v", p.Key, o, known, want, is)
				}
			}
		}
		if !bytes.Equal(one.m.EncodedHistory(), other.m.EncodedHistory()) {
			t.Fatal("they hold other keys")
		}
		checkRoundTrip(t, one.m)
	})
}

// If one of a bundle's keys may have been forgotten, the whole bundle has no effect. So it can be sent again under a
// new name.
func TestLateBundleChangesNothing(t *testing.T) {
	b := newTestbed(t)
	b.m.LimitKeys(math.MaxInt, 2, math.MaxInt)
	bundle := func(sequence paxos.Sequence, at paxos.Slot, keys ...string) paxos.Outcome {
		var parts kv.Bundle
		for _, key := range keys {
			parts = append(parts, kv.Part{Key: key, Body: kv.EncodePut("a", []byte(key))})
		}
		return b.one(1, paxos.Command{Session: 1, Sequence: sequence, Admitted: at, Body: kv.Encode(parts)})
	}
	early := b.m.Applied()
	bundle(10, early, "call-1", "call-2", "call-3", "k1")
	before := b.m.EncodedHistory()
	if o := bundle(11, early, "k2", "call-1"); o.Verdict != paxos.Late || !bytes.Equal(before, b.m.EncodedHistory()) {
		t.Errorf("a bundle with a key that may be forgotten must be late and change nothing: %+v", o)
	}
	if o := bundle(11, early, "k2", "k3"); o.Verdict != paxos.Applied {
		t.Errorf("the keys of users are not forgotten: %+v", o)
	}
	if o := bundle(12, b.m.Applied(), "k4", "call-1"); o.Verdict != paxos.Applied || len(outcomesOf(t, o)) != 2 {
		t.Errorf("a bundle admitted after all forgotten keys must be applied: %+v", o)
	}
}

// A bundle may add so many keys that older ones are forgotten. That must wait until all its parts are applied, because
// a later part may repeat an older key.
func TestBundleEvictsKeysOnlyAfterItsLastPart(t *testing.T) {
	b := newTestbed(t)
	b.m.LimitKeys(math.MaxInt, 2, math.MaxInt)
	admitted, body := b.m.Applied(), kv.EncodePut("a", nil)
	alone := b.one(1, paxos.Command{Session: 1, Sequence: 10, Admitted: admitted, Key: "call-1", Body: body})
	var parts kv.Bundle
	for _, key := range []string{"call-2", "call-3", "call-4", "call-1"} {
		parts = append(parts, kv.Part{Key: key, Body: body})
	}
	whole := b.one(1, paxos.Command{Session: 1, Sequence: 11, Admitted: admitted, Body: kv.Encode(parts)})
	if last := outcomesOf(t, whole)[3]; last.Slot != alone.Slot || !bytes.Equal(last.Result, alone.Result) {
		t.Errorf("call-1 took effect twice: %+v, and before %+v", last, alone)
	}
	if _, known := b.m.Outcome("call-1"); known {
		t.Error("more keys are remembered than there may be")
	}
}

func TestBundleRefusesInvalidParts(t *testing.T) {
	good := kv.EncodePut("a", []byte("v"))
	read := kv.Encode(kv.Txn{Then: []kv.Op{{Range: &kv.Range{Span: kv.Span{Key: "a"}}}}})
	if kv.MayBundle("\xff", good) || kv.MayBundle("k", read) || kv.MayBundle("k", kv.Append("v")) {
		t.Error("MayBundle accepts an invalid key, a read or an append")
	}
	if two := kv.Encode(kv.Txn{Then: []kv.Op{{Put: &kv.Put{Key: "a"}}, {Put: &kv.Put{Key: "b"}}}}); kv.MayBundle("", two) || !kv.MayBundle("k", two) || !kv.MayBundle("", good) {
		t.Error("MayBundle must require a key exactly if the command may fail")
	}
	for about, parts := range map[string]kv.Bundle{"empty": {}, "no UTF-8": {{Key: "\xff", Body: good}}, "it reads": {{Key: "k", Body: read}},
		"a bundle of bundles": {{Key: "k", Body: kv.Encode(kv.Bundle{{Key: "l", Body: good}})}}} {
		if err := kv.Check(paxos.Command{Session: 1, Sequence: 1, Body: kv.Encode(parts)}); !errors.Is(err, kv.ErrUnknownCommand) {
			t.Errorf("%s: %v", about, err)
		}
	}
	fine := kv.Encode(kv.Bundle{{Key: "k", Body: good}})
	if kv.Check(paxos.Command{Sequence: 1, Body: fine}) == nil || (kv.Limits{KeyBytes: 1, ValueBytes: 1}).Check(paxos.Command{Session: 1, Sequence: 1, Body: fine}) != nil {
		t.Error("a bundle must need a session, and pass the limits if its parts do")
	}
	for about, part := range map[string][]byte{"a long value": kv.EncodePut("a", []byte("vv")), "a long key": kv.EncodePut("aa", nil), "a key of the store's": kv.EncodePut("locks/a", nil)} {
		if (kv.Limits{KeyBytes: 1, ValueBytes: 1}).Check(paxos.Command{Session: 1, Sequence: 1, Body: kv.Encode(kv.Bundle{{Key: "k", Body: part}, {Key: "k", Body: good}})}) == nil {
			t.Errorf("%s is taken", about)
		}
	}
	b := newTestbed(t)
	o := b.one(1, paxos.Command{Session: 1, Sequence: 10, Admitted: b.m.Applied(), Body: fine})
	for n := range o.Result[1:] {
		cut := paxos.Outcome{Result: o.Result[:n+1]}
		if err := kv.Unbundle(cut, func(paxos.Outcome) {}); n > 0 && !errors.Is(err, kv.ErrFormat) {
			t.Errorf("the first %d bytes of a result: %v", n+1, err)
		}
	}
	if _, err := kv.DecodeResult(o.Result); !errors.Is(err, kv.ErrFormat) {
		t.Errorf("the result of a bundle is taken for another: %v", err)
	}
}
