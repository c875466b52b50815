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

// bundleParts returns random parts of a bundle. Some idempotency keys repeat, sometimes with another body.
func (g *generator) bundleParts() (list kv.Bundle) {
	for range 1 + g.random.Below(5) {
		key := g.pick("", "k1", "k2", "call-1", "call-2", fmt.Sprint("call-", g.random.Below(1<<30)))
		t := kv.Txn{Then: []kv.Op{{Put: &kv.Put{Key: g.pick("a", "b", "c"), Value: g.pick("", "v", "w")}}}}
		if g.oneIn(2) {
			t.Then = append(t.Then, kv.Op{Range: &kv.Range{Span: kv.Span{Key: t.Then[0].Put.Key}, KeysOnly: true}})
		} else if key != "" && g.oneIn(2) {
			t.Then = append(t.Then, kv.Op{Put: &kv.Put{Key: "a"}}) // fails if "a" is put twice
		}
		list = append(list, kv.Part{Key: key, Body: kv.Encode(t)})
	}
	return list
}

// partOutcomes returns the outcomes of a bundle's parts.
func partOutcomes(t fataler, outcome paxos.Outcome) (list []paxos.Outcome) {
	if err := kv.Unbundle(outcome, func(o paxos.Outcome) { list = append(list, o) }); err != nil {
		t.Fatal(err)
	}
	return list
}

func TestBundleMatchesSeparateCommands(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		g := generator{paxos.Dice(rapid.Uint64().Draw(t, "seed"))}
		bundled, separate := newTestbed(t), newTestbed(t)
		var time paxos.LogTime
		for sequence := paxos.Sequence(10); sequence < 400; sequence += 10 {
			if time += paxos.LogTime(g.random.Below(2) * minute); g.oneIn(8) {
				body := kv.BurnKey(g.pick("k1", "call-1", "call-3"))
				for _, b := range []*testbed{bundled, separate} {
					b.applyOne(time, paxos.Command{Session: 1, Sequence: sequence - 1, Admitted: b.m.Applied(),
						Body: body})
				}
			}
			parts := g.bundleParts()
			bundle := paxos.Command{Session: 1, Sequence: sequence, Admitted: bundled.m.Applied(),
				Body: kv.Encode(parts)}
			var alone []paxos.Command
			for i, p := range parts {
				if !kv.MayBundle(p.Key, p.Body) || kv.Commands(p.Body) != 1 {
					t.Fatalf("%q cannot be bundled", p.Body)
				}
				alone = append(alone, paxos.Command{Session: 1, Sequence: sequence + paxos.Sequence(i),
					Admitted: bundled.m.Applied(), Key: p.Key, Body: p.Body})
			}
			if n := kv.Commands(bundle.Body); n != len(parts) || kv.Check(bundle) != nil {
				t.Fatalf("%d commands are %d: %v", len(parts), n, kv.Check(bundle))
			}
			outcome := bundled.applyOne(time, bundle)
			got := partOutcomes(t, outcome)
			for i, want := range separate.apply(time, alone...) {
				if o := got[i]; o.Verdict != want.Verdict || o.Slot != want.Slot || !bytes.Equal(o.Result, want.Result) {
					t.Fatalf("part %d of %+v: %+v, and alone %+v", i, parts, o, want)
				}
			}
			if again := bundled.applyOne(time, bundle); !bytes.Equal(again.Result, outcome.Result) ||
				again.Slot != outcome.Slot {
				t.Fatalf("a copy gave %+v and not %+v", again, outcome)
			}
			separate.applyOne(time, alone[0])
			for _, p := range parts {
				o, known := bundled.m.Outcome(p.Key)
				want, is := separate.m.Outcome(p.Key)
				if known != is || o.Verdict != want.Verdict || o.Slot != want.Slot || !bytes.Equal(o.Result, want.Result) {
					t.Fatalf("%s: %+v, %v, and alone %+v, %v", p.Key, o, known, want, is)
				}
			}
		}
		if !bytes.Equal(bundled.m.EncodedHistory(), separate.m.EncodedHistory()) {
			t.Fatal("the machines have different keys")
		}
		checkRoundTrip(t, bundled.m)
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
		return b.applyOne(1, paxos.Command{Session: 1, Sequence: sequence, Admitted: at, Body: kv.Encode(parts)})
	}
	early := b.m.Applied()
	bundle(10, early, "call-1", "call-2", "call-3", "k1")
	before := b.m.EncodedHistory()
	if o := bundle(11, early, "k2", "call-1"); o.Verdict != paxos.Late || !bytes.Equal(before, b.m.EncodedHistory()) {
		t.Errorf("a bundle with a key that may be forgotten must be late and change nothing: %+v", o)
	}
	if o := bundle(11, early, "k2", "k3"); o.Verdict != paxos.Applied {
		t.Errorf("a bundle with only users' keys must be applied: %+v", o)
	}
	if o := bundle(12, b.m.Applied(), "k4", "call-1"); o.Verdict != paxos.Applied || len(partOutcomes(t, o)) != 2 {
		t.Errorf("a bundle admitted after all forgotten keys must be applied: %+v", o)
	}
}

