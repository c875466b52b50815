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

// workload is one kind of users, with the checks of their answers.
type workload struct {
	name    string
	below   string // where the keys stand that its history is of
	r       *recorder
	model   porcupine.Model
	ways    []forgery // in which answers are forged, to see that the checker sees
	workers []worker

	// judge reports errors beyond those that the search finds. It may be nil.
	judge func(ctx context.Context, r *recorder) error
	// least is what must have happened in each stretch of a run.
	least map[string]int
	// leastPerLearner is how many reads each learner must have answered in each stretch.
	leastPerLearner int
}

// worker is what a user does until ctx ends.
type worker func(ctx context.Context, u *user)

// pauseWithTwin slows the users down, because two clusters share the host.
const pauseWithTwin = 50 * time.Millisecond

// workloads are all kinds of users.
func (c *cluster) workloads(ctx context.Context, members bool) ([]*workload, error) {
	film, err := c.watchRecords(ctx)
	if err != nil {
		return nil, err
	}
	all := []*workload{registerUsers(), listUsers(), counterUsers(), lockUsers(film)}
	for _, w := range all {
		w.r = newRecorder(c.report)
		w.r.below = w.below
		if c.twin != nil {
			w.r.pause = pauseWithTwin
		}
		for _, learner := range c.of(paxos.LearnerRole) {
			if !members { // else the first learners may leave at once
				w.least["answered by "+string(learner.ID)] = w.leastPerLearner
			}
		}
	}
	return all, nil
}

// work lets all users work until ctx ends, and waits until they are gone.
func (c *cluster) work(ctx context.Context, seed uint64, all []*workload) (wait func()) {
	var users sync.WaitGroup
	n := uint64(0)
	for _, w := range all {
		for i, work := range w.workers {
			n++
			u := &user{cluster: c, r: w.r, id: i, dice: rand.New(rand.NewPCG(seed, n))}
			users.Go(func() { work(ctx, u) })
		}
	}
	return users.Wait
}

// verdict checks one kind of users, and returns how many operations and keys the checker has seen.
func (w *workload) verdict(ctx context.Context, stretches float64, into string) (operations, keys int, err error) {
	checked := w.r.judge(w.name, w.model, into)
	w.r.forge(w.model, checked, w.ways...)
	least := map[string]int{}
	for what, n := range w.least {
		least[what] = int(float64(n) * stretches)
	}
	w.r.atLeast(least)
	if w.judge != nil {
		err = w.judge(ctx, w.r)
	}
	return len(checked), len(byKey(checked)), err
}
