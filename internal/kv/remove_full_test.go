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
// earlier Views unchanged.
func TestRangeDeleteMatchesSingleDeletes(t *testing.T) {
	for seed := range testutil.Size[uint64](1, 4) {
		r := &removal{t: t, whole: newTestbed(t).m, one: newTestbed(t).m, dice: rand.New(rand.NewPCG(seed, 1))}
		const keys = 12_000
		r.put(0, keys, 1)
		for round := range 12 {
			frozen := r.whole.View()
			before := written(t, frozen)
			from := r.dice.IntN(keys)
			to := from + r.dice.IntN(keys-from) + 1
			span := kv.Span{Key: removalKey(from), End: removalKey(to)}
			switch round % 6 {
			case 2:
				span = kv.Prefix("key/")
			case 4:
				span = kv.Span{Key: removalKey(from), End: "\x00"}
			}
			r.remove(span)
			if !bytes.Equal(before, written(t, frozen)) {
				t.Fatalf("seed %d, round %d: deleting %q changed a state that was frozen before", seed, round, span)
			}
			r.whole.ResetFreshBytes()
			r.one.ResetFreshBytes()
			if !bytes.Equal(r.whole.EncodedHistory(), r.one.EncodedHistory()) {
				t.Fatalf("seed %d, round %d: after deleting %q the states differ", seed, round, span)
			}
			again, err := kv.Read(bytes.NewReader(written(t, r.whole.View()))) // Read computes the sizes from scratch
			if err != nil || again.Sizes() != r.whole.Sizes() {
				t.Fatalf("seed %d, round %d: after deleting %q the state counts %+v, its snapshot %+v: %v", seed, round, span, r.whole.Sizes(), again.Sizes(), err)
			}
			r.put(from, to, 1+r.dice.IntN(5))
		}
	}
}
