package crash

import (
	"context"
	"maps"
	"sync"
	"time"
)

// jobOrder is how lives are numbered: two of each seed.
var jobOrder = []string{"acceptor", "learner"}

// Swarm explores many lives, several at once.
type Swarm struct {
	First   int64 // the first life: seed First/2, an acceptor's if even
	Packs   bool  // all lives are of learners with packs, and First is a seed
	States  int64 // ends with the life in which so many states were reached
	Until   time.Time
	Workers int
	// Progress is called with the totals so far, every few seconds.
	Progress func(Sums)

	mu     sync.Mutex
	next   int64
	sums   Sums
	failed *Failure
}

// Run explores lives until there are enough states, the time is over, or one has failed. It finishes the lives that it
// has begun, so that the next swarm can continue after the last one.
func (s *Swarm) Run(ctx context.Context) (Sums, *Failure) {
	s.next, s.sums = s.First, Sums{}
	done := make(chan struct{})
	var workers sync.WaitGroup
	for range s.Workers {
		workers.Go(func() {
			for kind, seed, ok := s.job(ctx); ok; kind, seed, ok = s.job(ctx) {
				e := &explorer{kind: kind, seed: seed, bounds: usual(kind, seed), add: s.add}
				if f := e.run(birth(kind, seed)); f != nil {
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

// usual returns the bounds for a life. That of seed 0 is explored completely.
func usual(kind string, seed uint64) bounds {
	if kind == "packs" { // these lives have many more points, and differ more from each other
		return bounds{whole: 16, some: 12, again: 128, kills: 32, harms: 32}
	}
	if seed == 0 {
		return bounds{whole: 1024, some: 256, again: 32, kills: 1, harms: 1}
	}
	return bounds{whole: 512, some: 384, again: 64, kills: 8, harms: 32}
}

func (s *Swarm) job(ctx context.Context) (kind string, seed uint64, ok bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if ctx.Err() != nil || s.failed != nil || s.sums[states] >= s.States || !s.Until.IsZero() && time.Now().After(s.Until) {
		return "", 0, false
	}
	job := s.next
	s.next++
	if s.Packs {
		return "packs", uint64(job), true
	}
	return jobOrder[job%2], uint64(job / 2), true
}

func (s *Swarm) add(more Sums) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for name, n := range more {
		s.sums[name] += n
	}
}

func (s *Swarm) fail(f *Failure) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.failed == nil {
		s.failed = f
	}
}
