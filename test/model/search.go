package model

import (
	"context"
	"runtime"
	"sync"
	"sync/atomic"
	"time"
)

// Result is what a run has found.
type Result struct {
	States      uint64 // distinct states, if states that differ only in the acceptors' names count as one
	Families    uint64 // distinct states without that reduction (symmetry.go)
	Transitions uint64 // steps that led from a state to another one
	Depth       int    // the greatest distance of a state from the first
	Frontier    int    // states that are not expanded yet
	RoleStates  uint64 // distinct states of single proposers, acceptors and learners
	RoleSteps   uint64 // steps that these real roles have run; the others came from a cache
	Messages    uint64 // distinct messages
	Chosen      uint64 // transitions that made a value chosen
	Seconds     float64
	Megabytes   uint64 // peak memory obtained from the system
	// Complete means that all states within the bounds, including Options.Depth, were visited. Otherwise StopReason
	// says what ended the run.
	Complete   bool
	StopReason string
	Violation  *Violation
}

// Violation is a state that breaks an invariant. Trace is a shortest trace to it.
type Violation struct {
	Checker string
	Text    string
	Trace   []string
}

const batchSize = 4096 // states that a worker takes at once

// search is one breadth-first search of a state space.
type search struct {
	space         *stateSpace
	opts          Options
	began         time.Time
	visited       *visitedSet
	level         [][]state // the states at the current depth, in batches
	nextBatch     atomic.Int64
	states        atomic.Uint64
	workers       []*worker
	stop          atomic.Pointer[string]
	depth         atomic.Int64
	nextLevelSize int // states at the next depth when the run stopped
}

// worker expands states: it computes and checks their successors. It keeps its own counts and findings until the level
// ends.
type worker struct {
	*search
	cache       *roleCache
	next        [][]state
	families    uint64
	transitions uint64
	chosen      uint64
	found       []finding
}

// finding is a violation, with the keys of the states before and after the step.
type finding struct {
	from, to key
	failure  *failure
}

// Run searches the state space that opts bound.
func Run(ctx context.Context, opts Options) (Result, error) {
	if err := opts.Check(); err != nil {
		return Result{}, err
	}
	if opts.Change != "" {
		return newChangeSearch(opts).run(ctx), nil
	}
	return newSearch(opts).run(ctx), nil
}

func newSearch(opts Options) *search {
	s := &search{space: &stateSpace{opts: opts, dumper: dumper{lives: opts.Lives}}, opts: opts, began: time.Now(),
		visited: newVisited()}
	for range opts.Workers {
		s.workers = append(s.workers, &worker{search: s, cache: newRoleCache()})
	}
	first, family, _ := s.space.canonical(s.workers[0].cache, s.space.initialState(s.workers[0].cache))
	s.workers[0].families += uint64(family)
	s.visited.add(s.space.keyOf(first), 0)
	s.states.Store(1)
	s.level = [][]state{{first}}
	return s
}

// initialState returns the state before any step. With the symmetry reduction, all acceptors start as the same node.
func (w *stateSpace) initialState(cache *roleCache) state {
	var s state
	for index := range uint8(numNodes) {
		switch {
		case index == learnerIndex && !w.opts.Learner:
		case index >= firstAcceptor && index < learnerIndex && !w.opts.NoSymmetry:
			s[index] = w.initialNode(cache, firstAcceptor)
		default:
			s[index] = w.initialNode(cache, index)
		}
	}
	return s
}

// keyOf returns a state's key, which depends on its nodes and their positions. The constants are odd multipliers that
// spread the bits.
func (w *stateSpace) keyOf(s state) key {
	var k key
	for index, id := range s {
		if id != 0 {
			n := w.nodes.get(id).key
			multiplier := 2*uint64(index)*0x9e3779b97f4a7c15 + 0xc2b2ae3d27d4eb4f
			k.hi += n.hi * multiplier
			k.lo += mix64(n.lo^n.hi>>32) * multiplier
		}
	}
	k.hi, k.lo = mix64(k.hi), mix64(k.lo)
	if k == (key{}) {
		k.lo = 1 // the zero key marks an empty cell of visitedSet
	}
	return k
}

