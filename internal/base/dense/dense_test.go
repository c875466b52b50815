package dense

import (
	"maps"
	"math"
	"math/rand/v2"
	"slices"
	"testing"
)

func TestMapAgreesWithGosMap(t *testing.T) {
	const numbers = 5 * pageSize
	for _, first := range []uint64{0, math.MaxUint64 - numbers + 1} {
		rng := rand.New(rand.NewPCG(1, first))
		var m Map[uint64, int]
		want := map[uint64]int{}
		for step := 1; step <= 2000; step++ {
			if k := first + rng.Uint64N(numbers); rng.IntN(50) == 0 {
				m.DeleteBelow(k)
				maps.DeleteFunc(want, func(n uint64, _ int) bool { return n < k })
			} else {
				m.Set(k, step)
				want[k] = step
			}
			k := first + rng.Uint64N(numbers)
			if got, has := m.Get(k); got != want[k] || has != (want[k] != 0) {
				t.Fatalf("step %d: Get(%d) = %d, %v, want %d", step, k, got, has, want[k])
			}
			if got := slices.Sorted(m.Values()); !slices.Equal(got, slices.Sorted(maps.Values(want))) {
				t.Fatalf("step %d: the values are %v, want those of %v", step, got, want)
			}
		}
	}
}

func TestDeleteBelowFreesPages(t *testing.T) {
	var m Map[uint64, int]
	for k := range uint64(10 * pageSize) {
		m.Set(k, 1)
	}
	if m.DeleteBelow(8*pageSize + 1); len(m.pages) != 2 {
		t.Errorf("%d pages are left, want 2", len(m.pages))
	}
}
