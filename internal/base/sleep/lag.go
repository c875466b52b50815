package sleep

import (
	"context"
	"runtime"
	"sync"
	"time"
)

// lagStep is the period of a Lag's probe.
const lagStep = 250 * time.Millisecond

// Lag measures the time that a process loses because its goroutines wait for a processor. That time says nothing about
// its peers, so it must not count towards their timeouts. The zero value is ready to use.
//
// A probe sleeps for lagStep, and then queues behind all runnable goroutines. Any delay beyond lagStep counts as lost.
// The probe runs only while a Stopwatch is running.
type Lag struct {
	mu          sync.Mutex
	stopwatches int
	lost        time.Duration // total time lost in finished probe periods
	due         time.Time     // when the current probe period should end; zero if no probe runs
	timer       *time.Timer
}

// Stopwatch measures elapsed time, minus the time that the process has lost. Call Stop when done.
type Stopwatch struct {
	lag   *Lag
	begun time.Time
	lost  time.Duration // the Lag's lost time when the stopwatch started
}

// Start returns a running stopwatch.
func (l *Lag) Start() Stopwatch {
	l.mu.Lock()
	defer l.mu.Unlock()
	now := time.Now()
	if l.stopwatches++; l.due.IsZero() {
		l.due, l.timer = now.Add(lagStep), time.AfterFunc(lagStep, l.probe)
	}
	return Stopwatch{l, now, l.lostUntil(now)}
}

func (l *Lag) lostUntil(now time.Time) time.Duration { return l.lost + max(now.Sub(l.due), 0) }

func (l *Lag) probe() {
	runtime.Gosched()
	l.mu.Lock()
	defer l.mu.Unlock()
	now := time.Now()
	if l.lost, l.due = l.lostUntil(now), (time.Time{}); l.stopwatches > 0 {
		l.due = now.Add(lagStep)
		l.timer.Reset(lagStep)
	}
}

// Elapsed returns the time since Start, without what the process has lost.
func (s Stopwatch) Elapsed() time.Duration {
	s.lag.mu.Lock()
	defer s.lag.mu.Unlock()
	now := time.Now()
	return now.Sub(s.begun) - (s.lag.lostUntil(now) - s.lost)
}

// Stop ends the measurement. Elapsed is meaningless afterwards.
func (s Stopwatch) Stop() {
	s.lag.mu.Lock()
	defer s.lag.mu.Unlock()
	s.lag.stopwatches--
}

// WithTimeout is like context.WithTimeout, but measures the limit with a Stopwatch. The context has no deadline.
func (l *Lag) WithTimeout(parent context.Context, limit time.Duration) (context.Context, context.CancelFunc) {
	ctx, cancel := context.WithCancel(parent)
	watch := l.Start()
	var mu sync.Mutex // guards timer and stopped
	var timer *time.Timer
	stopped := false
	mu.Lock()
	defer mu.Unlock()
	timer = time.AfterFunc(limit, func() {
		mu.Lock()
		defer mu.Unlock()
		if stopped {
			return
		} else if left := limit - watch.Elapsed(); left > 0 {
			timer.Reset(left)
		} else {
			cancel()
		}
	})
	return ctx, func() {
		cancel()
		mu.Lock()
		defer mu.Unlock()
		if !stopped {
			stopped = true
			timer.Stop()
			watch.Stop()
		}
	}
}
