package run

import (
	"context"
	"fmt"

	"paxos/bench/counter"
	"paxos/bench/load"
	"paxos/bench/report"
	"paxos/bench/system"
)

// count is increments by callers inside the servers. Its "protocol" says where they are: at the leader, or anywhere.
const count load.Op = "count"

func counterPlans() []plan {
	const (
		anywhere = "dragonboat/counter anywhere"
		atLeader = "raft/counter leader, dragonboat/counter leader"
		size     = len("home")
	)
	return []plan{
		{name: "counter-512", what: "a counter of your own: 512 callers inside the three processes", op: count,
			users: 512, size: size, ours: "paxos/counter anywhere", peers: atLeader + ", " + anywhere, atLeast: 1.5,
			stretch: 3},
		{name: "counter-1-leader", what: "a counter of your own: 1 caller at the leader", op: count, users: 1,
			size: size, ours: "paxos/counter leader", peers: atLeader, figure: report.P50, atLeast: 1},
		{name: "counter-1-follower", what: "a counter of your own: 1 caller at a follower", op: count, users: 1,
			size: size, ours: "paxos/counter anywhere", peers: anywhere, figure: report.P50, atLeast: 1},
	}
}

// count measures a counter.Cluster, and demands that it has counted every acknowledged increment once.
func (b *bench) count(ctx context.Context, sys system.System, r *report.Result) error {
	c, atLeader := sys.(*counter.Cluster), r.Protocol == "leader"
	warmup, err := c.Call(ctx, r.Users, atLeader, b.warmup)
	if err != nil {
		return err
	}
	scale := &scale{ctx: ctx, sys: sys, pids: sys.Processes()}
	if err := scale.begin(); err != nil {
		return err
	}
	failed := warmup.Failed
	var p50s, p99s []float64
	for range b.intervals {
		l, err := c.Call(ctx, r.Users, atLeader, b.interval)
		if err != nil {
			return err
		}
		r.Ops, failed, p50s, p99s = r.Ops+l.Applied, failed+l.Failed, append(p50s, ms(l.P50)), append(p99s, ms(l.P99))
		r.Intervals = append(r.Intervals, float64(l.Applied)/b.interval.Seconds())
	}
	if err := scale.end(); err != nil {
		return err
	}
	r.Rate, r.P50, r.P99 = report.Median(r.Intervals), report.Median(p50s), report.Median(p99s)
	r.CPU = (scale.after.CPU - scale.before.CPU) / float64(max(r.Ops, 1)) * 1000
	r.Memory, r.Peak, r.Checked = scale.after.Memory, scale.after.Peak, 1
	counted, err := c.Count(ctx)
	if applied := warmup.Applied + r.Ops; err == nil && (counted != applied || failed > 0) {
		err = fmt.Errorf("the count is %d after %d increments and %d errors", counted, applied, failed)
	}
	return err
}
