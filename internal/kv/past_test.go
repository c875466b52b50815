package kv_test

import (
	"bytes"
	"fmt"
	"testing"

	"paxos/internal/kv"
	"paxos/paxos"
)

// A failed transaction leaves nothing behind in a state from which another machine is restored, at whichever position
// of the history the transaction began.
func TestRestoreAfterFailedTransaction(t *testing.T) {
	const rounds = 520 // the history is stored in arrays of 256 entries; this crosses two of their boundaries
	d := newDriver(t)
	d.mustApply(singlePut("b", "no number"))
	var failingTxn kv.Txn
	for i := range 300 {
		failingTxn.Then = append(failingTxn.Then, kv.Op{Put: &kv.Put{Key: fmt.Sprint("k", i)}})
	}
	failingTxn.Then = append(failingTxn.Then, kv.Op{Increment: &kv.Increment{Key: "b", By: 1}})
	for i := range rounds {
		d.mustApply(singlePut("a", fmt.Sprint(i)))
		d.wantFailure(kv.FailNotANumber, failingTxn)
		other := newDriver(t)
		if err := other.m.Restore(d.m.Freeze()); err != nil {
			t.Fatal(err)
		}
		other.next = d.next
		other.mustApply(singlePut("c", "x"))
		checkRoundTrip(t, other.m)
	}
	checkRoundTrip(t, d.m)
}

// A key with many changes and deletions has the right value at each revision: in a point read, in a range, in an old
// View and in a restored state.
func TestRangeReadsEveryRevisionOfHotKey(t *testing.T) {
	const rounds, otherKeyOneIn = 700, 7
	random := paxos.Dice(1)
	d := newDriver(t)
	valueAt := map[kv.Revision]string{} // the hot key's value, or "" if it did not exist
	checkHistory := func(v *kv.View, from kv.Revision) {
		t.Helper()
		for revision := max(from, 1); revision <= v.Revision(); revision++ {
			for _, span := range []kv.Span{{Key: "hot"}, kv.Prefix("h")} {
				res, fail := v.Range(kv.Range{Span: span, Revision: revision})
				if fail != nil {
					t.Fatal(fail)
				}
				got := ""
				if len(res.KVs) > 0 {
					got = res.KVs[0].Value
				}
				if got != valueAt[revision] || len(res.KVs) > 1 {
					t.Fatalf("%+v at revision %d = %q, want %q", span, revision, got, valueAt[revision])
				}
			}
		}
	}
	exists := false
	d.mustApply(singlePut("b", "no number"))
	for i := range rounds {
		if random.Below(5) == 0 {
			d.wantFailure(kv.FailNotANumber,
				kv.Txn{Then: []kv.Op{{Put: &kv.Put{Key: "hot"}}, {Increment: &kv.Increment{Key: "b", By: 1}}}})
		}
		switch {
		case random.Below(otherKeyOneIn) == 0:
			d.mustApply(singlePut("a", "x"))
			valueAt[d.m.Revision()] = valueAt[d.m.Revision()-1]
		case exists && random.Below(150) == 0:
			d.mustApply(kv.Txn{Then: []kv.Op{{Delete: &kv.Delete{Span: kv.Span{Key: "hot"}}}}})
			exists = false
		default:
			exists = true
			d.mustApply(singlePut("hot", fmt.Sprint(i)))
			valueAt[d.m.Revision()] = fmt.Sprint(i)
		}
	}
	checkHistory(d.m.View(), 1)
	old := d.m.View()
	for _, below := range []kv.Revision{100, 101, 437, d.m.Revision() - 3} {
		d.mustApply(kv.Compact{Revision: below})
		for range 4 { // each slot frees a part of the compacted history
			d.mustApply(kv.Txn{})
			checkHistory(d.m.View(), below)
			checkRoundTrip(t, d.m)
		}
		var b bytes.Buffer
		if _, err := d.m.View().WriteTo(&b); err != nil {
			t.Fatal(err)
		}
		v, err := kv.Read(&b)
		if err != nil {
			t.Fatal(err)
		}
		checkHistory(v, below)
	}
	checkHistory(old, 1)
}
