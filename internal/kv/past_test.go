package kv_test

import (
	"bytes"
	"fmt"
	"testing"

	"paxos/internal/kv"
	"paxos/paxos"
)

// A failed transaction leaves nothing behind in a state from which another machine is restored, wherever in the trail
// the transaction began.
func TestRestoreAfterFailedTransaction(t *testing.T) {
	const places = 520 // more than two pieces of the trail
	d := newDriver(t)
	d.must(putOne("b", "no number"))
	var fails kv.Txn
	for i := range 300 {
		fails.Then = append(fails.Then, kv.Op{Put: &kv.Put{Key: fmt.Sprint("k", i)}})
	}
	fails.Then = append(fails.Then, kv.Op{Increment: &kv.Increment{Key: "b", By: 1}})
	for i := range places {
		d.must(putOne("a", fmt.Sprint(i)))
		d.fails(kv.FailNotANumber, fails)
		other := newDriver(t)
		if err := other.m.Restore(d.m.Freeze()); err != nil {
			t.Fatal(err)
		}
		other.next = d.next
		other.must(putOne("c", "x"))
		checkRoundTrip(t, other.m)
	}
	checkRoundTrip(t, d.m)
}

// A key with many changes and deletions has the right value at each revision: in a point read, in a range, in an old
// View and in a restored state.
func TestRangeReadsEveryRevisionOfHotKey(t *testing.T) {
	const rounds, other = 700, 7
	dice := paxos.Dice(1)
	d := newDriver(t)
	was := map[kv.Revision]string{} // the hot key's value, or "" if it did not exist
	look := func(v *kv.View, from kv.Revision) {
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
				if got != was[revision] || len(res.KVs) > 1 {
					t.Fatalf("%+v at revision %d is %q, and it was %q", span, revision, got, was[revision])
				}
			}
		}
	}
	there := false
	d.must(putOne("b", "no number"))
	for i := range rounds {
		if dice.Below(5) == 0 {
			d.fails(kv.FailNotANumber, kv.Txn{Then: []kv.Op{{Put: &kv.Put{Key: "hot"}}, {Increment: &kv.Increment{Key: "b", By: 1}}}})
		}
		switch {
		case dice.Below(other) == 0:
			d.must(putOne("a", "x"))
			was[d.m.Revision()] = was[d.m.Revision()-1]
		case there && dice.Below(150) == 0:
			d.must(kv.Txn{Then: []kv.Op{{Delete: &kv.Delete{Span: kv.Span{Key: "hot"}}}}})
			there = false
		default:
			there = true
			d.must(putOne("hot", fmt.Sprint(i)))
			was[d.m.Revision()] = fmt.Sprint(i)
		}
	}
	look(d.m.View(), 1)
	old := d.m.View()
	for _, below := range []kv.Revision{100, 101, 437, d.m.Revision() - 3} {
		d.must(kv.Compact{Revision: below})
		for range 4 { // each slot sweeps a part of the compacted history
			d.must(kv.Txn{})
			look(d.m.View(), below)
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
		look(v, below)
	}
	look(old, 1)
}
