//go:build full

package kv_test

import (
	"bytes"
	"math/rand/v2"
	"testing"

	"paxos/internal/kv"
	"paxos/test/support/testutil"
)

// A large range is deleted as whole subtrees, and single keys one by one. Both must give the same state, and leave
// earlier Views unchanged. In a deletionPair, the machine bulk deletes the range, and the machine single each key.
func TestRangeDeleteMatchesSingleDeletes(t *testing.T) {
	for seed := range testutil.Size[uint64](1, 4) {
		r := &deletionPair{t: t, bulk: newTestbed(t).m, single: newTestbed(t).m, random: rand.New(rand.NewPCG(seed, 1))}
		const keys = 12_000
		r.put(0, keys, 1)
		for round := range 12 {
			frozen := r.bulk.View()
			before := encodeView(t, frozen)
			from := r.random.IntN(keys)
			to := from + r.random.IntN(keys-from) + 1
			span := kv.Span{Key: deletionKey(from), End: deletionKey(to)}
			switch round % 6 {
			case 2:
				span = kv.Prefix("key/")
			case 4:
				span = kv.Span{Key: deletionKey(from), End: "\x00"}
			}
			r.remove(span)
			if !bytes.Equal(before, encodeView(t, frozen)) {
				t.Fatalf("seed %d, round %d: deleting %q changed a state that was frozen before", seed, round, span)
			}
			r.bulk.ResetFreshBytes()
			r.single.ResetFreshBytes()
			if !bytes.Equal(r.bulk.EncodedHistory(), r.single.EncodedHistory()) {
				t.Fatalf("seed %d, round %d: after deleting %q the states differ", seed, round, span)
			}
			again, err := kv.Read(bytes.NewReader(encodeView(t, r.bulk.View()))) // Read computes the sizes from scratch
			if err != nil || again.Sizes() != r.bulk.Sizes() {
				t.Fatalf("seed %d, round %d: after deleting %q the state counts %+v, its snapshot %+v: %v", seed, round,
					span, r.bulk.Sizes(), again.Sizes(), err)
			}
			r.put(from, to, 1+r.random.IntN(5))
		}
	}
}
