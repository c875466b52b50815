package run

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"time"

	"paxos/test/bench/load"
	"paxos/test/bench/peers/members"
	"paxos/test/bench/report"
	"paxos/test/bench/system"
)

// settings apply to all cells of a run. A cell is one system under one load, such as etcd with 510 users that put.
type settings struct {
	dir    string
	warmup time.Duration
	// The measured time follows the warm-up, and consists of this many intervals of this length.
	interval  time.Duration
	intervals int
	// keys is the number of keys per user, and sample the number of keys that are read back after a load.
	keys        int
	sample      int
	sizeDivisor int // divides the keys, watchers and leases of a large store
	// preemptServers lets a user that has received a response preempt the servers, whose processors it shares.
	preemptServers bool
	profile        string
}

const (
	// maxErrorRatio is the fraction of operations that may fail.
	maxErrorRatio = 0.001
	// minRateRatio is the fraction of a requested rate that a system must reach.
	minRateRatio = 0.9
	// readLoadKeys is how many keys, over all users, a read-only load writes first at most.
	readLoadKeys = 16 << 10
)

// measure runs a cell once, on a new cluster. The cell's failures are in the result; an error means that the bench
// itself cannot go on.
func (b *bench) measure(ctx context.Context, c report.Cell) (report.Result, error) {
	r := report.Result{Cell: c}
	r.Keys /= b.sizeDivisor
	dir, err := os.MkdirTemp(b.dir, strings.ReplaceAll(c.System, "/", "-")+"-")
	if err != nil {
		return r, err
	}
	defer func() { _ = os.RemoveAll(dir) }()
	sys, err := b.factory.systemForCell(ctx, c)
	if err == nil && (c.Pace > 0 || load.Op(c.Op) == largeStoreOp) {
		err = b.awaitIdleDisk(ctx)
	}
	if err != nil {
		return r, err
	}
	b.setStatus("%s: starting", c)
	err = sys.Start(ctx, dir)
	if err == nil {
		run := (*bench).runLoad
		if special, ok := specialOps[load.Op(c.Op)]; ok {
			run = special
		} else if c.HasMachines() {
			run = (*bench).runLoadOnMachines
		}
		err = run(b, ctx, sys, &r)
	}
	if stopErr := sys.Stop(); stopErr != nil {
		b.logf("%s: stopping: %v", c.System, stopErr)
	}
	if ctx.Err() != nil {
		return r, context.Cause(ctx)
	}
	if err != nil {
		r.Failure = err.Error()
		b.logf("%s FAILED: %v", c, err)
		return r, nil
	}
	if len(r.Extra) > 0 {
		b.logf("%s: %v", c, r.Extra)
	}
	withoutRate := []load.Op{largeStoreOp, listAndRenew, watchedReplace, sweepOp, catchUp, archivedBase}
	if slices.Contains(withoutRate, load.Op(c.Op)) {
		return r, nil
	}
	if r.Idle > 0 {
		b.logf("%s: %.2f %% of a core", c, r.Idle)
		return r, nil
	}
	if c.Pace > 0 {
		b.logf("%s: p50 %.2f ms, p99 %.1f ms, p99.9 %.1f ms, at most %.1f ms", c, r.P50, r.P99, r.P999, r.Longest)
		return r, nil
	}
	if r.Outage > 0 {
		b.logf("%s: %.0f ms without a write", c, r.Outage)
		return r, nil
	}
	b.logf("%s: %.0f ops/s, p50 %.2f ms, p99 %.1f ms, %.4f CPU s per 1,000 (bench %.4f), %d errors, %d keys read back",
		c, r.Rate, r.P50, r.P99, r.CPU, r.BenchCPU, countErrors(r), r.Checked)
	return r, nil
}

func countErrors(r report.Result) (n int64) {
	for _, m := range r.Errors {
		n += m
	}
	return n
}

