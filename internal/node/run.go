package node

import (
	"context"
	"runtime"
	"time"
)

// Run moves the loop until ctx ends (the error is then nil) or until it must
// not go on: a failed write or sync, or a broken invariant.
func (l *Loop) Run(ctx context.Context) error {
	defer l.stop()
	if l.opts.RestTicks > 0 {
		return l.runResting(ctx)
	}
	ticker := time.NewTicker(l.opts.Tick)
	defer ticker.Stop()
	var batch []Item
	for {
		ticks := 0
		select {
		case <-ctx.Done():
			return nil
		case <-ticker.C:
			ticks = 1
		case <-l.inbox.wake:
		}
		// Those who can run now have something to say too, mostly: a turn for
		// each of them would cost a message and a sync each.
		runtime.Gosched()
		batch = dropSuperseded(l.inbox.take(batch))
		if len(batch) == 0 && ticks == 0 {
			continue // a tick took what it was woken for
		}
		if err := l.Turn(batch, ticks); err != nil {
			return err
		}
	}
}

// runResting is Run with a restingClock.
func (l *Loop) runResting(ctx context.Context) error {
	clock := newRestingClock(l.opts.Tick, l.opts.RestTicks)
	defer clock.timer.Stop()
	var batch []Item
	for {
		ticks := 0
		select {
		case <-ctx.Done():
			return nil
		case <-clock.timer.C:
			ticks = clock.take()
			clock.arm()
		case <-l.inbox.wake:
			runtime.Gosched() // as in Run
		}
		batch = dropSuperseded(l.inbox.take(batch))
		if clock.step() > 1 && len(batch) > 0 {
			// Missed ticks come first, or they would shorten the timeouts of the new requests.
			if ticks += clock.take(); ticks > 0 {
				if err := l.Turn(nil, ticks); err != nil {
					return err
				}
			}
			ticks = 0
		}
		if len(batch) == 0 && ticks == 0 {
			continue
		}
		if err := l.Turn(batch, ticks); err != nil {
			return err
		}
		if len(l.sum.Events) > 0 {
			clock.wake()
		}
	}
}
