//go:build full

package kv_test

import (
	"bytes"
	"reflect"
	"testing"

	"pgregory.net/rapid"

	"paxos/internal/kv"
)

// A large deletion adds its marks in bulk if few marks exist (see takeMarks). Snapshots, reads of old revisions and
// compaction must not show a difference.
func TestRangeDeleteLeavesSameHistoryAsSingleDeletes(t *testing.T) {
	const keys = 1300
	checkBriefly(t, func(t *rapid.T) {
		r := &removal{t: t, whole: newTestbed(t).m, one: newTestbed(t).m}
		number := func(low, high int, label string) int { return rapid.IntRange(low, high).Draw(t, label) }
		r.put(0, keys, 1)
		for range 33 { // so that some puts are marks too
			r.put(keys/2, keys/2+5, 1)
		}
		for range number(1, 3, "rounds") {
			for range number(0, 20, "old deletions") {
				key := removalKey(number(0, keys-1, "key"))
				r.remove(kv.Span{Key: key})
			}
			frozen := r.whole.View()
			before := written(t, frozen)
			r.remove(kv.Span{Key: removalKey(3 * number(0, 20, "from")), End: removalKey(3*number(keys/3-40, keys/3-1, "to") + 1)})
			if !bytes.Equal(before, written(t, frozen)) {
				t.Fatal("a deletion changed a state that was frozen before")
			}
			r.compare()
			r.put(0, keys, number(1, 3, "step"))
		}
		c := kv.Compact{Revision: kv.Revision(number(2, int(r.whole.Revision()), "compacted"))}
		r.apply(c, c)
		for r.whole.Sweeping() {
			r.put(0, 1, 1)
		}
		r.compare()
	})
}

// compare checks that both machines have the same history.
func (r *removal) compare() {
	r.t.Helper()
	r.whole.ResetFreshBytes()
	r.one.ResetFreshBytes()
	if !bytes.Equal(r.whole.EncodedHistory(), r.one.EncodedHistory()) {
		r.t.Fatal("the states differ")
	}
	again, err := kv.Read(bytes.NewReader(written(r.t, r.whole.View()))) // Read computes the sizes from scratch
	if err != nil || again.Sizes() != r.whole.Sizes() {
		r.t.Fatalf("the state counts %+v, its snapshot %+v: %v", r.whole.Sizes(), again.Sizes(), err)
	}
	last := r.whole.Revision()
	for revision := max(1, r.whole.Compacted()); revision <= last; revision += 1 + last/3 {
		span := kv.Range{Span: kv.Prefix(""), Revision: revision}
		whole, fail := r.whole.Range(span)
		one, failed := r.one.Range(span)
		if fail != nil || failed != nil || !reflect.DeepEqual(one, whole) {
			r.t.Fatalf("revision %d has other keys: %v, %v", revision, fail, failed)
		}
	}
}
