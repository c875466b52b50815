package run

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"strings"
	"time"

	"paxos/test/bench/load"
	"paxos/test/bench/peers/etcd"
	"paxos/test/bench/peers/members"
	"paxos/test/bench/report"
	"paxos/test/bench/system"
)

// These operations put new keys at a fixed rate (Cell.Pace), to find the slowest requests. A cell is one system under
// one load.
const (
	steady      load.Op = "steady"      // until Cell.Keys keys are written
	maintenance load.Op = "maintenance" // while a store of Cell.Keys keys is backed up, mostly deleted and compacted
)

const (
	maintainedBytes = 10_000 // of a value in the store that is maintained
	// maintenanceTime is the same for all systems, because extra puts without maintenance would lower the quantiles.
	maintenanceTime = time.Minute
)

// steadyRows returns the rows of the result table for these operations.
func steadyRows() []rowSpec {
	return []rowSpec{
		{name: "steady-large", description: "p99 of 600 puts of 10 KB a second", op: steady, users: members.Size,
			pace: 600, size: 10_000, keys: 600 * 30, figure: report.P99, bound: 0.7, stretch: 0.35},
		{name: "steady-small", description: "p99.9 of 150 puts of 1 KB a second", op: steady, users: members.Size,
			pace: 150, size: 1024, keys: 150 * 300, figure: report.P999, bound: 1.25, stretch: 1},
		{name: "steady-maintenance", description: "p99.9 of puts beside a backup and a compaction of 1 GB",
			op:    maintenance,
			users: members.Size, pace: 600, size: 1024, keys: 100_000, figure: report.P999, bound: 1},
	}
}

func (b *bench) measureSteady(ctx context.Context, sys system.System, r *report.Result) error {
	connector, err := sys.Connect(r.Protocol)
	if err != nil {
		return err
	}
	defer func() { _ = connector.Close() }()
	during := func(ctx context.Context) error {
		return load.Wait(ctx, time.Duration(r.Keys)*time.Second/time.Duration(r.Pace))
	}
	if load.Op(r.Op) == maintenance {
		b.setStatus("%s: fill", r.Cell)
		maintenanceConnector, err := sys.Connect(r.Protocol) // so that no put waits behind the backup on one connection
		if err != nil {
			return err
		}
		defer func() { _ = maintenanceConnector.Close() }()
		if during, err = b.prepareMaintenance(ctx, sys, maintenanceConnector, r.Cell); err != nil {
			return err
		}
	}
	b.setStatus("%s: measuring", r.Cell)
	puts := &load.Steady{Connector: connector, Rate: r.Pace, Size: r.Size, IsTolerated: toleratedErrors(r.Cell)}
	awaitProfiles := b.startProfiles(ctx, sys, r.Cell, b.warmup)
	err = puts.Run(ctx, func(ctx context.Context) error { return errors.Join(load.Wait(ctx, b.warmup), during(ctx)) })
	if err = errors.Join(err, awaitProfiles()); err != nil {
		return err
	}
	took := puts.Latencies(b.warmup)
	if len(took) == 0 {
		return errors.New("no put was sent after the warm-up")
	}
	at := func(quantile float64) time.Duration { return took[int(quantile*float64(len(took)-1))] }
	r.Ops, r.Rate = int64(len(took)), float64(r.Pace)
	if n := puts.ToleratedErrors(); n > 0 {
		r.Errors = map[string]int64{"puts given up or refused": int64(n)}
	}
	r.P50, r.P99, r.P999, r.Longest = ms(at(0.5)), ms(at(0.99)), ms(at(0.999)), ms(at(1))
	b.logf("%s: the slowest puts took %s", r.Cell, puts.Pauses(at(0.998)))
	r.Checked, err = puts.Check(ctx, b.sample)
	return err
}

// toleratedErrors returns a predicate for the errors that do not fail a cell, or nil if there are none. Only a system
// that ours is compared with may stall; a stall of our system is a failure.
func toleratedErrors(c report.Cell) func(error) bool {
	if strings.HasPrefix(c.System, "paxos") {
		return nil
	}
	return etcd.IsStalled
}

// prepareMaintenance fills a store, and returns the function that maintains it.
func (b *bench) prepareMaintenance(ctx context.Context, sys system.System, connector system.Connector,
	c report.Cell) (func(context.Context) error, error) {
	user, err := connector.User(0)
	if err != nil {
		return nil, err
	}
	workload := etcd.NewLarge(user, c.Keys, maintainedBytes)
	workload.ShouldRetry = toleratedErrors(c)
	if err := workload.Fill(ctx); err != nil {
		return nil, err
	}
	usage, err := awaitQuiet(ctx, sys.Processes())
	b.logf("the fill took %.1f s of CPU, and its slowest write %.0f ms", usage.CPU, ms(workload.Slowest))
	return func(ctx context.Context) error {
		begun, before := time.Now(), b.packBytes()
		if err := workload.BackUp(ctx); err != nil {
			return err
		}
		b.logf("the backup took %.1f s", time.Since(begun).Seconds())
		if err := workload.DeleteMostKeys(ctx); err != nil {
			return err
		}
		err := load.Wait(ctx, max(maintenanceTime-time.Since(begun), maintenanceTime/4))
		if after := b.packBytes(); err == nil && after > before/4*3 {
			return fmt.Errorf("the packs were not collected: %d of %d bytes remain", after, before)
		}
		return err
	}, err
}

// packBytes returns the total size of the running system's packs. etcd has none.
func (b *bench) packBytes() (sum int64) {
	_ = filepath.Walk(b.dir, func(path string, info fs.FileInfo, err error) error {
		if err == nil && filepath.Ext(path) == ".pack" { // a file may have been removed meanwhile
			sum += info.Size()
		}
		return nil
	})
	return sum
}
