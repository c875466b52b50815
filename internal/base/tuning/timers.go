package tuning

import "time"

var (
	started = time.Now()
	// epoch is the moment from which periods are counted: the last full second before the start. It has a monotonic
	// reading, so setting the wall clock does not move the periods.
	epoch = started.Add(-time.Duration(started.Nanosecond()))
)

// Periods returns how many periods have passed since the epoch.
func Periods(period time.Duration) int64 {
	passed, _ := divide(time.Since(epoch), period)
	return passed
}

// UntilNext returns the time until the next period begins. Timers that are set with it fire together, so an idle
// process wakes once for all of them. If the period divides a second, the timers of all processes with synchronised
// clocks fire together too, so their messages arrive while the receivers are awake.
func UntilNext(period time.Duration) time.Duration {
	_, left := divide(time.Since(epoch), period)
	return left
}

// OwnPeriods is like Periods and UntilNext, but for periods that are not aligned with other processes. They begin
// earlier than the aligned periods, by an offset that depends on the process's start time. The offset is at most three
// quarters of a period. So no period begins just after a timer set with UntilNext, which may fire a little late.
func OwnPeriods(period time.Duration) (passed int64, untilNext time.Duration) {
	return divide(time.Since(epoch)+started.Sub(epoch)%(period-period/4), period)
}

// divide returns the number of whole periods in since, and the time left in the current period. since is negative under
// the fake clock of testing/synctest.
func divide(since, period time.Duration) (passed int64, left time.Duration) {
	into := (since%period + period) % period
	return int64((since - into) / period), period - into
}
