//go:build full

package kv_test

import (
	"bytes"
	"reflect"
	"testing"

	"pgregory.net/rapid"

	"paxos/internal/kv"
)

// A mark is an entry in the index that finds old versions of keys (past.go). Every deletion adds one. A large deletion
// adds its marks in bulk if few marks exist. Snapshots, reads of old revisions and compaction must not show a
// difference between the machine bulk, which deletes a range at once, and the machine single, which deletes each key.
func TestRangeDeleteLeavesSameHistoryAsSingleDeletes(t *testing.T) {
	const keys = 1300
	checkWithFewerInputs(t, func(t *rapid.T) {
		r := &deletionPair{t: t, bulk: newTestbed(t).m, single: newTestbed(t).m}
		number := func(low, high int, label string) int { return rapid.IntRange(low, high).Draw(t, label) }
		r.put(0, keys, 1)
		for range 33 { // every 32nd version of a key is a mark too
			r.put(keys/2, keys/2+5, 1)
		}
		for range number(1, 3, "rounds") {
			for range number(0, 20, "old deletions") {
				key := deletionKey(number(0, keys-1, "key"))
				r.remove(kv.Span{Key: key})
			}
			frozen := r.bulk.View()
			before := encodeView(t, frozen)
			r.remove(kv.Span{Key: deletionKey(3 * number(0, 20, "from")),
				End: deletionKey(3*number(keys/3-40, keys/3-1, "to") + 1)})
			if !bytes.Equal(before, encodeView(t, frozen)) {
				t.Fatal("a deletion changed a state that was frozen before")
			}
			r.compare()
			r.put(0, keys, number(1, 3, "step"))
		}
		c := kv.Compact{Revision: kv.Revision(number(2, int(r.bulk.Revision()), "compacted"))}
		r.apply(c, c)
		for r.bulk.Sweeping() { // each slot frees a part of the compacted history
			r.put(0, 1, 1)
		}
		r.compare()
	})
}

// compare checks that both machines have the same history.
func (r *deletionPair) compare() {
	r.t.Helper()
	r.bulk.ResetFreshBytes()
	r.single.ResetFreshBytes()
	if !bytes.Equal(r.bulk.EncodedHistory(), r.single.EncodedHistory()) {
		r.t.Fatal("the states differ")
	}
	again, err := kv.Read(bytes.NewReader(encodeView(r.t, r.bulk.View()))) // Read computes the sizes from scratch
	if err != nil || again.Sizes() != r.bulk.Sizes() {
		r.t.Fatalf("the state counts %+v, its snapshot %+v: %v", r.bulk.Sizes(), again.Sizes(), err)
	}
	last := r.bulk.Revision()
	for revision := max(1, r.bulk.Compacted()); revision <= last; revision += 1 + last/3 {
		span := kv.Range{Span: kv.Prefix(""), Revision: revision}
		bulk, fail := r.bulk.Range(span)
		single, failed := r.single.Range(span)
		if fail != nil || failed != nil || !reflect.DeepEqual(single, bulk) {
			r.t.Fatalf("revision %d has other keys: %v, %v", revision, fail, failed)
		}
	}
}
