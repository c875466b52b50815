package kv

import (
	"math/rand/v2"
	"slices"
	"testing"
)

// A gap is a range of revisions that the store jumped over for an import. All other revisions are used. The test
// compares the methods of gaps with an explicit list of the used revisions.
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
			distance := uint64(len(used) - 1 - n)
			count, back := list.countUsed(r, last), list.goBack(last, distance)
			if count != distance || back != r || distance > 0 && list.next(r) != used[n+1] {
				t.Fatalf("used revisions %v, at %d: countUsed = %d, goBack = %d, next = %d",
					used, r, count, back, list.next(r))
			}
		}
	}
}
