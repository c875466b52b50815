package harness

import (
	"context"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"paxos/internal/base/sleep"
)

// Load is a group of workers that run until Stop is called or the test ends.
type Load struct {
	t       testing.TB
	paced   bool
	stopped atomic.Bool
	workers sync.WaitGroup
}

// NewLoad returns a Load without workers.
func NewLoad(t testing.TB) *Load {
	l := &Load{t: t}
	t.Cleanup(l.Stop)
	return l
}

// maxPause bounds the pause after a step in simulated time, where computing takes no time. A worker then takes about
// 100 steps a second. Pauses are random, so that a fault meets the workers in different phases.
const maxPause = 16 * time.Millisecond

func (a *API) newLoad() *Load {
	l := NewLoad(a.t)
	l.paced = a.Simulated
	return l
}

// Go starts a worker that calls step with 0, 1, 2 and so on, at least once. An error fails the test and ends the
// worker.
func (l *Load) Go(step func(n int) error) {
	l.workers.Go(func() {
		for n := 0; n == 0 || !l.stopped.Load(); n++ {
			if err := step(n); err != nil {
				l.t.Error(err)
				return
			}
			if l.paced {
				sleep.For(context.Background(), rand.N(maxPause))
			}
		}
	})
}

// Stop waits for the current steps to finish. It does not cancel them, so that their outcome is known.
func (l *Load) Stop() {
	l.stopped.Store(true)
	l.workers.Wait()
}
