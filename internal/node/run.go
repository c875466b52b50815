package node

import (
	"context"
	"runtime"
)

// Run drives the loop. It returns nil when ctx ends, or an error if a write or sync fails or an invariant is broken.
//
// To save CPU, the clock of an idle loop rests: it fires only every Options.RestTicks ticks, and the loop then runs the
// ticks that it has missed.
func (l *Loop) Run(ctx context.Context) error {
	defer l.stop()
	clock := newRestingClock(l.opts.Tick, max(1, l.opts.RestTicks))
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
			// Yield: other runnable goroutines probably have messages too, and each extra turn costs a sync.
			runtime.Gosched()
		}
		batch = dropSuperseded(l.inbox.take(batch))
		if clock.isResting() && len(batch) > 0 {
			// Missed ticks come first, or they would shorten the timeouts of the new requests.
			if err := l.turnIfDue(clock, nil, ticks+clock.take()); err != nil {
				return err
			}
			ticks = 0
		}
		if err := l.turnIfDue(clock, batch, ticks); err != nil {
			return err
		}
	}
}

// turnIfDue runs a turn if there are items or ticks, and ends the clock's rest if the role has work.
func (l *Loop) turnIfDue(clock *restingClock, batch []Item, ticks int) error {
	if len(batch) == 0 && ticks == 0 {
		return nil
	}
	err := l.Turn(batch, ticks)
	if len(l.effects.Events) > 0 || clock.isResting() && l.opts.NeedsTicks != nil && l.opts.NeedsTicks() {
		clock.wake()
	}
	return err
}