func (s *search) run(ctx context.Context) Result {
	done := make(chan struct{})
	var monitor sync.WaitGroup
	monitor.Go(func() { s.enforceLimits(ctx, done) })
	var result Result
	for s.opts.Depth == 0 || s.currentDepth() < s.opts.Depth {
		s.expand()
		size := 0
		var next [][]state
		var found []finding
		for _, wk := range s.workers {
			for _, c := range wk.next {
				size += len(c)
			}
			next, found = append(next, wk.next...), append(found, wk.found...)
			wk.next = nil
		}
		if len(found) > 0 {
			result.Violation = s.explain(found)
			break
		}
		if size == 0 || s.stop.Load() != nil {
			s.nextLevelSize = size
			break
		}
		s.depth.Add(1)
		s.level = next
	}
	close(done)
	monitor.Wait()
	violation := result.Violation
	result = s.result()
	result.Violation = violation
	result.Complete = violation == nil && (result.Frontier == 0 || s.opts.Depth > 0 && s.currentDepth() == s.opts.Depth)
	if why := s.stop.Load(); why != nil && !result.Complete {
		result.StopReason = *why
	}
	return result
}

// currentDepth returns how many steps the states of this level are from the initial state.
func (s *search) currentDepth() int { return int(s.depth.Load()) }

// expand takes every state of this depth one step further.
func (s *search) expand() {
	s.nextBatch.Store(0)
	var all sync.WaitGroup
	for _, wk := range s.workers {
		all.Go(func() {
			for s.stop.Load() == nil {
				i := int(s.nextBatch.Add(1)) - 1
				if i >= len(s.level) {
					return
				}
				for _, st := range s.level[i] {
					wk.expandState(st)
				}
				s.level[i] = nil
				if s.opts.States > 0 && s.states.Load() >= s.opts.States {
					s.end("the bound of states is reached")
				}
			}
		})
	}
	all.Wait()
}

func (s *search) end(why string) { s.stop.CompareAndSwap(nil, &why) }

// expandState checks all unvisited states that are one step away from st, and queues them for the next level.
func (wk *worker) expandState(st state) {
	from := wk.space.keyOf(st)
	wk.space.successors(wk.cache, &st, func(next state, index int, _ uint32) {
		wk.transitions++
		wk.chosen += wk.space.newlyChosen(&next, index, st[index])
		c, family, _ := wk.space.canonical(wk.cache, next)
		k := wk.space.keyOf(c)
		if !wk.visited.add(k, from.lo) {
			return
		}
		wk.search.states.Add(1)
		wk.families += uint64(family)
		if failed := wk.space.check(wk.cache, &next, index, st[index]); failed != nil {
			wk.found = append(wk.found, finding{from, k, failed})
			return
		}
		last := len(wk.next) - 1
		if last < 0 || len(wk.next[last]) == batchSize {
			wk.next = append(wk.next, make([]state, 0, batchSize))
			last++
		}
		wk.next[last] = append(wk.next[last], c)
	})
}

// enforceLimits ends the run when its time or memory is used up, and reports progress.
func (s *search) enforceLimits(ctx context.Context, done chan struct{}) {
	tick := time.NewTicker(time.Second)
	defer tick.Stop()
	for seconds := 1; ; seconds++ {
		select {
		case <-done:
			return
		case <-ctx.Done():
			s.end("it was interrupted")
			return
		case <-tick.C:
		}
		if s.opts.For > 0 && time.Since(s.began) >= s.opts.For {
			s.end("the time limit is reached")
		}
		if s.opts.Megabytes > 0 && peakMiB() > s.opts.Megabytes {
			s.end("the bound of memory is reached")
		}
		if s.opts.Progress != nil && seconds%5 == 0 {
			s.opts.Progress(Result{States: s.states.Load(), Depth: s.currentDepth(), RoleSteps: s.space.stepsRun.Load(),
				RoleStates: uint64(s.space.roleStates.count.Load()),
				Seconds:    time.Since(s.began).Seconds(), Megabytes: peakMiB()})
		}
	}
}

// peakMiB returns the memory that the process has obtained from the system, which never decreases.
func peakMiB() uint64 {
	var m runtime.MemStats
	runtime.ReadMemStats(&m)
	return m.Sys >> 20
}

func (s *search) result() Result {
	r := Result{States: s.states.Load(), Depth: s.currentDepth(), RoleStates: uint64(s.space.roleStates.count.Load()),
		RoleSteps: s.space.stepsRun.Load(),
		Messages:  uint64(s.space.messages.count.Load()), Seconds: time.Since(s.began).Seconds(), Megabytes: peakMiB()}
	for _, wk := range s.workers {
		r.Families += wk.families
		r.Transitions += wk.transitions
		r.Chosen += wk.chosen
	}
	r.Frontier = s.nextLevelSize
	for _, c := range s.level {
		r.Frontier += len(c)
	}
	return r
}
