package kv

import (
	"math/rand/v2"
	"slices"
	"testing"
)

// TestGapsCountOnlyUsedRevisions compares the arithmetic with a list of the used revisions.
func TestGapsCountOnlyUsedRevisions(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	for range 200 {
		var list gaps
		used := []Revision{1}
		for range random.IntN(12) {
			last := used[len(used)-1]
			next := last + 1
			if random.IntN(3) == 0 {
				next += 1 + Revision(random.IntN(1000))
				list = append(list, gap{from: last, to: next})
			}
			used = append(used, next)
		}
		last := used[len(used)-1]
		for n, r := range slices.Backward(used) {
			deferred := uint64(len(used) - 1 - n)
			count, back := list.countUsed(r, last), list.goBack(last, deferred)
			if count != deferred || back != r || deferred > 0 && list.next(r) != used[n+1] {
				t.Fatalf("%v at %d: count %d, back %d, next %d", used, r, count, back, list.next(r))
			}
		}
	}
}
