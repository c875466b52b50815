package store

import (
	"context"
	"sync"
	"time"

	"paxos/internal/base/calls"
	"paxos/internal/node"
)

// Requests are held back only while at least holdFrom are unanswered, and only fewer than holdMost of them.
const (
	holdFrom = 8
	holdMost = 64
)

// gatherer collects requests until the loop's next turn. A slot, or a query to the acceptors, costs about the same
// for one request as for a hundred. So while many requests are unanswered, it holds a few back until more have come,
// for calls.Hold at most.
type gatherer[T any] struct {
	node *Node
	// questions appends the loop's questions for a list of requests. It must call countUnanswered for the requests,
	// and again when they are answered.
	questions func(to []node.Question, list []T) []node.Question
	// refuse answers a question that the loop did not take.
	refuse func(node.Question, error)
	// holdsAll holds any number of requests back while holdMost are unanswered. It is for reads: they arrive in
	// batches of that size, and one query serves any number of them.
	holdsAll bool

	take  func() []node.Question // taken, made once
	spare []T                    // the list of the last turn
	asked []node.Question        // the loop's own

	mu         sync.Mutex
	next       []T
	queued     int         // requests in next; an element may stand for several
	scheduled  bool        // the loop will take next in its next turn
	late       *time.Timer // runs while next is held back
	unanswered int         // requests that the loop has taken
}

func newGatherer[T any](n *Node, questions func([]node.Question, []T) []node.Question,
	refuse func(node.Question, error)) *gatherer[T] {
	g := &gatherer[T]{node: n, questions: questions, refuse: refuse}
	g.take, g.late = g.taken, time.AfterFunc(time.Hour, g.stopHolding)
	g.late.Stop()
	return g
}

// shouldHold reports whether so many requests should wait for more.
func (g *gatherer[T]) shouldHold(requests int) bool {
	if g.holdsAll && g.unanswered >= holdMost {
		return true
	}
	return g.unanswered >= holdFrom && requests < min(g.unanswered, holdMost)
}

// schedule asks the loop to take next, and reports whether it will. It is called with mu.
func (g *gatherer[T]) schedule() bool {
	g.scheduled = g.scheduled || g.node.Loop.AskLater(g.take) == nil
	return g.scheduled
}

// stopHolding hands the loop the requests whose time is over.
func (g *gatherer[T]) stopHolding() {
	var list []T
	g.mu.Lock()
	if len(g.next) > 0 && !g.schedule() {
		list, g.next, g.queued = g.next, nil, 0
	}
	g.mu.Unlock()
	if list != nil {
		g.askOrRefuse(context.Background(), g.node.Settings.RequestTimeout, list)
	}
}

// countUnanswered adds to the unanswered requests, and releases the held ones if they need not wait any more.
func (g *gatherer[T]) countUnanswered(requests int) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.unanswered += requests; len(g.next) > 0 && !g.shouldHold(g.queued) {
		g.schedule() // or stopHolding does
	}
}

// add hands the loop a list that stands for so many requests. A list of several elements is not held back. While the
// loop has no room, add waits for timeout at most; a request that was held waits for RequestTimeout.
func (g *gatherer[T]) add(ctx context.Context, timeout time.Duration, requests int, list ...T) {
	g.mu.Lock()
	hold := !g.scheduled && len(list) == 1 && g.shouldHold(g.queued+requests)
	if hold && len(g.next) == 0 {
		g.late.Reset(calls.Hold(g.unanswered))
	}
	if hold || g.schedule() {
		g.next, g.queued = append(g.next, list...), g.queued+requests
		g.mu.Unlock()
		return
	}
	g.mu.Unlock()
	g.askOrRefuse(ctx, timeout, append([]T(nil), list...)) // the copy keeps list on the caller's stack
}

// askOrRefuse waits until the loop has room for requests, and refuses those for which it has none in time.
func (g *gatherer[T]) askOrRefuse(ctx context.Context, timeout time.Duration, list []T) {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	questions := g.questions(nil, list)
	taken, err := g.node.Loop.AskAll(ctx, questions)
	for _, q := range questions[taken:] {
		g.refuse(q, err)
	}
}

// taken returns the questions for what was collected. Only the loop calls it.
func (g *gatherer[T]) taken() []node.Question {
	g.mu.Lock()
	list := g.next
	g.next, g.queued, g.scheduled = g.spare[:0], 0, false
	g.late.Stop()
	g.mu.Unlock()
	g.asked = g.questions(g.asked[:0], list)
	clear(list)
	g.spare = list
	return g.asked
}
