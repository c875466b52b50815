package run

import (
	"context"
	"fmt"
	"time"

	"paxos/test/bench/load"
	"paxos/test/bench/peers/etcd"
	"paxos/test/bench/peers/members"
	"paxos/test/bench/report"
	"paxos/test/bench/system"
)

// largeStoreOp runs the workloads of etcd.Large at the first of three simulated machines, and kills all servers right
// after the last write.
const largeStoreOp load.Op = "large"

const (
	// etcd visits all keys to count them for each page, so the list step stops before it has counted more than
	// maxCounted keys.
	maxPages, maxCounted = 100, 20_000_000
	maxReplaced          = 100_000

	watchers, watchedPuts = 1000, 200
	leases, renewals      = 5000, 5

	stepLimit = 20 * time.Minute

	// Servers are quiet when they have used less than quietCores for quietSeconds.
	quietCores, quietSeconds = 0.25, 6
	quietTimeout             = 3 * time.Minute

	mebibyte = 1 << 20
)

// largeRun is one measurement of largeStoreOp.
type largeRun struct {
	*bench
	sys      system.System
	workload *etcd.Large
	result   *report.Result
}

func (b *bench) measureLarge(ctx context.Context, sys system.System, r *report.Result) error {
	connector, err := sys.Connect(r.Protocol)
	if err != nil {
		return err
	}
	defer func() { _ = connector.Close() }()
	user, err := connector.User(0)
	if err != nil {
		return err
	}
	l := &largeRun{bench: b, sys: sys, workload: etcd.NewLarge(user, r.Keys, r.Size), result: r}
	l.workload.ShouldRetry, r.Extra = toleratedErrors(r.Cell), map[report.Figure]float64{}
	for _, s := range l.steps() {
		b.setStatus("%s: %s", r.Cell, s.name)
		if err := l.runStep(ctx, s); err != nil {
			return fmt.Errorf("%s: %w", s.name, err)
		}
	}
	r.Errors = map[string]int64{"repeated transactions": l.workload.Retries.Load()}
	return nil
}

func (l *largeRun) steps() []step {
	switch load.Op(l.result.Op) {
	case listAndRenew:
		return l.listAndRenewSteps()
	case watchedReplace:
		return l.watchedReplaceSteps()
	}
	return []step{
		{"fill", report.FillCPU, l.fill},
		{"list", report.ListCPU, l.list},
		{"watchers", report.WatchCPU, l.watch},
		{"leases", report.LeaseCPU, l.renewLeases},
		{"replace", report.ReplaceCPU, l.replace},
		{"start", "", l.restart},
		{"check", "", l.check},
	}
}

// step is a part of a largeRun.
type step struct {
	name string
	cpu  report.Figure // the figure that records the servers' CPU for the step, or ""
	run  func(context.Context) error
}

// runStep runs one step, and records the CPU time that the servers spent on it.
func (l *largeRun) runStep(ctx context.Context, s step) error {
	ctx, cancel := context.WithTimeout(ctx, stepLimit)
	defer cancel()
	if s.cpu == "" {
		return s.run(ctx)
	}
	before, err := system.MeasureUsage(l.sys.Processes())
	if err != nil {
		return err
	}
	cell := l.result.Cell
	cell.Op = s.name
	awaitProfiles := l.startProfiles(ctx, l.sys, cell, 0)
	if err := s.run(ctx); err != nil {
		return err
	}
	after, err := system.MeasureUsage(l.sys.Processes())
	if err != nil {
		return err
	}
	l.result.Extra[s.cpu] = after.CPU - before.CPU
	return awaitProfiles()
}

// fill writes all keys, and then waits for the work that the servers have deferred, such as snapshots.
func (l *largeRun) fill(ctx context.Context) error {
	begun := time.Now()
	if err := l.workload.Fill(ctx); err != nil {
		return err
	}
	r := l.result
	r.Ops, r.Rate = int64(r.Keys), float64(r.Keys)/time.Since(begun).Seconds()
	r.Longest = ms(l.workload.Slowest)
	usage, err := awaitQuiet(ctx, l.sys.Processes())
	r.Memory, r.Peak, r.PSS = usage.Memory, usage.Peak, usage.PSS
	r.Extra[report.FillWritten] = float64(usage.Written) / members.Size / mebibyte
	r.Extra[report.Anonymous] = float64(usage.Anonymous) / members.Size / mebibyte
	return err
}

// awaitQuiet waits until the servers are quiet, and returns their resource use.
func awaitQuiet(ctx context.Context, pids []int) (last system.Usage, _ error) {
	ctx, cancel := context.WithTimeoutCause(ctx, quietTimeout,
		fmt.Errorf("the servers are busy after %v", quietTimeout))
	defer cancel()
	for quiet := 0; quiet < quietSeconds; quiet++ {
		if err := load.Wait(ctx, time.Second); err != nil {
			return last, err
		}
		now, err := system.MeasureUsage(pids)
		if err != nil {
			return last, err
		}
		if now.CPU-last.CPU > quietCores {
			quiet = -1
		}
		last = now
	}
	return last, nil
}

func (l *largeRun) list(ctx context.Context) error {
	keys := l.result.Keys
	took, err := l.workload.List(ctx, min(maxPages, keys/etcd.PageKeys, maxCounted/keys))
	if err == nil {
		l.result.Extra[report.PageP50] = report.Median(took)
	}
	return err
}

func (l *largeRun) watch(ctx context.Context) error {
	return l.workload.Watch(ctx, watchers/l.sizeDivisor, watchedPuts)
}

func (l *largeRun) renewLeases(ctx context.Context) error {
	return l.workload.RenewLeases(ctx, leases/l.sizeDivisor, renewals)
}

func (l *largeRun) replace(ctx context.Context) error {
	return l.workload.Replace(ctx, min(l.result.Keys/2, maxReplaced/l.sizeDivisor))
}

// check uses a new connection, because the old one backs off after the kill.
func (l *largeRun) check(ctx context.Context) error {
	connector, err := l.sys.Connect(l.result.Protocol)
	if err != nil {
		return err
	}
	defer func() { _ = connector.Close() }()
	user, err := connector.User(1)
	if err != nil {
		return err
	}
	l.result.Checked = l.sample
	return l.workload.Check(ctx, user, l.sample)
}

// restart measures the time until the first write. That needs only two machines, so it then waits for the third.
func (l *largeRun) restart(ctx context.Context) error {
	begun := time.Now()
	if err := l.sys.(system.Restarter).KillAndRestart(ctx); err != nil {
		return err
	}
	l.result.Extra[report.Start] = time.Since(begun).Seconds()
	_, err := awaitQuiet(ctx, l.sys.Processes())
	return err
}