// A bundle may add so many keys that older ones are forgotten. That must wait until all its parts are applied, because
// a later part may repeat an older key.
func TestBundleEvictsKeysOnlyAfterItsLastPart(t *testing.T) {
	b := newTestbed(t)
	b.m.LimitKeys(math.MaxInt, 2, math.MaxInt)
	admitted, body := b.m.Applied(), kv.EncodePut("a", nil)
	alone := b.applyOne(1, paxos.Command{Session: 1, Sequence: 10, Admitted: admitted, Key: "call-1", Body: body})
	var parts kv.Bundle
	for _, key := range []string{"call-2", "call-3", "call-4", "call-1"} {
		parts = append(parts, kv.Part{Key: key, Body: body})
	}
	outcome := b.applyOne(1, paxos.Command{Session: 1, Sequence: 11, Admitted: admitted, Body: kv.Encode(parts)})
	if last := partOutcomes(t, outcome)[3]; last.Slot != alone.Slot || !bytes.Equal(last.Result, alone.Result) {
		t.Errorf("call-1 took effect twice: %+v, and before %+v", last, alone)
	}
	if _, known := b.m.Outcome("call-1"); known {
		t.Error("more keys are remembered than the limit allows")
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
	allowed := kv.Encode(kv.Bundle{{Key: "k", Body: good}})
	if kv.Check(paxos.Command{Sequence: 1, Body: allowed}) == nil ||
		(kv.Limits{KeyBytes: 1, ValueBytes: 1}).Check(paxos.Command{Session: 1, Sequence: 1, Body: allowed}) != nil {
		t.Error("a bundle must need a session, and pass the limits if its parts do")
	}
	for about, part := range map[string][]byte{"a long value": kv.EncodePut("a", []byte("vv")), "a long key": kv.EncodePut("aa", nil), "a key of the store's": kv.EncodePut("locks/a", nil)} {
		if (kv.Limits{KeyBytes: 1, ValueBytes: 1}).Check(paxos.Command{Session: 1, Sequence: 1, Body: kv.Encode(kv.Bundle{{Key: "k", Body: part}, {Key: "k", Body: good}})}) == nil {
			t.Errorf("%s is accepted", about)
		}
	}
	b := newTestbed(t)
	o := b.applyOne(1, paxos.Command{Session: 1, Sequence: 10, Admitted: b.m.Applied(), Body: allowed})
	for n := range o.Result[1:] {
		cut := paxos.Outcome{Result: o.Result[:n+1]}
		if err := kv.Unbundle(cut, func(paxos.Outcome) {}); n > 0 && !errors.Is(err, kv.ErrFormat) {
			t.Errorf("the first %d bytes of a result: %v", n+1, err)
		}
	}
	if _, err := kv.DecodeResult(o.Result); !errors.Is(err, kv.ErrFormat) {
		t.Errorf("the result of a bundle decodes as an ordinary result: %v", err)
	}
}
