//go:build linux

package chaos

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"math"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	// These imports make the tests depend on the whole product, which they build, so that any change of it invalidates
	// a cached test result.
	"paxos/internal/base/sleep"
	_ "paxos/internal/ctl"
	"paxos/paxos"
	"paxos/test/chaos/lossfs"
)

// Options configure a run.
type Options struct {
	Program    string        // that runs nodes: paxosctl
	Release    string        // paxosctl of the last release, for the first node of each role; "" for none
	Dir        string        // for what a run needs while it runs, and a failure leaves behind
	Seed       uint64        // from which users and faults are drawn
	Operations int           // to be checked, at least
	Phase      time.Duration // the length of one phase of faults
	Faults     []string      // the kinds, of Faults, MachineFaults, PackFaults or Mistakes
	Until      time.Time     // after which no more operations are waited for; zero: no limit
	Secure     bool          // with TLS and a gossip key, as a user who is not root
	Members    bool          // the members change all the time; not with Release
	Machines   bool          // three machines in place of ten nodes; not with Release or Members
	Mistakes   bool          // with a second cluster; not with Release, Secure, Members, Guest or cuts
	Packs      bool          // the values move to tiny packs; not with Release, Members or Mistakes
	Guest      Guest         // works in place of the users; not with Release, Secure or Members
	Tell       func(format string, args ...any)
}

func (o Options) late() bool { return !o.Until.IsZero() && time.Now().After(o.Until) }

func (o Options) has(fault string) bool { return slices.Contains(o.Faults, fault) }

// Result is the outcome of a run.
type Result struct {
	Wrong []string         // what is wrong, or too little; empty is good
	Sums  map[string]int64 // what happened, by name
}

// Run starts a cluster, runs at least one phase of each kind of fault, goes on until enough operations were answered,
// and then checks the results. An error means that the run itself failed or ctx ended, so there is no verdict.
func Run(ctx context.Context, o Options) (result Result, err error) {
	// Unmount the disks that a killed run has left.
	if err := lossfs.Sweep(filepath.Dir(o.Dir)); err != nil {
		return Result{}, err
	}
	dir, err := os.MkdirTemp(o.Dir, "run-")
	if err != nil {
		return Result{}, err
	}
	r := &report{Logf: o.Tell}
	c, err := newCluster(o, dir, r)
	run := &run{o: o, c: c, report: r, sums: map[string]int64{}}
	if err == nil {
		err = run.through(ctx)
		if err != nil && ctx.Err() == nil {
			for _, s := range c.sick(ctx) {
				r.Errorf("%s", s)
			}
		}
		err = errors.Join(err, c.close())
		if ctx.Err() == nil {
			err = errors.Join(err, run.audit(), run.findRaces())
		}
	} else {
		err = errors.Join(err, c.close())
	}
	result = Result{Wrong: r.found(), Sums: run.sums}
	if len(result.Wrong) > 0 || err != nil && ctx.Err() == nil {
		kept := filepath.Join(o.Dir, fmt.Sprintf("failed-%d", o.Seed))
		o.Tell("logs, traces and disks are kept in %s", kept)
		for _, h := range c.hosts {
			if h.disk != nil {
				err = errors.Join(err, h.disk.Save(h.data))
			}
		}
		return result, errors.Join(err, os.Rename(dir, kept))
	}
	return result, errors.Join(err, os.RemoveAll(dir))
}

// run is a run in progress.
type run struct {
	o      Options
	c      *cluster
	report *report
	sums   map[string]int64
	led    map[paxos.Ballot]bool // the ballots of those who led
	hosted bool                  // a guest has worked to the end
}

// mostPhases is after how many phases a cluster waits for no more operations. A
// slow machine may take many; one that answers too few even then is reported.
const mostPhases = 40

func (r *run) through(ctx context.Context) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	if err := r.c.start(r.c.all()...); err != nil {
		return err
	}
	if err := r.c.form(ctx); err != nil {
		return err
	}
	if r.o.Guest != nil {
		return r.host(ctx)
	}
	if r.o.Secure {
		if err := r.c.enableUsers(ctx); err != nil {
			return err
		}
	}
	if r.o.Mistakes {
		stop, err := r.c.startTwin(ctx)
		if err != nil {
			return err
		}
		defer stop()
	}
	all, err := r.c.workloads(ctx, r.o.Members)
	if err != nil {
		return err
	}
	working, rest := context.WithCancel(ctx)
	defer rest()
	wait := r.c.work(working, r.o.Seed, all)
	watched := r.watch(working, all)
	took, err := r.disturb(ctx, all)
	if err == nil {
		err = r.c.whole(ctx)
	}
	rest()
	wait()
	watched()
	if err != nil {
		return err
	}
	return r.judge(ctx, all, took)
}

