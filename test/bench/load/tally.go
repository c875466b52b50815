package load

import (
	"sync"
	"time"

	"paxos/internal/base/quantile"
)

// tally counts the operations of all workers during the counted time: the intervals that follow the warm-up, from begin
// on. It is shared, because a tally per worker would drop out of the CPU cache between two uses.
type tally struct {
	begin    time.Time
	interval time.Duration

	mu  sync.Mutex
	sum Outcome
	ops []int64 // acknowledged operations in each interval
}

func newTally(s Spec, begin time.Time) *tally {
	return &tally{begin: begin, interval: s.Interval, ops: make([]int64, maxIntervals(s)),
		sum: Outcome{Latency: &quantile.Histogram{}, FailedLatency: &quantile.Histogram{}, Errors: map[string]int64{},
			Groups: make([]Group, s.Groups)}}
}

// maxIntervals returns the maximum number of counted intervals.
func maxIntervals(s Spec) int {
	if s.Ops > 0 {
		return 2 * s.Intervals
	}
	return s.Intervals
}

// finishIfEnough ends the counted time after n intervals, and reports true, if they have the s.Ops operations that the
// load requires or if n is the maximum.
func (t *tally) finishIfEnough(n int, s Spec) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	done := int64(0)
	for _, n := range t.ops[:n] {
		done += n
	}
	if n < maxIntervals(s) && done < s.Ops {
		return false
	}
	t.ops = t.ops[:n]
	return true
}

// add records an operation. Rates count the operations that ended in each interval, and latencies count the operations
// that began in the counted time. Errors also include operations that were in progress when the counted time began;
// otherwise an operation that hangs throughout would never be counted.
func (t *tally) add(user int, begun, ended time.Time, n int64, err error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	_, beganCounted := t.intervalOf(begun)
	spansStart := begun.Before(t.begin) && ended.After(t.begin)
	i, endedCounted := t.intervalOf(ended)
	if err != nil && (beganCounted || spansStart) {
		t.sum.Errors[errorKind(err)]++
		t.sum.FailedLatency.Add(ended.Sub(begun))
	} else if beganCounted {
		t.sum.Latency.Add(ended.Sub(begun))
	}
	if endedCounted && err == nil {
		t.ops[i] += n
	}
	if len(t.sum.Groups) == 0 || err != nil {
		return
	}
	group := &t.sum.Groups[user%len(t.sum.Groups)]
	if beganCounted {
		group.Latency.Add(ended.Sub(begun))
	}
	if endedCounted {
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
