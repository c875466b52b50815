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
	// smallCommand is the size up to which a command may use the bypass.
	smallCommand = 2 << 10
	// commandBytes is about what a command takes in messages and queues, besides its key and body.
	commandBytes = 64
	// windowDelay is how long the commands in the window may delay a small one, besides the round trip.
	windowDelay = 50 * time.Millisecond
	firstWindow = 1 << 20
	leastWindow = 64 << 10
)

// window bounds the bytes of the commands that are submitted and not settled. The session and all later stages are
// first in, first out, so a backlog must wait here, where callers take turns.
//
// Its size is what the cluster has lately delivered in windowDelay and one round trip, plus one command.
type window struct {
	account   *budget.Account
	most      int64
	unawaited unawaited

	mu       sync.Mutex
	inflight int
	base     time.Duration // the shortest round trip since a command was last alone
	size     float64

	// The current measurement leaves out the time in which nothing was in flight.
	since     time.Time
	busy      time.Duration
	delivered int64
	largest   int64
}

func newWindow(most int64) *window {
	return &window{account: budget.NewAccount(budget.Terms{Size: firstWindow}), most: max(most, firstWindow),
		size: firstWindow}
}

// inflightCommand is a command in the window. It leaves when it is settled, even if its caller has gone.
type inflightCommand struct {
	Receiver
	window *window
	hold   budget.Hold
	bytes  int64
	begun  time.Time
	alone  bool
}

// enter waits for room, and returns nil if none came.
func (w *window) enter(ctx context.Context, sub Submission, patience time.Duration) *inflightCommand {
	c := &inflightCommand{Receiver: sub.Receiver, window: w, bytes: sub.cost(),
		hold: budget.Hold{Account: w.account, Caller: sub.by.Name()}}
	err := budget.ErrTooLarge
	for errors.Is(err, budget.ErrTooLarge) { // the window may shrink between the two calls
		most, _ := w.account.Room()
		err = c.hold.Reserve(ctx, min(c.bytes, most), patience)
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

// Settle implements Receiver.
func (c *inflightCommand) Settle(settled *paxos.Settled, err error) {
	if settled.Fate == paxos.FatePending {
		c.window.unawaited.add(c, settled.Name.Sequence)
	} else {
		c.leave(err == nil && settled.Fate == paxos.FateKnown)
	}
	c.Receiver.Settle(settled, err)
}

func (c *inflightCommand) leave(delivered bool) {
	c.window.measure(c, delivered)
	c.hold.Release()
}

func (w *window) measure(c *inflightCommand, delivered bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	now := time.Now()
	w.inflight--
	w.busy, w.since, w.largest = w.busy+now.Sub(w.since), now, max(w.largest, c.bytes)
	if delivered {
		w.delivered += c.bytes
		if took := now.Sub(c.begun); c.alone || took < w.base {
			w.base = took
		}
	}
	if span := windowDelay + w.base; w.busy >= span {
		w.size = min((w.size+float64(w.delivered)*span.Seconds()/w.busy.Seconds())/2, float64(w.most))
		w.account.Resize(max(int64(w.size), leastWindow) + w.largest)
		w.busy, w.delivered, w.largest = 0, 0, 0
	}
}

func (r *Request) cost() int64 { return int64(commandBytes + len(r.Key) + len(r.Body)) }

// awaitWindow waits for the turn of a command, and returns the command with the time that it has left. It gives
// up while a certain refusal is still better than an outcome that would probably be unknown.
func (s *Store) awaitWindow(ctx context.Context, sub Submission,
	timeout time.Duration) (_ Submission, left time.Duration, ok bool) {
	begun, patience := time.Now(), timeout
	if deadline, has := ctx.Deadline(); has {
		patience = min(patience, deadline.Sub(begun))
	}
	c := s.window.enter(ctx, sub, patience-min(patience/2, time.Second))
	if c == nil {
		return sub, 0, false
	}
	waited := c.begun.Sub(begun)
	sub.Receiver, sub.Ticks = c, max(sub.Ticks-int(waited/s.Settings.Tick), 1)
	return sub, timeout - waited, true
}

// Window returns the account in which writes take turns.
func (s *Store) Window() *budget.Account { return s.window.account }

// Waiting returns the bytes of the commands in flight.
func (s *Store) Waiting() int64 { return s.batcher.bypass.inflight.Load() + s.Window().Status().Held }
