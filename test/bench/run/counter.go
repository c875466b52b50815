package run

import (
	"context"
	"fmt"
	"time"

	"paxos/test/bench/counter"
	"paxos/test/bench/load"
	"paxos/test/bench/report"
	"paxos/test/bench/system"
)

// countOp increments a replicated counter from callers inside the servers, and readCountOp reads it linearizably. The
// Protocol of the measurement then says where the callers run: "leader" or "anywhere".
const (
	countOp     load.Op = "count"
	readCountOp load.Op = "read-count"
)

// measureCounter measures a counter.Cluster, and checks that it has counted every acknowledged increment once.
func (b *bench) measureCounter(ctx context.Context, sys system.System, r *report.Result) error {
	c, callers := sys.(*counter.Cluster), callersOf(r)
	applied, err := b.measureCallers(sys, r, func(d time.Duration) (counter.Load, error) {
		return c.Increment(ctx, callers, d)
	})
	if err != nil {
		return err
	}
	counted, err := c.Count(ctx)
	if err == nil && counted != applied {
		err = fmt.Errorf("the count is %d after %d increments", counted, applied)
	}
	return err
}

// measureCounterReads measures the reads of a counter.Cluster. Each must return the number of earlier increments.
func (b *bench) measureCounterReads(ctx context.Context, sys system.System, r *report.Result) error {
	c, callers := sys.(*counter.Cluster), callersOf(r)
	increments, err := c.Increment(ctx, callers, 100*time.Millisecond)
	if err != nil {
		return err
	}
	_, err = b.measureCallers(sys, r, func(d time.Duration) (counter.Load, error) {
		return c.Read(ctx, callers, d, increments.Succeeded)
	})
	return err
}

func callersOf(r *report.Result) counter.Callers {
	return counter.Callers{Count: r.Users, AtLeader: r.Protocol == "leader"}
}

// measureCallers calls run for the warm-up and for each interval, and fills r. It returns how many calls have
// succeeded, with those of the warm-up, or an error if any call has failed.
func (b *bench) measureCallers(sys system.System, r *report.Result,
	run func(time.Duration) (counter.Load, error)) (succeeded int64, err error) {
	warmup, err := run(b.warmup)
	if err != nil {
		return 0, err
	}
	meter := &usageMeter{pids: sys.Processes()}
	if err := meter.begin(); err != nil {
		return 0, err
	}
	failed := warmup.Failed
	var p50s, p99s []float64
	for range b.intervals {
		begun := time.Now() // the last calls end after the interval
		l, err := run(b.interval)
		if err != nil {
			return 0, err
		}
		r.Ops, failed, p50s, p99s = r.Ops+l.Succeeded, failed+l.Failed, append(p50s, ms(l.P50)), append(p99s, ms(l.P99))
		r.Intervals = append(r.Intervals, float64(l.Succeeded)/time.Since(begun).Seconds())
	}
	if err := meter.end(); err != nil {
		return 0, err
	}
	r.Rate, r.P50, r.P99 = report.Median(r.Intervals), report.Median(p50s), report.Median(p99s)
	r.CPU = (meter.after.CPU - meter.before.CPU) / float64(max(r.Ops, 1)) * 1000
	r.Memory, r.Peak, r.Checked = meter.after.Memory, meter.after.Peak, 1
	if succeeded = warmup.Succeeded + r.Ops; failed > 0 {
		err = fmt.Errorf("%d calls have failed, and %d have succeeded", failed, succeeded)
	}
	return succeeded, err
}
