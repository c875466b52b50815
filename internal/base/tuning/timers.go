package tuning

import "time"

// epoch is the moment from which all aligned timers of the process count.
var epoch = time.Now()

// Periods returns how many periods have passed since the process started.
func Periods(period time.Duration) int64 {
	since := time.Since(epoch)
	return int64((since - intoPeriod(since, period)) / period)
}

// intoPeriod returns since modulo period. since is negative by the clock of testing/synctest.
func intoPeriod(since, period time.Duration) time.Duration { return (since%period + period) % period }

// UntilNext returns the time until the next multiple of period since the process started. Timers that are set to it
// fire together, so an idle process wakes once for all of them.
func UntilNext(period time.Duration) time.Duration {
	return period - intoPeriod(time.Since(epoch), period)
}
