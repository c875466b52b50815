package quantile

import (
	"math"
	"math/rand/v2"
	"slices"
	"testing"
	"time"
)

func TestQuantileMatchesTheSortedTimes(t *testing.T) {
	for seed := range uint64(20) {
		rng := rand.New(rand.NewPCG(seed, 1))
		var h, other Histogram
		var all []time.Duration
		for range 1 + rng.IntN(5000) {
			// Times from nanoseconds to minutes cover every bucket width.
			d := time.Duration(math.Exp(rng.Float64() * 25))
			all = append(all, d)
			if rng.IntN(2) == 0 {
				h.Add(d)
			} else {
				other.Add(d)
			}
		}
		h.Merge(&other)
		h.Merge(&Histogram{})
		slices.Sort(all)
		if h.counts.TotalCount() != int64(len(all)) || h.Max() != all[len(all)-1] {
			t.Fatalf("seed %d: count = %d, max = %v; want %d, %v",
				seed, h.counts.TotalCount(), h.Max(), len(all), all[len(all)-1])
		}
		for _, q := range []float64{0.001, 0.5, 0.9, 0.99, 0.999, 1} {
			want := all[max(int(math.Ceil(q*float64(len(all)))), 1)-1]
			got := h.Quantile(q)
			if got < want || float64(got-want) > float64(want)/128 {
				t.Errorf("seed %d, %d durations: Quantile(%v) = %v, want %v", seed, len(all), q, got, want)
			}
		}
	}
}

func TestTimesOutOfRangeAreCountedAtTheEnds(t *testing.T) {
	var h Histogram
	h.Add(-time.Second)
	h.Add(1000 * time.Hour)
	if h.counts.TotalCount() != 2 || h.Quantile(0.5) != 0 || h.Quantile(1) < largest {
		t.Errorf("count = %d, median = %v, top quantile = %v; want 2, 0 and at least largest",
			h.counts.TotalCount(), h.Quantile(0.5), h.Quantile(1))
	}
	if (&Histogram{}).Quantile(0.5) != 0 {
		t.Error("an empty histogram has a quantile that is not 0")
	}
}
