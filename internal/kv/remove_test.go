package kv_test

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"paxos/internal/kv"
	"paxos/paxos"
)

// removal runs two machines with the same commands. whole deletes a range at once, and one deletes it key by key.
type removal struct {
	t          rapid.TB
	whole, one *kv.Machine
	dice       *rand.Rand
	sequence   paxos.Sequence
}

func (r *removal) both(then, spelled []kv.Op) kv.Result {
	r.t.Helper()
	return r.apply(kv.Txn{Then: then}, kv.Txn{Then: spelled})
}

// apply applies one command to each machine, and returns the result of the first.
func (r *removal) apply(whole, one any) kv.Result {
	r.t.Helper()
	r.sequence++
	var first kv.Result
	for i, m := range []*kv.Machine{r.whole, r.one} {
		c := paxos.Command{Session: 1, Sequence: r.sequence + openSequence, Confirmed: r.sequence + openSequence,
			Admitted: m.Applied(), Body: kv.Encode([]any{whole, one}[i])}
		outcomes, err := m.Apply(paxos.Entry{Slot: m.Applied(), Value: paxos.Value{Time: 1, Commands: []paxos.Command{c}}})
		if err != nil {
			r.t.Fatal(err)
		}
		res, err := kv.DecodeResult(outcomes[0].Result)
		if err != nil || res.Failure != nil {
			r.t.Fatal(err, res.Failure)
		}
		if i == 0 {
			first = res
		}
	}
	return first
}

func (r *removal) put(from, to, step int) {
	for at := from; at < to; {
		var ops []kv.Op
		for ; at < to && len(ops) < 1000; at += step {
			ops = append(ops, kv.Op{Put: &kv.Put{Key: removalKey(at), Value: strings.Repeat("v", at%5)}})
		}
		r.both(ops, ops)
	}
}

func removalKey(n int) string {
	if n%3 == 0 {
		return fmt.Sprintf("a longer beginning than the front/%06d", n)
	}
	return fmt.Sprintf("key/%06d", n)
}

// remove deletes a range at once in one machine, and key by key in the other.
func (r *removal) remove(span kv.Span) {
	r.t.Helper()
	found, fail := r.one.Range(kv.Range{Span: span, KeysOnly: true})
	if fail != nil {
		r.t.Fatal(fail)
	}
	var each []kv.Op
	for _, k := range found.KVs {
		each = append(each, kv.Op{Delete: &kv.Delete{Span: kv.Span{Key: k.Key}}})
	}
	if len(each) == 0 {
		return
	}
	if got := r.both([]kv.Op{{Delete: &kv.Delete{Span: span}}}, each).Responses[0].Count; got != len(each) {
		r.t.Fatalf("%d keys were deleted in %q, there were %d", got, span, len(each))
	}
}

func written(t rapid.TB, v *kv.View) []byte {
	t.Helper()
	var b bytes.Buffer
	if _, err := v.WriteTo(&b); err != nil {
		t.Fatal(err)
	}
	return b.Bytes()
}

func TestRangeDeleteIsUndoneWhenTransactionFails(t *testing.T) {
	r := &removal{t: t, whole: newTestbed(t).m, one: newTestbed(t).m}
	r.put(0, 12_000, 1)
	r.put(0, 12_000, 7)
	before, sizes := r.whole.EncodedHistory(), r.whole.Sizes()
	txn := kv.Txn{Then: []kv.Op{{Delete: &kv.Delete{Span: kv.Prefix("key/")}}, {Put: &kv.Put{Key: "none", KeepValue: true}}}}
	r.sequence++
	c := paxos.Command{Session: 1, Sequence: r.sequence + openSequence, Admitted: r.whole.Applied(), Body: kv.Encode(txn)}
	outcomes, err := r.whole.Apply(paxos.Entry{Slot: r.whole.Applied(), Value: paxos.Value{Time: 1, Commands: []paxos.Command{c}}})
	if err != nil {
		t.Fatal(err)
	}
	if res, err := kv.DecodeResult(outcomes[0].Result); err != nil || res.Failure == nil || res.Failure.Code != kv.FailNoKey {
		t.Fatal(err, res.Failure)
	}
	if !bytes.Equal(before, r.whole.EncodedHistory()) {
		t.Error("the history has changed")
	}
	if got := r.whole.Sizes(); got.Keys != sizes.Keys || got.HistoryBytes != sizes.HistoryBytes {
		t.Errorf("%+v became %+v", sizes, got)
	}
	r.remove(kv.Prefix("key/")) // the trees must still be intact
	if r.one.Sizes().Keys != r.whole.Sizes().Keys {
		t.Errorf("%d keys are left, not %d", r.whole.Sizes().Keys, r.one.Sizes().Keys)
	}
}
