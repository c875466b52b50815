package run

import (
	"cmp"
	"context"
	"fmt"
	"path/filepath"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"

	"paxos/test/bench/peers/members"
	"paxos/test/bench/report"
	"paxos/test/bench/sweep"
	"paxos/test/bench/system"
)

// sweepOp measures the CPU for each call of package sweep, with one caller at each machine. For an API it is the
// servers' CPU, and for a command-line tool that of the tool.
const sweepOp = report.Sweep

// sweepPlans returns a row for each call of each API, on a small store and on one ten times as large.
func sweepPlans() (plans []rowSpec) {
	for _, api := range []struct{ name, protocol, peer string }{
		{"etcd", sweep.Etcd, etcdMachines},
		{"client", sweep.Client, etcdMachines},
		{"consul", sweep.Consul, "consul" + report.OnMachines + " " + sweep.Consul},
		{"paxosctl", sweep.Paxosctl, "etcd" + report.OnMachines + " " + sweep.Etcdctl},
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

// openSweep fills a store. If the cell's protocol is a tool, it builds that tool first.
func (b *bench) openSweep(ctx context.Context, sys system.System, c report.Cell) (sweep.Store, error) {
	network := sys.(interface{ Machines() *members.Network }).Machines()
	var program string
	var err error
	switch c.Protocol {
	case sweep.Paxosctl:
		program, err = b.factory.build(ctx, "paxosctl")
	case sweep.Etcdctl:
		program, err = b.factory.buildIn(ctx, filepath.Join(b.factory.root, "test", "bench"), sweep.EtcdctlPackage)
	default:
		return sweep.Open(ctx, c.Protocol, network, c.Keys)
	}
	if err != nil {
		return nil, err
	}
	return sweep.OpenTool(ctx, c.Protocol, program, network, c.Keys)
}

// sweepCPU returns the seconds of CPU that the store's tool has taken so far, or else those of the servers.
func sweepCPU(sys system.System, store sweep.Store) (float64, error) {
	if tool, ok := store.(*sweep.Tool); ok {
		return tool.CPU().Seconds(), nil
	}
	usage, err := system.MeasureUsage(sys.Processes())
	return usage.CPU, err
}

// measureSweep fills a store, and then measures the CPU time for each call, in microseconds, after a short warm-up.
func (b *bench) measureSweep(ctx context.Context, sys system.System, r *report.Result) error {
	store, err := b.openSweep(ctx, sys, r.Cell)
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
		if err := repeat(call, b.interval/30); err != nil {
			return fmt.Errorf("%s: %w", call, err)
		}
		sentBefore := sent.Load()
		before, errBefore := sweepCPU(sys, store)
		err := repeat(call, b.interval/8)
		after, errAfter := sweepCPU(sys, store)
		if err := cmp.Or(errBefore, err, errAfter); err != nil {
			return fmt.Errorf("%s: %w", call, err)
		}
		r.Extra[report.CallCPU(call)] = 1e6 * (after - before) / float64(sent.Load()-sentBefore)
		if b.profile != "" { // the measurement is too short for a profile
			cell := r.Cell
			cell.Op = call
			awaitProfiles := b.startProfiles(ctx, sys, cell, 0)
			if err := cmp.Or(repeat(call, b.interval*time.Duration(b.intervals)), awaitProfiles()); err != nil {
				return fmt.Errorf("%s: %w", call, err)
			}
		}
	}
	return nil
}
