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

// deletionPair runs two machines with the same keys. bulk deletes a range at once, and single deletes it key by key.
type deletionPair struct {
	t            rapid.TB
	bulk, single *kv.Machine
	random       *rand.Rand
	sequence     paxos.Sequence
}

func (r *deletionPair) applyOps(bulkOps, singleOps []kv.Op) kv.Result {
	r.t.Helper()
	return r.apply(kv.Txn{Then: bulkOps}, kv.Txn{Then: singleOps})
}

// apply applies one command to each machine, and returns the result of the first.
func (r *deletionPair) apply(bulk, single any) kv.Result {
	r.t.Helper()
	r.sequence++
	var first kv.Result
	for i, m := range []*kv.Machine{r.bulk, r.single} {
		c := paxos.Command{Session: 1, Sequence: r.sequence + openSequence, Confirmed: r.sequence + openSequence,
			Admitted: m.Applied(), Body: kv.Encode([]any{bulk, single}[i])}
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

// put puts the keys with the numbers from, from+step, and so on, below to, in both machines.
func (r *deletionPair) put(from, to, step int) {
	for at := from; at < to; {
		var ops []kv.Op
		for ; at < to && len(ops) < 1000; at += step {
			ops = append(ops, kv.Op{Put: &kv.Put{Key: deletionKey(at), Value: strings.Repeat("v", at%5)}})
		}
		r.applyOps(ops, ops)
	}
}

// deletionKey returns the key with number n. Every third key has a prefix that is longer than the 15 bytes that the
// trees compare inline.
func deletionKey(n int) string {
	if n%3 == 0 {
		return fmt.Sprintf("a longer beginning than the front/%06d", n)
	}
	return fmt.Sprintf("key/%06d", n)
}

// remove deletes a range at once in one machine, and key by key in the other.
func (r *deletionPair) remove(span kv.Span) {
	r.t.Helper()
	found, fail := r.single.Range(kv.Range{Span: span, KeysOnly: true})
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
	if got := r.applyOps([]kv.Op{{Delete: &kv.Delete{Span: span}}}, each).Responses[0].Count; got != len(each) {
		r.t.Fatalf("%d keys were deleted in %q, there were %d", got, span, len(each))
	}
}

func encodeView(t rapid.TB, v *kv.View) []byte {
	t.Helper()
	var b bytes.Buffer
	if _, err := v.WriteTo(&b); err != nil {
		t.Fatal(err)
	}
	return b.Bytes()
}

func TestRangeDeleteIsUndoneWhenTransactionFails(t *testing.T) {
	r := &deletionPair{t: t, bulk: newTestbed(t).m, single: newTestbed(t).m}
	r.put(0, 12_000, 1)
	r.put(0, 12_000, 7)
	before, sizes := r.bulk.EncodedHistory(), r.bulk.Sizes()
	txn := kv.Txn{Then: []kv.Op{{Delete: &kv.Delete{Span: kv.Prefix("key/")}}, {Put: &kv.Put{Key: "none", KeepValue: true}}}}
	r.sequence++
	c := paxos.Command{Session: 1, Sequence: r.sequence + openSequence, Admitted: r.bulk.Applied(),
		Body: kv.Encode(txn)}
	outcomes, err := r.bulk.Apply(paxos.Entry{Slot: r.bulk.Applied(),
		Value: paxos.Value{Time: 1, Commands: []paxos.Command{c}}})
	if err != nil {
		t.Fatal(err)
	}
	if res, err := kv.DecodeResult(outcomes[0].Result); err != nil || res.Failure == nil || res.Failure.Code != kv.FailNoKey {
		t.Fatal(err, res.Failure)
	}
	if !bytes.Equal(before, r.bulk.EncodedHistory()) {
		t.Error("the history has changed")
	}
	if got := r.bulk.Sizes(); got.Keys != sizes.Keys || got.HistoryBytes != sizes.HistoryBytes {
		t.Errorf("%+v became %+v", sizes, got)
	}
	r.remove(kv.Prefix("key/")) // the trees must still be intact
	if r.single.Sizes().Keys != r.bulk.Sizes().Keys {
		t.Errorf("%d keys are left, not %d", r.bulk.Sizes().Keys, r.single.Sizes().Keys)
	}
}
