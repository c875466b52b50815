package serve

import (
	"context"
	"errors"
	"sync"
	"time"

	"paxos/internal/node"
	"paxos/internal/wire/calls"
	"paxos/paxos"
)

// Requests are held back only while at least HoldThreshold are unanswered, and only until MaxHeld have been collected.
const (
	HoldThreshold = 8
	MaxHeld       = 64
)

// Gatherer collects requests until the loop's next turn, and then passes them to the loop as questions (messages that
// the role answers). A slot, or a query to the acceptors, costs about the same for one request as for a hundred. So
// while many requests are unanswered, a Gatherer holds new requests back until more have come, for calls.BatchDelay at
// most.
type Gatherer[T any] struct {
	node *Node
	// questions appends the loop's questions for a list of requests. It must call CountUnanswered for the requests,
	// and again when they are answered.
	questions func(to []node.Question, list []T) []node.Question
	// refuse answers a question that the loop did not take.
	refuse func(node.Question, error)
	// HoldsAll holds any number of requests back while MaxHeld are unanswered. It is for reads: they arrive in
	// batches of that size, and one query serves any number of them.
	HoldsAll bool

	gatherFunc  func() []node.Question // the method value of gather, allocated once
	spare       []T                    // the list of the last turn, for reuse
	questionBuf []node.Question        // reused by gather; only the loop touches it

	mu         sync.Mutex
	pending    []T
	queued     int         // requests in pending; an element may stand for several
	scheduled  bool        // the loop will call gather in its next turn
	holdTimer  *time.Timer // runs while pending is held back
	unanswered int         // requests that the loop has taken
	waking     int         // callers that have an answer, but have not run yet; see CountWaking
}

// NewGatherer returns a gatherer. See its fields for questions and refuse.
func NewGatherer[T any](n *Node, questions func([]node.Question, []T) []node.Question,
	refuse func(node.Question, error)) *Gatherer[T] {
	g := &Gatherer[T]{node: n, questions: questions, refuse: refuse}
	g.gatherFunc, g.holdTimer = g.gather, time.AfterFunc(time.Hour, g.stopHolding)
	g.holdTimer.Stop()
	return g
}

// Queued returns how many requests wait for the loop's next turn.
func (g *Gatherer[T]) Queued() int {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.queued
}

// shouldHold reports whether this number of requests should wait for more.
//
// Requests wait while 8 or more are in flight, for 50 µs per request in flight and 5 ms at most. So the delay depends
// on the load, not on the network. They are released sooner when their number reaches 64, or the number in flight.
// They also wait while callers are waking.
func (g *Gatherer[T]) shouldHold(requests int) bool {
	if g.waking > 0 || g.HoldsAll && g.unanswered >= MaxHeld {
		return true
	}
	return g.unanswered >= HoldThreshold && requests < min(g.unanswered, MaxHeld)
}

// schedule asks the loop to call gather, and reports whether it will. The caller must hold g.mu.
func (g *Gatherer[T]) schedule() bool {
	g.scheduled = g.scheduled || g.node.Loop.AskLater(g.gatherFunc) == nil
	return g.scheduled
}

// stopHolding passes the held requests to the loop when holdTimer fires.
func (g *Gatherer[T]) stopHolding() {
	var list []T
	g.mu.Lock()
	if len(g.pending) > 0 && !g.schedule() {
		list, g.pending, g.queued = g.pending, nil, 0
	}
	g.mu.Unlock()
	if list != nil {
		g.askOrRefuse(context.Background(), g.node.Settings.RequestTimeout, list)
	}
}

// CountUnanswered adds requests, which may be negative, to the number of unanswered requests. It releases the held
// requests if they no longer need to wait.
func (g *Gatherer[T]) CountUnanswered(requests int) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.unanswered += requests
	g.releaseIfDue()
}

// CountWaking adds callers, which may be negative, to the number of goroutines that have an answer but have not run
// yet. Such callers often send their next request at once. Requests are held until the last caller has run, or the
// callers of one batch would return in several small batches. This wait is for the processor, never for the network.
//
// Add the callers before you answer them. Each caller subtracts itself when it stops waiting, even without an answer.
func (g *Gatherer[T]) CountWaking(callers int) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.waking += callers
	g.releaseIfDue()
}

// releaseIfDue releases the held requests if they no longer need to wait. The caller must hold g.mu.
func (g *Gatherer[T]) releaseIfDue() {
	if len(g.pending) > 0 && !g.shouldHold(g.queued) {
		g.schedule() // if this fails, stopHolding tries again
	}
}

// Add passes list to the loop. requests is the number of requests in list, where an element may stand for several. A
// list of several elements is not held back. If the loop's inbox is full, Add waits for at most timeout; a request that
// was held waits for RequestTimeout.
func (g *Gatherer[T]) Add(ctx context.Context, timeout time.Duration, requests int, list ...T) {
	g.mu.Lock()
	hold := !g.scheduled && len(list) == 1 && g.shouldHold(g.queued+requests)
	if hold && len(g.pending) == 0 {
		g.holdTimer.Reset(calls.BatchDelay(g.unanswered + max(g.waking, 0)))
	}
	if hold || g.schedule() {
		g.pending, g.queued = append(g.pending, list...), g.queued+requests
		g.mu.Unlock()
		return
	}
	g.mu.Unlock()
	g.askOrRefuse(ctx, timeout, append([]T(nil), list...)) // the copy keeps list on the caller's stack
}

// askOrRefuse queues the requests in the loop's inbox, and refuses the requests that find no room within timeout.
func (g *Gatherer[T]) askOrRefuse(ctx context.Context, timeout time.Duration, list []T) {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	questions := g.questions(nil, list)
	taken, err := g.node.Loop.AskAll(ctx, questions)
	for _, q := range questions[taken:] {
		g.refuse(q, err)
	}
}

// gather returns the questions for the collected requests. Only the loop calls it.
func (g *Gatherer[T]) gather() []node.Question {
	g.mu.Lock()
	list := g.pending
	g.pending, g.queued, g.scheduled = g.spare[:0], 0, false
	g.holdTimer.Stop()
	g.mu.Unlock()
	g.questionBuf = g.questions(g.questionBuf[:0], list)
	clear(list)
	g.spare = list
	return g.questionBuf
}

// OverloadedFate is the result of a command that was refused because the node is overloaded.
var OverloadedFate = paxos.Settled{Fate: paxos.FateNotApplied, Reason: paxos.Overloaded}

// RefuseSubmit answers a paxos.Submit that the loop did not take.
func RefuseSubmit(q node.Question, err error) {
	refused := OverloadedFate
	if errors.Is(err, node.ErrStopped) {
		refused.Reason = paxos.Stopping
	}
	q.Callback(paxos.Envelope{Message: refused}, nil)
}
