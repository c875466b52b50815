package store

import (
	"context"
	"errors"
	"sync"
	"time"

	"paxos/internal/base/budget"
	"paxos/paxos"
)

const (
	// smallCommand is the size up to which a command may skip the window (see bypass).
	smallCommand = 2 << 10
	// commandBytes is the approximate overhead of a command in messages and queues, besides its key and body.
	commandBytes = 64
	// windowDelay is how long the commands in the window may delay a small one, besides the round trip.
	windowDelay        = 50 * time.Millisecond
	initialWindowBytes = 1 << 20
	minWindowBytes     = 64 << 10
)

// window bounds the bytes of the commands that are submitted and not yet settled, that is, have no outcome yet. The
// session and all later stages are first in, first out, so a backlog must wait here, where callers take turns.
//
// The window's size is the number of bytes that the cluster has recently delivered in windowDelay plus one round trip,
// plus the size of one command.
type window struct {
	account *budget.Account
	maxSize int64
	noWait  noWaitTracker

	mu        sync.Mutex
	inflight  int
	roundTrip time.Duration // the shortest round trip since a command was last alone in the window
	size      float64

	// These fields hold the current measurement, which leaves out the time in which nothing was in flight. busy is its
	// length up to the time since. delivered counts the bytes of the commands that got a known outcome, and largest is
	// the size of the largest command that has left.
	since     time.Time
	busy      time.Duration
	delivered int64
	largest   int64
}

func newWindow(maxSize int64) *window {
	return &window{account: budget.NewAccount(budget.Sizes{Size: initialWindowBytes}),
		maxSize: max(maxSize, initialWindowBytes),
		size:    initialWindowBytes}
}

// inflightCommand is a command in the window. It leaves when it is settled, even if its caller has gone.
type inflightCommand struct {
	Receiver
	window *window
	hold   budget.Hold
	bytes  int64
	begun  time.Time
	// alone is true if the window was empty when the command entered. Its round trip then includes no queueing.
	alone bool
}

// enter waits up to maxWait for room in the window. It returns nil if there was none.
func (w *window) enter(ctx context.Context, sub Submission, maxWait time.Duration) *inflightCommand {
	c := &inflightCommand{Receiver: sub.Receiver, window: w, bytes: sub.cost(),
		hold: budget.Hold{Account: w.account, Caller: sub.by.Name()}}
	err := budget.ErrTooLarge
	for errors.Is(err, budget.ErrTooLarge) { // the window may shrink between the two calls
		capacity, _ := w.account.Room()
		err = c.hold.Reserve(ctx, min(c.bytes, capacity), maxWait)
	}
	if err != nil {
		return nil
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	if c.begun, c.alone = time.Now(), w.inflight == 0; c.alone {
		w.since = c.begun
	}
	w.inflight++
	return c
}

// Settle implements Receiver. FatePending means that the sender does not wait for the outcome. Such a command is still
// in flight, so it stays in the window until noWait finds that it is settled.
func (c *inflightCommand) Settle(settled *paxos.Settled, err error) {
	if settled.Fate == paxos.FatePending {
		c.window.noWait.add(c, settled.Name.Sequence)
	} else {
		c.leave(err == nil && settled.Fate == paxos.FateKnown)
	}
	c.Receiver.Settle(settled, err)
}

func (c *inflightCommand) leave(delivered bool) {
	c.window.measure(c, delivered)
	c.hold.Release()
}

// measure records that a command has left. After each windowDelay plus round trip of busy time, it moves the window's
// size halfway towards the bytes delivered in such a period.
func (w *window) measure(c *inflightCommand, delivered bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	now := time.Now()
	w.inflight--
	w.busy, w.since, w.largest = w.busy+now.Sub(w.since), now, max(w.largest, c.bytes)
	if delivered {
		w.delivered += c.bytes
		if took := now.Sub(c.begun); c.alone || took < w.roundTrip {
			w.roundTrip = took
		}
	}
	if span := windowDelay + w.roundTrip; w.busy >= span {
		w.size = min((w.size+float64(w.delivered)*span.Seconds()/w.busy.Seconds())/2, float64(w.maxSize))
		w.account.Resize(max(int64(w.size), minWindowBytes) + w.largest)
		w.busy, w.delivered, w.largest = 0, 0, 0
	}
}

func (r *Request) cost() int64 { return int64(commandBytes + len(r.Key) + len(r.Body)) }

// longestWait returns how long after begun a command may wait for its turn. That ends somewhat before its timeout,
// because a definite refusal is better than an outcome that would probably be unknown.
func longestWait(ctx context.Context, begun time.Time, timeout time.Duration) time.Duration {
	if deadline, has := ctx.Deadline(); has {
		timeout = min(timeout, deadline.Sub(begun))
	}
	return timeout - min(timeout/2, time.Second)
}

// awaitWindow waits for room in the window, and returns the command with the rest of its timeout.
func (s *Store) awaitWindow(ctx context.Context, sub Submission,
	timeout time.Duration) (_ Submission, left time.Duration, ok bool) {
	begun := time.Now()
	c := s.window.enter(ctx, sub, longestWait(ctx, begun, timeout))
	if c == nil {
		return sub, 0, false
	}
	waited := c.begun.Sub(begun)
	sub.Receiver, sub.Ticks = c, max(sub.Ticks-int(waited/s.Settings.Tick), 1)
	return sub, timeout - waited, true
}

// Window returns the budget account in which writes queue for the window.
func (s *Store) Window() *budget.Account { return s.window.account }

// InflightBytes returns the bytes of the commands in flight.
func (s *Store) InflightBytes() int64 {
	return s.batcher.bypass.inflight.Load() + s.Window().Status().Held
}

// noWaitTracker tracks the commands whose senders did not wait for the outcome. They take up room in the window, the
// limit on bytes in flight, until they are settled. The session does not report when that happens, so the tracker polls
// the session in the loop.
type noWaitTracker struct {
	store *Store

	mu   sync.Mutex
	list []noWaitCommand // the oldest first; one goroutine waits on the list whenever it is not empty
}

type noWaitCommand struct {
	*inflightCommand
	sequence paxos.Sequence
}

func (u *noWaitTracker) add(c *inflightCommand, sequence paxos.Sequence) {
	u.mu.Lock()
	defer u.mu.Unlock()
	if u.list = append(u.list, noWaitCommand{c, sequence}); len(u.list) == 1 {
		go func() { _ = u.store.Loop.Await(u.store.Life, u.releaseSettled) }() // fails only if the node stops
	}
}

// releaseSettled removes the oldest commands from the window if they are settled, and reports whether the list is
// empty. It runs in the loop.
func (u *noWaitTracker) releaseSettled() bool {
	u.mu.Lock()
	defer u.mu.Unlock()
	for len(u.list) > 0 && !u.store.IsPending(u.list[0].sequence) {
		u.list[0].leave(true)
		u.list = u.list[1:]
	}
	return len(u.list) == 0
}
