package store

import (
	"context"
	"errors"
	"sync"
	"sync/atomic"
	"time"

	"paxos/internal/base/budget"
	"paxos/internal/base/timing"
	"paxos/internal/node/serve"
)

// queryOptions has the caller and the options of a query.
type queryOptions struct {
	by      Caller
	fresh   Freshness
	timeout time.Duration
	// lackedSlot, unless nil, is set when an attempt fails because a learner has not applied a slot.
	lackedSlot *atomic.Bool
}

// readKey is equal for all callers who can share an answer.
type readKey struct {
	queryOptions
	query     string // its binary form
	isCharged bool   // false for the node's own reads, which bypass the memory budget
}

// sharedReads lets callers with the same query share one read, as thousands of blocking reads do after one change.
// A caller never joins a read in flight, which may have missed a write that ended before the call. It joins the read
// that begins when that one ends.
type sharedReads struct {
	mu   sync.Mutex
	next map[readKey]*sharedRead // has a key while a read is in flight; the value is nil if nobody waits behind it
}

// sharedRead is one query to a learner, and its answer, for all callers that have joined it. done is closed when the
// answer or the error is set.
type sharedRead struct {
	ticket  budget.Ticket // reserves the answer's memory; as a context, it ends with the last caller
	cancel  context.CancelFunc
	callers int // guarded by sharedReads.mu
	timing  timing.Request
	done    chan struct{}
	answer  Answer
	bytes   int64 // of answer
	err     error

	// previousFailed is closed if the read before this one has found no learner or no quorum. previousErr is its error.
	previousFailed chan struct{}
	previousErr    error
}

// ask queries a learner. The answer may be shared, so the caller must not change it. The answer's memory is charged to
// the ticket in ctx, which holds the request's reservations in the memory budget, until the next call with that ticket.
func (s *Store) ask(ctx context.Context, by Caller, fresh Freshness, q *Query) (Answer, error) {
	options, t := queryOptions{by: by, fresh: fresh, timeout: retryTimeout(ctx)}, budget.TicketOf(ctx)
	// Three kinds of read are not shared. Reads of one key are already batched on their stream. A caller that holds
	// memory for a request body must wait with its own ticket, or it could deadlock. And a shared read queues for
	// memory as its first caller, so that must not be a caller whom the budget is holding back.
	if _, oneKey := q.OnlyKey(); oneKey || t.HasBody() || s.Budget.Memory.IsThrottlingOther(t.Caller()) {
		return s.askUnshared(ctx, options, q)
	}
	// Release the memory of the ticket's previous answer.
	t.DropAnswer()
	options.by = Caller{Identity: by.Identity, Token: by.Token, TokenKey: by.TokenKey} // all that learners get
	key := readKey{options, string(q.Append(nil)), t != nil}
	read := s.sharedReads.join(key, &s.Budget, t.Caller())
	if read == nil { // nobody can join this read, so it needs no goroutine and no ticket of its own
		var failure error
		defer func() { s.startNext(key, failure) }()
		a, err := s.askUnshared(ctx, options, q)
		if err != nil && ctx.Err() != nil {
			return a, s.timeoutError(t)
		}
		failure = err
		return a, err
	}
	leave := func() { s.sharedReads.leave(key, read) }
	times := budget.TimingOf(ctx)
	span := times.Begin()
	err := s.awaitShared(ctx, read, options.timeout)
	times.SetSubject(nil, q)
	times.Add(read.timing.Summary().Spent)
	if span.End(timing.Turn); err != nil { // the rest is the wait for the previous read
		leave()
		return Answer{}, err
	}
	// The shared read holds the answer's memory. Share reserves room for this caller's copies of it, and calls leave
	// when the caller has finished with the answer. If there is no room, read again alone, and wait for memory there.
	if t.Share(&read.ticket, read.bytes, leave) {
		return read.answer, nil
	}
	leave()
	return s.askUnshared(ctx, options, q)
}