// spec returns the load of a cell.
func (s settings) spec(c report.Cell) load.Spec {
	spec := load.Spec{Op: load.Op(c.Op), Users: c.Users, Size: c.Size, Keys: s.keys, Warmup: s.warmup,
		Interval: s.interval, Intervals: s.intervals, Sample: s.sample, PreemptServers: s.preemptServers}
	if c.HasMachines() {
		spec.Groups = members.Size
		if c.Delay > 0 {
			spec.Keys = min(s.keys, delayedKeys)
		} else if spec.Op != endurance {
			spec.Keys = min(s.keys, fullLoadKeys)
		}
	}
	switch spec.Op {
	case load.Get:
		spec.Keys = min(spec.Keys, max(readLoadKeys/c.Users, 1))
	case archivedPut:
		spec.Op = load.Put
	case pacedPut:
		spec.Op, spec.Rate = load.Put, pacedRate
	}
	return spec
}

// runLoad runs the load against a running system.
func (b *bench) runLoad(ctx context.Context, sys system.System, r *report.Result) error {
	connector, err := sys.Connect(r.Protocol)
	if err != nil {
		return err
	}
	defer func() { _ = connector.Close() }()
	spec := b.spec(r.Cell)
	users, err := load.NewUserPool(spec, connector)
	if err != nil {
		return err
	}
	if spec.Op == load.Get {
		b.setStatus("%s: writing what will be read", r.Cell)
		if err := users.Fill(ctx); err != nil {
			return fmt.Errorf("writing what is to be read: %w", err)
		}
	}
	meter := &usageMeter{pids: sys.Processes()}
	b.setStatus("%s: measuring", r.Cell)
	awaitProfiles := b.startProfiles(ctx, sys, r.Cell, b.warmup)
	o, err := users.Run(ctx, load.Hooks{Begin: meter.begin, End: meter.end})
	if err = cmp.Or(err, awaitProfiles()); err != nil {
		return err
	}
	fillResult(r, o, meter)
	b.setStatus("%s: reading back", r.Cell)
	if r.Checked, err = users.Check(ctx); err != nil {
		return err
	}
	if o.FailedFraction() > maxErrorRatio {
		return fmt.Errorf("%.2f %% of all operations went wrong, more than %.1f %%: %v", 100*o.FailedFraction(),
			100*maxErrorRatio, o.Errors)
	}
	if o.Rate() < minRateRatio*spec.Rate {
		return fmt.Errorf("%.0f operations a second succeeded, not %.0f", o.Rate(), spec.Rate)
	}
	if o.Ops == 0 {
		return errors.New("no operation succeeded")
	}
	for i := range o.Groups {
		if o.Groups[i].Latency.Max() == 0 {
			return fmt.Errorf("no operation succeeded on %s", members.Machines[i])
		}
	}
	return nil
}

func ms(d time.Duration) float64 { return float64(d) / float64(time.Millisecond) }

// fillResult copies a load's outcome and the measured resource use into r.
func fillResult(r *report.Result, o load.Outcome, s *usageMeter) {
	r.Rate, r.Intervals, r.Ops, r.Errors = o.Rate(), o.Rates, o.Ops, o.Errors
	r.P50, r.P99, r.P999, r.Longest = ms(o.Latency.Quantile(0.5)), ms(o.Latency.Quantile(0.99)), ms(o.Latency.Quantile(0.999)), ms(o.Latency.Max())
	r.Memory, r.Peak, r.PSS = s.after.Memory, s.after.Peak, s.after.PSS
	fillMachines(r, o.Groups, o.Seconds)
	if o.Ops == 0 {
		return
	}
	ops := float64(o.Ops)
	r.CPU = (s.after.CPU - s.before.CPU) / ops * 1000
	r.BenchCPU = (s.benchAfter.CPU - s.benchBefore.CPU) / ops * 1000
	r.Written = float64(s.after.Written-s.before.Written) / ops
}

// usageMeter measures the resources of the servers and of the benchmark's own process, at the start and the end of the
// measured time.
type usageMeter struct {
	pids []int

	before, after           system.Usage
	benchBefore, benchAfter system.Usage
}

func (s *usageMeter) begin() error {
	err := system.ResetPeak(s.pids)
	if err == nil {
		s.benchBefore, err = system.MeasureUsage([]int{os.Getpid()})
	}
	if err == nil {
		s.before, err = system.MeasureUsage(s.pids)
	}
	return err
}

func (s *usageMeter) end() (err error) {
	if s.after, err = system.MeasureUsage(s.pids); err != nil {
		return fmt.Errorf("a server is gone: %w", err)
	}
	s.benchAfter, err = system.MeasureUsage([]int{os.Getpid()})
	return err
}
