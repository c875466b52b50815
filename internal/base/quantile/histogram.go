// Package quantile records durations in an HdrHistogram of fixed size, and returns their quantiles. paxosctl bench
// (internal/ctl/bench) and the benchmarks (test/bench/load) use it. It is not for a node's metrics: those are in
// internal/base/metrics.
package quantile

import (
	"math"
	"time"

	"github.com/HdrHistogram/hdrhistogram-go"
)

const (
	digits  = 2                        // a quantile is too high by at most 1/128, or 0.8 %
	largest = time.Duration(1)<<40 - 1 // 18 minutes; a longer duration counts as this one, except in Max
)

// Histogram counts durations. The zero value is ready to use. It is not safe for concurrent use.
type Histogram struct {
	counts  *hdrhistogram.Histogram // nil while it is empty
	longest time.Duration           // exact, unlike the maximum of counts
}

func (h *Histogram) init() {
	if h.counts == nil {
		h.counts = hdrhistogram.New(1, int64(largest), digits)
	}
}

// Add counts a duration.
func (h *Histogram) Add(d time.Duration) {
	h.init()
	_ = h.counts.RecordValue(int64(min(max(d, 0), largest))) // it fails only outside this range
	h.longest = max(h.longest, d)
}

// Merge adds the counts of other to h.
func (h *Histogram) Merge(other *Histogram) {
	if other.counts != nil {
		h.init()
		h.counts.Merge(other.counts)
		h.longest = max(h.longest, other.longest)
	}
}

// Max returns the longest duration, exactly.
func (h *Histogram) Max() time.Duration { return h.longest }

// Quantile returns the duration that the fraction q of all durations did not exceed: q is 0.99 for p99. It returns 0
// if h is empty.
func (h *Histogram) Quantile(q float64) time.Duration {
	if h.counts == nil {
		return 0
	}
	// Round the rank up. The library rounds to the nearest, which would hide the slowest of 60 durations from p99.
	n := float64(h.counts.TotalCount())
	rank := math.Floor(q*n + 0.999999)
	return min(time.Duration(h.counts.ValueAtPercentile(100*rank/n)), h.longest)
}
