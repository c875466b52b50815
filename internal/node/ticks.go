package node

import (
	"time"

	"paxos/internal/base/tuning"
)

// restAfter is the number of ticks without a protocol event after which a loop rests (see restingClock).
const restAfter = 50

// restingClock times the ticks of a loop. All loops of a process tick at the same moments. An idle loop rests: it wakes
// only once every restTicks ticks, and then runs the ticks that it has missed.
type restingClock struct {
	period     time.Duration
	restTicks  int
	timer      *time.Timer
	last       int64 // the number of the last tick that was taken
	quietTicks int   // ticks since the last event
}

func newRestingClock(period time.Duration, rest int) *restingClock {
	last, wait := tuning.OwnPeriods(period)
	return &restingClock{period: period, restTicks: rest, last: last, timer: time.NewTimer(wait)}
}

// ticksPerWakeUp returns the number of ticks between two wake-ups.
func (c *restingClock) ticksPerWakeUp() int {
	if c.quietTicks >= restAfter {
		return c.restTicks
	}
	return 1
}

func (c *restingClock) isResting() bool { return c.ticksPerWakeUp() > 1 }

// take returns the number of ticks that are due. As with a time.Ticker, a loop that was delayed loses ticks: its peers
// were probably delayed too, and must not appear silent.
func (c *restingClock) take() int {
	now, _ := tuning.OwnPeriods(c.period)
	limit := c.ticksPerWakeUp()
	if c.isResting() {
		limit++ // a rest may end just before a tick, and the next rest just after one
	}
	ticks := int(min(now-c.last, int64(limit)))
	c.last, c.quietTicks = now, c.quietTicks+ticks
	return ticks
}

// arm sets the timer for the next wake-up. A resting loop wakes together with other processes, but an active loop does
// not: two proposers that ticked at the same moments would duel whenever they drew the same backoff.
func (c *restingClock) arm() {
	_, wait := tuning.OwnPeriods(c.period)
	if c.isResting() {
		wait = tuning.UntilNext(c.period * time.Duration(c.restTicks))
	}
	c.timer.Reset(wait)
}

// wake ends a rest.
func (c *restingClock) wake() {
	resting := c.isResting()
	if c.quietTicks = 0; resting {
		c.arm()
	}
}
