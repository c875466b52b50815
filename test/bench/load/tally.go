package load

import (
	"sync"
	"time"

	"paxos/internal/base/quantile"
)

// tally counts for all workers. A tally per worker would have left the processor's cache each time it is needed.
type tally struct {
	begin    time.Time
	interval time.Duration

	mu  sync.Mutex
	sum Outcome
	ops []int64 // of each interval
}

func newTally(s Spec, begin time.Time) *tally {
	return &tally{begin: begin, interval: s.Interval, ops: make([]int64, most(s)),
		sum: Outcome{Latency: &quantile.Histogram{}, Refused: &quantile.Histogram{}, Errors: map[string]int64{},
			Groups: make([]Group, s.Groups)}}
}

// most is how many intervals there may be.
func most(s Spec) int {
	if s.Ops > 0 {
		return 2 * s.Intervals
	}
	return s.Intervals
}

// enough reports whether n intervals suffice, and if so ends the counted time after them.
func (t *tally) enough(n int, s Spec) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	done := int64(0)
	for _, n := range t.ops[:n] {
		done += n
	}
	if n < most(s) && done < s.Ops {
		return false
	}
	t.ops = t.ops[:n]
	return true
}

// add records an operation. Rates count the operations that ended in each interval, and latencies those that began in
// the counted time. Errors also include operations that were open at its start, or one that hangs through all of it
// would never be counted.
func (t *tally) add(user int, begun, ended time.Time, n int64, err error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	_, counts := t.intervalOf(begun)
	open := begun.Before(t.begin) && ended.After(t.begin)
	i, ends := t.intervalOf(ended)
	if err != nil && (counts || open) {
		t.sum.Errors[kind(err)]++
		t.sum.Refused.Add(ended.Sub(begun))
	} else if counts {
		t.sum.Latency.Add(ended.Sub(begun))
	}
	if ends && err == nil {
		t.ops[i] += n
	}
	if len(t.sum.Groups) == 0 || err != nil {
		return
	}
	group := &t.sum.Groups[user%len(t.sum.Groups)]
	if counts {
		group.Latency.Add(ended.Sub(begun))
	}
	if ends {
		group.Ops += n
	}
}

// intervalOf returns the counted interval that contains a moment.
func (t *tally) intervalOf(at time.Time) (int, bool) {
	since := at.Sub(t.begin)
	i := int(since / t.interval)
	return i, since >= 0 && i < len(t.ops)
}

func (t *tally) outcome() Outcome {
	t.mu.Lock()
	defer t.mu.Unlock()
	o := t.sum
	o.Seconds = (t.interval * time.Duration(len(t.ops))).Seconds()
	for _, n := range t.ops {
		o.Ops += n
		o.Rates = append(o.Rates, float64(n)/t.interval.Seconds())
	}
	return o
}