// disturb runs the nemesis, and the operator too if the members change, and checks that they did enough. It returns how
// long the faults lasted; the operator finishes its steps after that.
func (r *run) disturb(ctx context.Context, all []*workload) (took time.Duration, err error) {
	began := time.Now()
	n := newNemesis(r.c, rand.New(rand.NewPCG(r.o.Seed, 0)))
	op := newOperator(r.c, r.o.Program, rand.New(rand.NewPCG(^r.o.Seed, 0)))
	group, ctx := errgroup.WithContext(ctx)
	group.Go(func() error {
		defer func() {
			took = time.Since(began)
			op.calm.Store(true)
		}()
		return n.run(ctx, r.o.Faults, r.o.Phase, func() bool {
			return settled(all) >= r.o.Operations || n.phases >= mostPhases || r.o.late()
		})
	})
	if r.o.Members {
		group.Go(func() error { return op.run(ctx) })
	}
	err = group.Wait()
	maps.Copy(r.sums, n.counts) // the audit needs them, also after an error
	if err != nil {
		return took, err
	}
	maps.Copy(r.sums, op.counts)
	r.sums["phases"] = n.phases
	n.judge(r.o.Faults)
	if r.o.Members {
		op.judge()
	}
	return took, nil
}

// judge checks every history.
func (r *run) judge(ctx context.Context, all []*workload, took time.Duration) error {
	r.report.Logf("the faults are over after %v: every key is read at every node, and then the histories are checked", took.Round(time.Second))
	// Reads without a fault are checked, but do not count as operations under faults.
	last := make([]int, len(all))
	for i, w := range all {
		before := answered(all[i : i+1])
		if err := r.c.readAll(ctx, w); err != nil {
			return fmt.Errorf("%s: %w", w.name, err)
		}
		last[i] = answered(all[i:i+1]) - before
		r.sums["reads at the end"] += int64(last[i])
	}
	for i, w := range all {
		checked, keys, err := w.verdict(ctx, stretches(took, answered(all)), r.o.Dir)
		if err != nil {
			return fmt.Errorf("%s: %w", w.name, err)
		}
		operations := checked - last[i]
		r.sums["operations"] += int64(operations)
		r.sums["operations: "+w.name] += int64(operations)
		r.sums["keys"] += int64(keys)
		for what, count := range w.r.counts {
			if _, of, found := strings.Cut(what, " "); found && slices.Contains([]string{acknowledged.String(), declined.String(), unknown.String(), refused.String()}, of) {
				r.sums["answers: "+of] += int64(count)
			}
		}
	}
	r.sums["leader changes"] = int64(max(0, len(r.led)-1))
	if r.sums["leader changes"] < leastLeaders {
		r.report.Errorf("too little happened: %d leader changes, at least %d are needed", r.sums["leader changes"], leastLeaders)
	}
	if got := r.sums["operations"]; got < int64(r.o.Operations) && !r.o.late() {
		r.report.Errorf("too little happened: %d operations were checked, at least %d are needed", got, r.o.Operations)
	}
	for _, n := range r.c.all() {
		if !n.Running() {
			r.report.Errorf("%s does not run in the end", n.ID)
		}
	}
	return nil
}

// stretches returns the length of a run in units of ten seconds, or of 2,500 operations if that is less. A run ends by
// its operations, so a slow machine takes longer for it, and must not be asked for more.
func stretches(took time.Duration, operations int) float64 {
	return min(took.Seconds()/10, float64(operations)/2500)
}

const leastLeaders = 2

// answered returns the number of operations in the histories so far. The check omits a few of them: writes with an
// unknown outcome that nobody saw.
func answered(all []*workload) (n int) {
	for _, w := range all {
		w.r.mu.Lock()
		n += len(w.r.ops)
		w.r.mu.Unlock()
	}
	return n
}

// settled returns how many operations have a known outcome. All of them will be checked.
func settled(all []*workload) (n int) {
	for _, w := range all {
		w.r.mu.Lock()
		for _, op := range w.r.ops {
			if op.Return != math.MaxInt64 {
				n++
			}
		}
		w.r.mu.Unlock()
	}
	return n
}

// watch records the leaders and logs the run's progress, until ctx ends.
func (r *run) watch(ctx context.Context, all []*workload) (wait func()) {
	r.led = map[paxos.Ballot]bool{}
	var watching sync.WaitGroup
	watching.Go(func() {
		told := time.Now()
		for ; ctx.Err() == nil; sleep.For(ctx, 250*time.Millisecond) {
			if time.Since(told) > 9*time.Second {
				told = time.Now()
				r.report.Logf("%d operations so far", answered(all))
			}
			if l, known := r.c.leads(ctx); known {
				r.led[l.Ballot] = true
			}
		}
	})
	return watching.Wait
}
