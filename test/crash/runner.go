package crash

import (
	"context"
	"maps"
	"sync"
	"time"
)

// jobOrder numbers the lifecycles: each seed has an acceptor's, and then a learner's. A lifecycle is a sequence of disk
// operations of one node, which an explorer crashes at every point.
var jobOrder = []string{"acceptor", "learner"}

// Runner explores many lifecycles, several at once.
type Runner struct {
	First   int64 // number of the first lifecycle; see jobOrder
	Packs   bool  // run only learners with packs; First is then a seed
	States  int64 // begin no further lifecycle after this many states
	Until   time.Time
	Workers int
	// Progress is called with the totals so far, every few seconds.
	Progress func(Sums)

	mu     sync.Mutex
	next   int64
	sums   Sums
	failed *Failure
}

// Run explores lifecycles until it has checked enough crash states, the time is over, or one has failed. It finishes
// the lifecycles that it has begun, so that the next run can continue after the last one.
func (s *Runner) Run(ctx context.Context) (Sums, *Failure) {
	s.next, s.sums = s.First, Sums{}
	done := make(chan struct{})
	var workers sync.WaitGroup
	for range s.Workers {
		workers.Go(func() {
			for kind, seed, ok := s.nextJob(ctx); ok; kind, seed, ok = s.nextJob(ctx) {
				e := &explorer{kind: kind, seed: seed, bounds: defaultBounds(kind, seed), add: s.add}
				if f := e.run(newLifecycle(kind, seed)); f != nil {
					s.fail(f)
				}
			}
		})
	}
	go func() {
		workers.Wait()
		close(done)
	}()
	tick := time.NewTicker(5 * time.Second)
	defer tick.Stop()
	for {
		select {
		case <-done:
			return s.sums, s.failed
		case <-tick.C:
			if s.Progress != nil {
				s.mu.Lock()
				now := maps.Clone(s.sums)
				s.mu.Unlock()
				s.Progress(now)
			}
		}
	}
}

// defaultBounds returns the bounds for a lifecycle. Seed 0 is explored most thoroughly.
func defaultBounds(kind string, seed uint64) bounds {
	if kind == "packs" { // these have many more crash points, and differ more between seeds
		return bounds{maxExhaustive: 16, samples: 12, recrashEvery: 128, killEvery: 32, damageEvery: 32}
	}
	if seed == 0 {
		return bounds{maxExhaustive: 1024, samples: 256, recrashEvery: 32, killEvery: 1, damageEvery: 1}
	}
	return bounds{maxExhaustive: 512, samples: 384, recrashEvery: 64, killEvery: 8, damageEvery: 32}
}

func (s *Runner) nextJob(ctx context.Context) (kind string, seed uint64, ok bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if ctx.Err() != nil || s.failed != nil || s.sums[statesKey] >= s.States ||
		!s.Until.IsZero() && time.Now().After(s.Until) {
		return "", 0, false
	}
	job := s.next
	s.next++
	if s.Packs {
		return "packs", uint64(job), true
	}
	return jobOrder[job%2], uint64(job / 2), true
}

func (s *Runner) add(more Sums) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for name, n := range more {
		s.sums[name] += n
	}
}

func (s *Runner) fail(f *Failure) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.failed == nil {
		s.failed = f
	}
}
