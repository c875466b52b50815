//go:build linux

package chaos

import (
	"context"
	"math/rand/v2"
	"sync"
	"time"

	"github.com/anishathalye/porcupine"

	"paxos/paxos"
)

// workload is one kind of user, with the checks of its history.
type workload struct {
	name      string
	keyPrefix string // prefix in the store of the history's keys
	rec       *recorder
	model     porcupine.Model
	forgeries []forgery // falsify outputs, to prove that the checker rejects them
	workers   []worker

	// extraCheck reports errors that the linearizability check cannot find. It may be nil.
	extraCheck func(ctx context.Context, r *recorder) error
	// minCounts is how often each event must happen per unit of a run's length, which is ten seconds or 2,500
	// operations (see runUnits).
	minCounts map[string]int
	// minReadsPerLearner is how many reads each learner must answer per unit.
	minReadsPerLearner int
}

// worker is the loop of one user. It runs until ctx ends.
type worker func(ctx context.Context, u *user)

// pauseWithMistakes slows the users down in a run with Options.Mistakes, in which two clusters share the host.
const pauseWithMistakes = 50 * time.Millisecond

// workloads returns all workloads. members says whether the members change during the run.
func (c *cluster) workloads(ctx context.Context, members bool) ([]*workload, error) {
	watch, err := c.watchRecords(ctx)
	if err != nil {
		return nil, err
	}
	all := []*workload{registerUsers(), listUsers(), counterUsers(), lockUsers(watch)}
	for _, w := range all {
		w.rec = newRecorder(c.report)
		w.rec.keyPrefix = w.keyPrefix
		w.minCounts["read by the Go client"] = w.minReadsPerLearner
		if c.second != nil {
			w.rec.pause = pauseWithMistakes
		}
		for _, learner := range c.nodesOf(paxos.LearnerRole) {
			if !members { // else the first learners may leave at once
				w.minCounts["answered by "+string(learner.ID)] = w.minReadsPerLearner
			}
		}
	}
	return all, nil
}

// startUsers starts all users, which run until ctx ends. The returned function waits for them.
func (c *cluster) startUsers(ctx context.Context, seed uint64, all []*workload) (wait func()) {
	var users sync.WaitGroup
	n := uint64(0)
	for _, w := range all {
		for i, work := range w.workers {
			n++
			u := &user{cluster: c, rec: w.rec, id: i, rng: rand.New(rand.NewPCG(seed, n))}
			users.Go(func() { work(ctx, u) })
		}
	}
	return users.Wait
}

// check checks a workload's history, and returns how many operations and keys the checker has seen.
func (w *workload) check(ctx context.Context, units float64, dir string) (operations, keys int, err error) {
	checked := w.rec.checkLinearizable(w.name, w.model, dir)
	w.rec.checkForgeriesRejected(w.model, checked, w.forgeries...)
	minimums := map[string]int{}
	for what, n := range w.minCounts {
		minimums[what] = int(float64(n) * units)
	}
	w.rec.checkMinimums(minimums)
	if w.extraCheck != nil {
		err = w.extraCheck(ctx, w.rec)
	}
	return len(checked), len(byKey(checked)), err
}
