package kv_test

import (
	"bytes"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"paxos/internal/kv"
	"paxos/paxos"
)

// conditionalPut returns the kind of transaction that Kubernetes writes: it puts the key if that has the given version,
// and otherwise reads it. Such transactions may be the parts of a bundle.
func conditionalPut(key, value string, version uint64) []byte {
	span := kv.Span{Key: key}
	return kv.Encode(kv.Flat{Txn: kv.Txn{If: []kv.Compare{{Span: span, Target: kv.TargetVersion, Number: version}},
		Then: []kv.Op{{Put: &kv.Put{Key: key, Value: value}}}, Else: []kv.Op{{Range: &kv.Range{Span: span}}}}})
}

func TestBundleOfConditionalPutsMatchesSeparateCommands(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		g := generator{paxos.Dice(rapid.Uint64().Draw(t, "seed"))}
		bundled, separate := newTestbed(t), newTestbed(t)
		parts := g.bundleParts()
		for range 12 {
			body := conditionalPut(g.pick("a", "b"), g.pick("v", "w"), uint64(g.random.Below(3)))
			parts = append(parts, kv.Part{Body: body})
		}
		var alone []paxos.Command
		for i, p := range parts {
			alone = append(alone, paxos.Command{Session: 1, Sequence: paxos.Sequence(10 + i),
				Admitted: separate.m.Applied(), Key: p.Key, Body: p.Body})
		}
		bundle := paxos.Command{Session: 1, Sequence: 10, Admitted: bundled.m.Applied(), Body: kv.Encode(parts)}
		if err := kv.Check(bundle); err != nil {
			t.Fatal(err)
		}
		got := partOutcomes(t, bundled.applyOne(0, bundle))
		for i, want := range separate.apply(0, alone...) {
			if got[i].Verdict != want.Verdict || !bytes.Equal(got[i].Result, want.Result) {
				t.Fatalf("outcome of part %d = %+v, want %+v as without a bundle", i, got[i], want)
			}
		}
	})
}

// The two stale parts fail their condition and read the large value. The second read exceeds the bundle's budget.
func TestBundleBoundsWhatItsConditionalPutsRead(t *testing.T) {
	b := newTestbed(t)
	large := strings.Repeat("v", kv.MaxResult*2/3)
	stale := kv.Part{Body: conditionalPut("a", "", 0)}
	parts := kv.Bundle{{Body: conditionalPut("a", large, 0)}, stale, stale, {Body: conditionalPut("b", "v", 0)}}
	outcome := b.applyOne(0, paxos.Command{Session: 1, Sequence: 10, Admitted: b.m.Applied(), Body: kv.Encode(parts)})
	for i, o := range partOutcomes(t, outcome) {
		result, err := kv.DecodeResult(o.Result)
		noRoom := result.Failure != nil && result.Failure.Code == kv.FailResult
		if err != nil || noRoom != (i == 2) || result.Succeeded != (i == 0 || i == 3) {
			t.Errorf("part %d: succeeded %t, failure %v, error %v", i, result.Succeeded, result.Failure, err)
		}
	}
}

func TestBundleRefusesOtherTransactions(t *testing.T) {
	deleting := kv.Flat{Txn: kv.Txn{If: []kv.Compare{{Span: kv.Span{Key: "a"}}},
		Then: []kv.Op{{Delete: &kv.Delete{Span: kv.Span{Key: "a"}}}}}}
	for _, part := range []kv.Part{{Body: kv.Encode(deleting)}, {Key: "k", Body: conditionalPut("a", "", 0)}} {
		if kv.Check(paxos.Command{Session: 1, Sequence: 1, Body: kv.Encode(kv.Bundle{part})}) == nil {
			t.Errorf("%q was accepted", part)
		}
	}
}
