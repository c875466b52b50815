package run

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"paxos/internal/base/quantile"
	"paxos/test/bench/load"
	"paxos/test/bench/peers/etcd"
	"paxos/test/bench/peers/members"
	"paxos/test/bench/report"
	"paxos/test/bench/system"
)

// These operations overload a cluster with slow links, or with greedy users: clients that repeat an expensive call as
// fast as they can. They need simulated machines.
const (
	listersOp load.Op = "listers"  // users read pages of a large store
	bulkOp    load.Op = "bulk"     // users put large values over links of bulkBits
	catchUp   load.Op = "catch-up" // a restarted machine catches up over a link of catchUpBits
)

const (
	bulkBits, catchUpBits = 100e6, 10e6 // bits per second

	// Greedy users run greedyTimeFactor times as long as other loads, because a single call may take seconds.
	greedyTimeFactor = 2
	smallPutPause    = 50 * time.Millisecond // between two small puts, and after an error
	smallPutTimeout  = time.Minute
)

// overloadRun is one measurement of these operations.
type overloadRun struct {
	*bench
	sys       system.System
	connector system.Connector
	follower  int // the number of a machine that did not lead at the start
	result    *report.Result
}

func (b *bench) measureOverload(ctx context.Context, sys system.System, r *report.Result) error {
	leader, err := sys.(system.Networked).LeaderMachine(ctx)
	if err != nil {
		return err
	}
	o := &overloadRun{bench: b, sys: sys, follower: (leader + 1) % members.Size, result: r}
	if o.connector, err = sys.Connect(r.Protocol); err != nil {
		return err
	}
	defer func() { _ = o.connector.Close() }()
	b.setStatus("%s: measuring", r.Cell)
	switch load.Op(r.Op) {
	case listersOp:
		return o.list(ctx)
	case bulkOp:
		return o.putBulk(ctx)
	}
	return o.catchUp(ctx, leader)
}

func (o *overloadRun) list(ctx context.Context) error {
	user, err := o.connector.User(o.follower)
	if err != nil {
		return err
	}
	workload := etcd.NewLarge(user, o.result.Keys, o.result.Size)
	if err := workload.Fill(ctx); err != nil {
		return err
	}
	if _, err := awaitQuiet(ctx, o.sys.Processes()); err != nil {
		return err
	}
	return o.measureBesideGreedyUsers(ctx,
		func(ctx context.Context, _ system.User, _ int) error { return workload.ReadPage(ctx) })
}

func (o *overloadRun) putBulk(ctx context.Context) error {
	if err := o.sys.(system.Networked).LimitSending(bulkBits); err != nil {
		return err
	}
	values := load.NewValues(o.result.Size)
	return o.measureBesideGreedyUsers(ctx, func(ctx context.Context, user system.User, n int) error {
		return user.Put(ctx, fmt.Sprint("bulk/", n), values.Append(nil, n, 0))
	})
}

// measureBesideGreedyUsers times small puts at the follower, while the greedy users repeat call there over another,
// shared connection. The result has the rate of those calls, and the latencies of the small puts.
func (o *overloadRun) measureBesideGreedyUsers(ctx context.Context,
	call func(context.Context, system.User, int) error) error {
	var done, failed atomic.Int64
	var running sync.WaitGroup
	defer running.Wait()
	ctx, stop := context.WithCancel(ctx)
	defer stop()
	r := o.result
	for n := range r.Users {
		user, err := o.connector.User(o.follower)
		if err != nil {
			return err
		}
		running.Go(func() {
			for ctx.Err() == nil {
				if call(ctx, user, n) == nil {
					done.Add(1)
				} else if load.Wait(ctx, smallPutPause) == nil {
					failed.Add(1)
				}
			}
		})
	}
	awaitProfiles := o.startProfiles(ctx, o.sys, r.Cell, o.warmup)
	if err := load.Wait(ctx, o.warmup); err != nil {
		return err
	}
	done.Store(0)
	failed.Store(0)
	begun := time.Now()
	took, err := o.timeSmallPuts(ctx, greedyTimeFactor*o.interval*time.Duration(o.intervals))
	if err != nil {
		return err
	}
	r.Ops, r.Errors = done.Load(), map[string]int64{"greedy calls": failed.Load()}
	r.Rate = float64(r.Ops) / time.Since(begun).Seconds()
	r.P50, r.P99, r.P999 = ms(took.Quantile(0.5)), ms(took.Quantile(0.99)), ms(took.Quantile(0.999))
	r.Longest, r.Extra = ms(took.Max()), map[report.Figure]float64{report.SmallP99: r.P99}
	if r.Ops == 0 {
		return errors.New("no call of the greedy users succeeded")
	}
	return awaitProfiles()
}

// timeSmallPuts sends small puts for the duration counted, and returns their latencies. A put that fails is retried,
// and its latency includes the retries.
func (o *overloadRun) timeSmallPuts(ctx context.Context, counted time.Duration) (*quantile.Histogram, error) {
	user, err := o.connector.User(o.follower + members.Size)
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(ctx, counted+smallPutTimeout)
	defer cancel()
	took, begun := new(quantile.Histogram), time.Now()
	for end := begun.Add(counted); begun.Before(end); {
		if err = user.Put(ctx, "small", []byte("x")); err == nil {
			took.Add(time.Since(begun))
		}
		if ended := load.Wait(ctx, smallPutPause); ended != nil {
			return nil, fmt.Errorf("a small put: %w", errors.Join(err, ended))
		}
		if err == nil {
			begun = time.Now()
		}
	}
	return took, nil
}

// catchUp measures the time from the follower's start until it has the last key that was written while it was down.
func (o *overloadRun) catchUp(ctx context.Context, leader int) error {
	r, network := o.result, o.sys.(system.Networked)
	user, err := o.connector.User(leader)
	if err = errors.Join(err, network.KillMachine(o.follower)); err != nil {
		return err
	}
	values, key := load.NewValues(r.Size), ""
	for n := range r.Keys {
		key = fmt.Sprint("missed/", n)
		if err := user.Put(ctx, key, values.Append(nil, n, 0)); err != nil {
			return err
		}
	}
	err = errors.Join(network.LimitSending(catchUpBits), network.LimitReceiving(o.follower, catchUpBits))
	if err != nil {
		return err
	}
	begun := time.Now()
	if err := o.sys.(system.Restarter).StartMachine(ctx, o.follower, key); err != nil {
		return err
	}
	r.Extra = map[report.Figure]float64{report.CatchUp: time.Since(begun).Seconds()}
	return nil
}
