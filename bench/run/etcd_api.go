package run

import (
	"context"
	"crypto/rand"
	"fmt"
	"time"

	"paxos/bench/load"
	"paxos/bench/report"
	"paxos/bench/system"
	"paxos/internal/base/quantile"
)

const (
	// etcdAPI is the variant of ours that etcd's own client drives.
	etcdAPI   = "etcd-api"
	rangeKeys = 10_000
)

const wholeRange load.Op = "range" // one user reads rangeKeys again and again

// etcdPlans drive ours and etcd with the same client.
func etcdPlans() []plan {
	plans := []plan{
		{name: "puts-64", what: "puts, 64 callers", op: load.Put, users: 64, atLeast: 2},
		{name: "puts-512", what: "puts, 512 callers", op: load.Put, users: 512, atLeast: 2},
		{name: "gets-64", what: "linearizable gets, 64 callers", op: load.Get, users: 64, atLeast: 2},
		{name: "gets-512", what: "linearizable gets, 512 callers", op: load.Get, users: 512, atLeast: 2},
		{name: "p50", what: "puts, 1 caller, p50", op: load.Put, users: 1, figure: report.P50, atLeast: 0.9},
		{name: "range", what: "a range of 10,000 keys, p50", op: wholeRange, users: 1, figure: report.P50, atLeast: 1},
		{name: "watchers", what: "memory of all processes with 1,000 watchers", op: watch, users: 1000,
			figure: report.Memory, atLeast: 1},
	}
	for i := range plans {
		p := &plans[i]
		p.name, p.what = etcdAPI+"-"+p.name, "etcd's client on both: "+p.what
		p.ours, p.peers = "paxos/"+etcdAPI+" grpc", grpc
	}
	return plans
}

func (b *bench) wholeRange(ctx context.Context, sys system.System, r *report.Result) error {
	way, err := sys.Way(r.Protocol)
	if err != nil {
		return err
	}
	defer func() { _ = way.Close() }()
	user, err := way.User(0)
	if err != nil {
		return err
	}
	ranger, can := user.(system.Ranger)
	if !can {
		return fmt.Errorf("a range: %w", system.ErrNot)
	}
	if err := fillRange(ctx, user, r.Size); err != nil {
		return err
	}
	scale := &scale{ctx: ctx, sys: sys, pids: sys.Processes()}
	if _, err := readRanges(ctx, ranger, b.warmup); err != nil {
		return err
	}
	if err := scale.begin(); err != nil {
		return err
	}
	o, err := readRanges(ctx, ranger, b.interval*time.Duration(b.intervals))
	if err != nil {
		return err
	}
	if err := scale.end(); err != nil {
		return err
	}
	fill(r, o, scale)
	r.Checked = rangeKeys
	return nil
}

func fillRange(ctx context.Context, user system.User, size int) error {
	const together = 100
	for first := 0; first < rangeKeys; first += together {
		keys, values := make([]string, together), make([][]byte, together)
		for i := range keys {
			keys[i], values[i] = fmt.Sprintf("range/%05d", first+i), make([]byte, size)
			_, _ = rand.Read(values[i]) // never fails (crypto/rand)
		}
		if err := user.PutAll(ctx, keys, values); err != nil {
			return err
		}
	}
	return nil
}

func readRanges(ctx context.Context, ranger system.Ranger, long time.Duration) (load.Outcome, error) {
	o := load.Outcome{Latency: &quantile.Histogram{}}
	for first := time.Now(); o.Ops == 0 || o.Seconds < long.Seconds(); o.Seconds = time.Since(first).Seconds() {
		begun := time.Now()
		if keys, err := ranger.Range(ctx, "range/"); err != nil || keys != rangeKeys {
			return o, fmt.Errorf("a range gave %d keys of %d: %v", keys, rangeKeys, err)
		}
		o.Latency.Add(time.Since(begun))
		o.Ops++
	}
	o.Rates = []float64{float64(o.Ops) / o.Seconds}
	return o, nil
}
