//go:build full

package kv_test

import (
	"bytes"
	"math/rand/v2"
	"testing"

	"paxos/kv"
	"paxos/test/support/testutil"
)

// A range of many keys leaves the trees as whole branches, one of few key by key:
// the state must be the same, and so must what was frozen before.
func TestARangeIsDeletedAsItsKeysAre(t *testing.T) {
	for seed := range testutil.Size[uint64](1, 4) {
		r := &removal{t: t, whole: newBook(t).m, one: newBook(t).m, dice: rand.New(rand.NewPCG(seed, 1))}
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
			r.whole.ForgetMarks()
			r.one.ForgetMarks()
			if !bytes.Equal(r.whole.Past(), r.one.Past()) {
				t.Fatalf("seed %d, round %d: after deleting %q the states differ", seed, round, span)
			}
			again, err := kv.Read(bytes.NewReader(written(t, r.whole.View()))) // which counts anew
			if err != nil || again.Sizes() != r.whole.Sizes() {
				t.Fatalf("seed %d, round %d: after deleting %q the state counts %+v, its snapshot %+v: %v", seed, round, span, r.whole.Sizes(), again.Sizes(), err)
			}
			r.put(from, to, 1+r.dice.IntN(5))
		}
	}
}
