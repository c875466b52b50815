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

// countOp increments a replicated counter from callers inside the servers. The Protocol of the measurement then says
// where the callers run: "leader" or "anywhere".
const countOp load.Op = "count"

// measureCounter measures a counter.Cluster, and checks that it has counted every acknowledged increment once.
func (b *bench) measureCounter(ctx context.Context, sys system.System, r *report.Result) error {
	c, atLeader := sys.(*counter.Cluster), r.Protocol == "leader"
	warmup, err := c.Call(ctx, r.Users, atLeader, b.warmup)
	if err != nil {
		return err
	}
	meter := &usageMeter{pids: sys.Processes()}
	if err := meter.begin(); err != nil {
		return err
	}
	failed := warmup.Failed
	var p50s, p99s []float64
	for range b.intervals {
		begun := time.Now() // the last calls end after the interval
		l, err := c.Call(ctx, r.Users, atLeader, b.interval)
		if err != nil {
			return err
		}
		r.Ops, failed, p50s, p99s = r.Ops+l.Applied, failed+l.Failed, append(p50s, ms(l.P50)), append(p99s, ms(l.P99))
		r.Intervals = append(r.Intervals, float64(l.Applied)/time.Since(begun).Seconds())
	}
	if err := meter.end(); err != nil {
		return err
	}
	r.Rate, r.P50, r.P99 = report.Median(r.Intervals), report.Median(p50s), report.Median(p99s)
	r.CPU = (meter.after.CPU - meter.before.CPU) / float64(max(r.Ops, 1)) * 1000
	r.Memory, r.Peak, r.Checked = meter.after.Memory, meter.after.Peak, 1
	counted, err := c.Count(ctx)
	if applied := warmup.Applied + r.Ops; err == nil && (counted != applied || failed > 0) {
		err = fmt.Errorf("the count is %d after %d increments and %d errors", counted, applied, failed)
	}
	return err
}
