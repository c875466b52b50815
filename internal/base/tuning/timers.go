package tuning

import "time"

// A Grid divides time into periods, from an origin on. Timers that are set by one grid fire together. It follows the
// monotonic clock, so setting the wall clock does not move it.
type Grid struct{ origin time.Time }

var (
	// OwnGrid begins at the start of this process, so no other process shares it.
	OwnGrid = Grid{time.Now()}
	// sharedGrid begins at the last full second of the wall clock before that.
	sharedGrid = Grid{OwnGrid.origin.Add(-time.Duration(OwnGrid.origin.Nanosecond()))}
)

// Periods returns how many periods have passed.
func (g Grid) Periods(period time.Duration) int64 {
	since := time.Since(g.origin)
	return int64((since - intoPeriod(since, period)) / period)
}

// UntilNext returns the time until the next period begins.
func (g Grid) UntilNext(period time.Duration) time.Duration {
	return period - intoPeriod(time.Since(g.origin), period)
}

// intoPeriod returns since modulo period. since is negative by the clock of testing/synctest.
func intoPeriod(since, period time.Duration) time.Duration { return (since%period + period) % period }

// UntilNext is for the timers of an idle node. Its grid is the same in all processes whose clocks agree, so a process
// wakes once for all its timers, and for the messages that the others send at theirs.
func UntilNext(period time.Duration) time.Duration { return sharedGrid.UntilNext(period) }
