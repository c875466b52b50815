package budget

import (
	"context"
	"sync"
	"time"
)

const (
	// LargeBytes is the size from which a read needs a turn at a processor.
	LargeBytes = 64 << 10
	// sendingTime is how long a turn lasts after its work, unless the answer is sent sooner. Sending uses a processor
	// too, but a slow reader must not keep one.
	sendingTime = 5 * time.Millisecond
	// maxPause bounds the pause after a turn.
	maxPause = 10 * time.Millisecond
)

// processorTurn is one large read's permission to use a processor.
type processorTurn struct {
	hold  Hold
	begun time.Time
	ended sync.Once
}

// Work waits for the caller's turn at a processor, and then calls work, which should be CPU-bound and must not block.
// It returns the error of work, or ErrBusy.
func (t *Ticket) Work(ctx context.Context, work func() error) error { return t.work(ctx, false, work) }

// WorkForWatcher is like Work, but passes the reads of the same tenant that wait for its share of the processors. A
// watcher that falls too far behind must list all keys again.
func (t *Ticket) WorkForWatcher(ctx context.Context, work func() error) error {
	return t.work(ctx, true, work)
}

func (t *Ticket) work(ctx context.Context, isUrgent bool, work func() error) error {
	if t == nil {
		return work()
	}
	if t.turn != nil {
		t.turn.end()
	}
	if t.tenant != "" {
		return t.workAsTenant(ctx, isUrgent, work)
	}
	return t.workInTurn(ctx, work)
}

func (t *Ticket) workInTurn(ctx context.Context, work func() error) error {
	next := &processorTurn{hold: Hold{Account: t.processors, Caller: t.Hold.Caller}}
	if err := next.hold.Reserve(ctx, 1, t.remainingWait()); err != nil {
		return err
	}
	t.turn, next.begun = next, time.Now()
	defer time.AfterFunc(sendingTime, next.end)
	return work()
}

// end releases the processor. If other reads wait, it first pauses for as long as the turn has lasted, so that the
// processor goes idle. Go polls the network only every 10 ms while any goroutine can run, and a small write needs
// several polls.
func (u *processorTurn) end() {
	u.ended.Do(func() {
		if u.hold.Account.HasWaiters() {
			time.AfterFunc(min(time.Since(u.begun), maxPause), u.hold.Release)
		} else {
			u.hold.Release()
		}
	})
}