// awaitShared waits for a shared read. Once the caller's limit on waiting for the budget (Ticket.Patience) has passed,
// it gives up, but only if requests are queued for the budget. Once timeout has passed, it gives up if the previous
// read has failed. Otherwise a caller would wait out an outage twice: for the previous read, and for its own.
func (s *Store) awaitShared(ctx context.Context, read *sharedRead, timeout time.Duration) error {
	var previousFailed <-chan struct{}
	overdue := time.After(timeout)
	var patienceTimer <-chan time.Time
	if t := budget.TicketOf(ctx); t != nil {
		patienceTimer = time.After(t.Patience)
	}
	for {
		select {
		case <-read.done:
			return read.err
		case <-ctx.Done():
			return s.timeoutError(budget.TicketOf(ctx))
		case <-overdue:
			previousFailed = read.previousFailed
		case <-previousFailed:
			return read.previousErr
		case <-patienceTimer:
			if s.Budget.Memory.HasWaiters() || s.Budget.Processors.HasWaiters() {
				return budget.ErrBusy
			}
			patienceTimer = time.After(time.Second)
		}
	}
}

// timeoutError returns the error for a caller whose context has ended during a read that may be shared.
func (s *Store) timeoutError(t *budget.Ticket) error {
	if t != nil && s.Budget.Memory.HasWaiters() {
		return budget.ErrBusy
	}
	return &serve.Error{Code: serve.NoAnswer, Detail: "no learner answered in time"}
}

// askUnshared queries learners for one caller. If the answer lacks room in the memory budget, Ticket.Fit waits for that
// room and repeats the query.
func (s *Store) askUnshared(ctx context.Context, options queryOptions, q *Query) (a Answer, _ error) {
	err := budget.TicketOf(ctx).Fit(ctx, func() (err error) {
		if a, err = s.askLearners(ctx, options, q); err != nil {
			a = Answer{}
		}
		return err
	})
	return a, err
}

// startNext starts the read that waits behind the one that has ended with previousErr, if there is one.
func (s *Store) startNext(key readKey, previousErr error) {
	read := s.sharedReads.takeNext(key)
	if read == nil {
		return
	}
	if e, ok := errors.AsType[*serve.Error](previousErr); ok && isTemporary(e) {
		read.previousErr = previousErr
		close(read.previousFailed)
	}
	go func() {
		q, err := ReadQuery([]byte(key.query)) // a copy: a caller may leave and change its own
		if read.err = err; err == nil {
			read.answer, read.err = s.askUnshared(&read.ticket, key.queryOptions, q)
		}
		read.bytes = read.answer.Bytes()
		context.AfterFunc(&read.ticket, read.ticket.Release)
		failure := read.err
		if read.ticket.Err() != nil {
			failure = nil // all callers have left, so the error says nothing about the cluster
		}
		close(read.done)
		s.startNext(key, failure)
	}()
}

// join returns the read that a caller waits for, which is queued behind the read in flight. It returns nil if no read
// with this key is in flight. The caller must then read by itself, and call Store.startNext afterwards.
func (r *sharedReads) join(key readKey, b *budget.Budget, caller string) *sharedRead {
	r.mu.Lock()
	defer r.mu.Unlock()
	read, inFlight := r.next[key]
	if !inFlight {
		r.next[key] = nil
		return nil
	}
	if read == nil {
		if !key.isCharged {
			b = &budget.Budget{}
		}
		ctx, cancel := context.WithCancel(context.Background())
		read = &sharedRead{ticket: b.Ticket(ctx, caller, nil, budget.Forever), cancel: cancel,
			done: make(chan struct{}), previousFailed: make(chan struct{})}
		read.ticket.Copies = func(int64) int64 { return 0 } // each caller reserves memory for its own copies
		read.ticket.Timing = &read.timing
		r.next[key] = read
	}
	read.callers++
	return read
}

// leave removes a caller from a read. The last caller cancels the read, which also releases the memory of its answer.
func (r *sharedReads) leave(key readKey, read *sharedRead) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if read.callers--; read.callers > 0 {
		return
	}
	read.cancel()
	if r.next[key] == read {
		r.next[key] = nil
	}
}

// takeNext returns the read that waits behind the one that has ended, or nil.
func (r *sharedReads) takeNext(key readKey) *sharedRead {
	r.mu.Lock()
	defer r.mu.Unlock()
	read := r.next[key]
	if r.next[key] = nil; read == nil {
		delete(r.next, key)
	}
	return read
}
