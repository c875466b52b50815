package kv_test

import (
	"bytes"
	"testing"

	"pgregory.net/rapid"

	"paxos/internal/kv"
	"paxos/paxos"
)

// nearlyUpdate is Kubernetes' conditional put, or a transaction that differs from it in one respect.
func (g *generator) nearlyUpdate(now kv.Revision) kv.Txn {
	span := kv.Span{Key: g.pick("a", "b", "")}
	put, read := &kv.Put{Key: span.Key, Value: g.pick("", "v", "w")}, &kv.Range{Span: span}
	t := kv.Txn{If: []kv.Compare{{Span: span, Target: kv.TargetMod, Relation: kv.Equal}}, Then: []kv.Op{{Put: put}}}
	if g.oneIn(2) {
		t.If[0].Number = uint64(now) - min(uint64(now), uint64(g.random.Below(2)))
	}
	if g.oneIn(2) {
		t.Else = []kv.Op{{Range: read}}
	}
	switch g.random.Below(16) {
	case 0:
		put.Key = "c"
	case 1:
		put.Prev = true
	case 2:
		put.Lease = 1
	case 3:
		t.If[0].Target = kv.TargetVersion
	case 4:
		t.If[0].End = "z"
	case 5:
		read.Revision = now + 1
	}
	return t
}

// The machine applies Kubernetes' conditional put on a fast path (update.go). The result must equal that of the general
// path.
func TestUpdateMatchesGeneralFlatTransaction(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		g := generator{paxos.Dice(rapid.Uint64().Draw(t, "seed"))}
		fast, general := newTestbed(t), newTestbed(t)
		for i := range paxos.Sequence(40) {
			txn := g.nearlyUpdate(fast.m.Revision())
			body := kv.Encode(kv.Flat{Txn: txn})
			alone := paxos.Command{Session: 1, Sequence: i + 1, Body: body}
			bundle := paxos.Command{Session: 1, Sequence: i + 1, Body: kv.Encode(kv.Bundle{{Body: body}})}
			if !(&kv.Flat{Txn: txn}).MayBundle() {
				continue
			}
			// Repeating the condition keeps the meaning, but makes the machine decode the transaction in full.
			txn.If = append(txn.If, txn.If[0])
			decoded := paxos.Command{Session: 1, Sequence: i + 1, Body: kv.Encode(kv.Flat{Txn: txn})}
			valid := kv.Check(decoded) == nil
			if (kv.Check(alone) == nil) != valid || (kv.Check(bundle) == nil) != valid {
				t.Fatalf("%s: Check disagrees between the fast and the general path", formatTxn(txn))
			}
			got, want := partOutcomes(t, fast.applyOne(1, bundle))[0], general.applyOne(1, decoded)
			if got.Verdict != want.Verdict || !bytes.Equal(got.Result, want.Result) {
				t.Fatalf("%s: result %q on the fast path, and %q on the general path",
					formatTxn(txn), got.Result, want.Result)
			}
		}
		if !bytes.Equal(fast.m.EncodedHistory(), general.m.EncodedHistory()) {
			t.Fatal("the machines have different keys")
		}
	})
}
