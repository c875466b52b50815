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
	Program    string        // path of paxosctl, which runs the nodes
	Release    string        // paxosctl of the last release, for the first node of each role; "" for none
	Dir        string        // for the run's files, which are kept after a failure
	Seed       uint64        // seeds the users and the faults
	Operations int           // the minimum number of operations to check
	Phase      time.Duration // the length of one phase of faults
	Faults     []string      // the kinds, of Faults, MachineFaults, PackFaults or Mistakes
	Until      time.Time     // when to stop waiting for more operations; zero means never
	Secure     bool          // with TLS and a gossip key, as a user who is not root
	Members    bool          // the members change all the time; not with Release
	Machines   bool          // three machines in place of ten nodes; not with Release or Members
	Mistakes   bool          // an operator confuses two clusters; not with Release, Secure, Members, Guest or cuts
	Packs      bool          // the values move to tiny packs; not with Release, Members or Mistakes
	Guest      Guest         // an external workload in place of the users; not with Release, Secure or Members
	Logf       func(format string, args ...any)
}

func (o Options) pastDeadline() bool { return !o.Until.IsZero() && time.Now().After(o.Until) }

func (o Options) hasFault(fault string) bool { return slices.Contains(o.Faults, fault) }

// Result is the outcome of a run.
type Result struct {
	Failures []string         // failed checks; empty if the run passed
	Sums     map[string]int64 // counts of events, by name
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
	r := &report{Logf: o.Logf}
	c, err := newCluster(o, dir, r)
	run := &run{o: o, c: c, report: r, totals: map[string]int64{}}
	if err == nil {
		err = run.execute(ctx)
		if err != nil && ctx.Err() == nil {
			for _, s := range c.unhealthyNodes(ctx) {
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
	result = Result{Failures: r.allFindings(), Sums: run.totals}
	if len(result.Failures) > 0 || err != nil && ctx.Err() == nil {
		kept := filepath.Join(o.Dir, fmt.Sprintf("failed-%d", o.Seed))
		o.Logf("logs, traces and disks are kept in %s", kept)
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
	o             Options
	c             *cluster
	report        *report
	totals        map[string]int64
	leaderBallots map[paxos.Ballot]bool // the ballots of all leaders seen
	guestFinished bool                  // a guest has completed its work
}

// maxPhases is the number of phases after which a run stops waiting for more operations. A slow host may need many
// phases; a cluster that has answered too few operations by then is reported.
const maxPhases = 40

// execute forms the cluster, runs the users under faults, and checks their histories.
func (r *run) execute(ctx context.Context) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	if err := r.c.start(r.c.all()...); err != nil {
		return err
	}
	if err := r.c.form(ctx); err != nil {
		return err
	}
	if r.o.Guest != nil {
		return r.runGuest(ctx)
	}
	if r.o.Secure {
		if err := r.c.enableUsers(ctx); err != nil {
			return err
		}
	}
	if r.o.Mistakes {
		stop, err := r.c.startSecondCluster(ctx)
		if err != nil {
			return err
		}
		defer stop()
	}
	all, err := r.c.workloads(ctx, r.o.Members)
	if err != nil {
		return err
	}
	usersCtx, stopUsers := context.WithCancel(ctx)
	defer stopUsers()
	wait := r.c.startUsers(usersCtx, r.o.Seed, all)
	awaitMonitor := r.monitor(usersCtx, all)
	took, err := r.runFaults(ctx, all)
	if err == nil {
		err = r.c.awaitHealthy(ctx)
	}
	stopUsers()
	wait()
	awaitMonitor()
	if err != nil {
		return err
	}
	return r.checkResults(ctx, all, took)
}

// runFaults runs the nemesis, which injects the faults. If the members change, it also runs the operator, which changes
// them. It checks that both did enough, and returns how long the faults lasted; the operator finishes its steps after
// that.
func (r *run) runFaults(ctx context.Context, all []*workload) (took time.Duration, err error) {
	began := time.Now()
	n := newNemesis(r.c, rand.New(rand.NewPCG(r.o.Seed, 0)))
	op := newOperator(r.c, r.o.Program, rand.New(rand.NewPCG(^r.o.Seed, 0)))
	group, ctx := errgroup.WithContext(ctx)
	group.Go(func() error {
		defer func() {
			took = time.Since(began)
			op.nemesisDone.Store(true)
		}()
		return n.run(ctx, r.o.Faults, r.o.Phase, func() bool {
			return countKnownOutcomes(all) >= r.o.Operations || n.phases >= maxPhases || r.o.pastDeadline()
		})
	})
	if r.o.Members {
		group.Go(func() error { return op.run(ctx) })
	}
	err = group.Wait()
	maps.Copy(r.totals, n.counts) // the audit needs them, also after an error
	if err != nil {
		return took, err
	}
	maps.Copy(r.totals, op.counts)
	r.totals["phases"] = n.phases
	n.checkCoverage(r.o.Faults)
	if r.o.Members {
		op.checkCoverage()
	}
	return took, nil
}

// checkResults checks every history.
func (r *run) checkResults(ctx context.Context, all []*workload, took time.Duration) error {
	r.report.Logf("the faults are over after %v: every key is read at every node, and then the histories are checked", took.Round(time.Second))
	// Reads without a fault are checked, but do not count as operations under faults.
	last := make([]int, len(all))
	for i, w := range all {
		before := countRecorded(all[i : i+1])
		if err := r.c.readAll(ctx, w); err != nil {
			return fmt.Errorf("%s: %w", w.name, err)
		}
		last[i] = countRecorded(all[i:i+1]) - before
		r.totals["reads at the end"] += int64(last[i])
	}
	for i, w := range all {
		checked, keys, err := w.check(ctx, runUnits(took, countRecorded(all)), r.o.Dir)
		if err != nil {
			return fmt.Errorf("%s: %w", w.name, err)
		}
		operations := checked - last[i]
		r.totals["operations"] += int64(operations)
		r.totals["operations: "+w.name] += int64(operations)
		r.totals["keys"] += int64(keys)
		for what, count := range w.rec.counts {
			if _, result, found := strings.Cut(what, " "); found && slices.Contains([]string{acknowledged.String(),
				declined.String(), unknown.String(), refused.String()}, result) {
				r.totals["answers: "+result] += int64(count)
			}
		}
	}
	r.totals["leader changes"] = int64(max(0, len(r.leaderBallots)-1))
	if r.totals["leader changes"] < minLeaderChanges {
		r.report.Errorf("too little happened: %d leader changes, at least %d are needed", r.totals["leader changes"],
			minLeaderChanges)
	}
	if got := r.totals["operations"]; got < int64(r.o.Operations) && !r.o.pastDeadline() {
		r.report.Errorf("too little happened: %d operations were checked, at least %d are needed", got, r.o.Operations)
	}
	for _, n := range r.c.all() {
		if !n.Running() {
			r.report.Errorf("%s does not run in the end", n.ID)
		}
	}
	return nil
}

// runUnits returns the length of a run in units of ten seconds, or of 2,500 operations if that is less. The workloads'
// minimum counts are per unit. A run ends after a number of operations, so a slow host takes longer, and its minimums
// must not grow with that time.
func runUnits(took time.Duration, operations int) float64 {
	return min(took.Seconds()/10, float64(operations)/2500)
}

const minLeaderChanges = 2

// countRecorded returns the number of operations in the histories so far. The check omits a few of them: writes with an
// unknown outcome whose value was never seen.
func countRecorded(all []*workload) (n int) {
	for _, w := range all {
		w.rec.mu.Lock()
		n += len(w.rec.ops)
		w.rec.mu.Unlock()
	}
	return n
}

// countKnownOutcomes returns how many operations have a known outcome. All of them will be checked.
func countKnownOutcomes(all []*workload) (n int) {
	for _, w := range all {
		w.rec.mu.Lock()
		for _, op := range w.rec.ops {
			if op.Return != math.MaxInt64 {
				n++
			}
		}
		w.rec.mu.Unlock()
	}
	return n
}

// monitor records the leaders and logs the run's progress, until ctx ends.
func (r *run) monitor(ctx context.Context, all []*workload) (wait func()) {
	r.leaderBallots = map[paxos.Ballot]bool{}
	var watching sync.WaitGroup
	watching.Go(func() {
		lastLog := time.Now()
		for ; ctx.Err() == nil; sleep.For(ctx, 250*time.Millisecond) {
			if time.Since(lastLog) > 9*time.Second {
				lastLog = time.Now()
				r.report.Logf("%d operations so far", countRecorded(all))
			}
			if l, known := r.c.findLeader(ctx); known {
				r.leaderBallots[l.Ballot] = true
			}
		}
	})
	return watching.Wait
}
