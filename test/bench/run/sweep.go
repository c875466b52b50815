package run

import (
	"context"
	"fmt"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"

	"paxos/test/bench/peers/members"
	"paxos/test/bench/report"
	"paxos/test/bench/sweep"
	"paxos/test/bench/system"
)

// sweepOp measures the servers' CPU for each call of package sweep, with one caller at each machine.
const sweepOp = report.Sweep

// sweepPlans returns a row for each call of each API, on a small store and on one ten times as large.
func sweepPlans() (plans []rowSpec) {
	for _, api := range []struct{ name, protocol, peer string }{
		{"etcd", sweep.Etcd, etcdMachines},
		{"client", sweep.Client, etcdMachines},
		{"consul", sweep.Consul, "consul" + report.OnMachines + " " + sweep.Consul},
	} {
		for _, call := range sweep.Calls(api.protocol) {
			for _, keys := range []int{2000, 20_000} {
				plans = append(plans, rowSpec{
					name:        fmt.Sprintf("sweep-%s-%s-%d", api.name, call, keys),
					description: api.name + " " + call,
					ours:        "paxos" + report.OnMachines + " " + api.protocol,
					peers:       api.peer,
					op:          sweepOp,
					users:       members.Size,
					keys:        keys,
					figure:      report.CallCPU(call),
					bound:       1.25,
					stretch:     0.5,
				})
			}
		}
	}
	return plans
}

// measureSweep fills a store, and then measures the servers' CPU time for each call, in microseconds, after a short
// warm-up.
func (b *bench) measureSweep(ctx context.Context, sys system.System, r *report.Result) error {
	store, err := sweep.Open(ctx, r.Protocol, sys.(interface{ Machines() *members.Network }).Machines(), r.Keys)
	if err != nil {
		return fmt.Errorf("fill the store: %w", err)
	}
	defer store.Close()
	r.Extra = map[report.Figure]float64{}
	var sent atomic.Int64
	// repeat sends a call for this long, and at least once at each machine.
	repeat := func(call string, length time.Duration) error {
		var group errgroup.Group
		end := time.Now().Add(length)
		for machine := range members.Size {
			group.Go(func() (err error) {
				for more := true; more; more = err == nil && time.Now().Before(end) {
					err = store.Do(ctx, call, machine, int(sent.Add(1)))
				}
				return err
			})
		}
		return group.Wait()
	}
	for _, call := range sweep.Calls(r.Protocol) {
		b.setStatus("%s: %s", r.Cell, call)
		meter := &usageMeter{pids: sys.Processes()}
		err := repeat(call, b.interval/30)
		before := sent.Load()
		if err == nil {
			err = meter.during(func() error { return repeat(call, b.interval/8) })
		}
		if err != nil {
			return fmt.Errorf("%s: %w", call, err)
		}
		r.Extra[report.CallCPU(call)] = 1e6 * (meter.after.CPU - meter.before.CPU) / float64(sent.Load()-before)
	}
	return nil
}

func (s *usageMeter) during(run func() error) error {
	if err := s.begin(); err != nil {
		return err
	}
	if err := run(); err != nil {
		return err
	}
	return s.end()
}
