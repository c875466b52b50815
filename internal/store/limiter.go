package store

import (
	"sync"
	"sync/atomic"
	"time"

	"paxos/internal/node/serve"
	"paxos/paxos"
)

// limiter bounds how many commands wait at a client service: as many as the
// cluster lately settled in half of the time that a request waits (Little's law).
// So an admitted command is settled in time, and the others are refused at once.
//
// It learns only while it is well used, because an idle cluster does not show how
// much it can settle. A large command counts as many small ones: a few hundred
// that fill a disk for seconds would otherwise all time out and be sent again.
type limiter struct {
	soon    time.Duration // half of what a request waits
	waiting atomic.Int64  // the charge of all admitted commands
	small   atomic.Int64  // admitted commands of charge 1
	bound   atomic.Int64

	mu      sync.Mutex // guards the present period
	since   time.Time
	settled int64
	peak    int64   // of waiting
	best    float64 // charge settled in a second, the best of the last periods
}

// Bounds of the limiter.
const (
	mostWaiting    = 1 << 16
	firstBound     = 4096 // while nothing is known of the cluster
	leastBound     = 256
	period         = 100 * time.Millisecond
	bestRemembered = 2 * time.Second
	// MostOfOne is the charge that one stream of commands may have waiting.
	MostOfOne = 512
)

// Charge is what a command of so many bytes counts: 2 KiB take a cluster as long
// as one more small command.
func Charge(size int) int64 { return 1 + int64(size)>>11 }

func newLimiter(timeout time.Duration) *limiter {
	l := &limiter{soon: timeout / 2, since: time.Now()}
	l.bound.Store(firstBound)
	return l
}

// admit lets a command in while there is room, and a few small ones whatever the
// large ones take. Each admitted command must be released.
func (l *limiter) admit(charge int64) bool {
	before := l.waiting.Add(charge) - charge
	if before == 0 {
		l.begin() // an idle time says nothing of what can be settled
	}
	if before > 0 && before >= l.bound.Load() && (charge > 1 || l.small.Load() >= leastBound) {
		l.waiting.Add(-charge)
		return false
	}
	if charge == 1 {
		l.small.Add(1)
	}
	return true
}

func (l *limiter) begin() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.since, l.settled, l.peak = time.Now(), 0, 0
}

// release takes a command out, settled or not.
func (l *limiter) release(charge int64, settled bool) {
	if charge == 1 {
		l.small.Add(-1)
	}
	waiting := l.waiting.Add(-charge) + charge
	now := time.Now()
	l.mu.Lock()
	defer l.mu.Unlock()
	l.peak = max(l.peak, waiting)
	if settled {
		l.settled += charge
	}
	took := now.Sub(l.since)
	if took < period {
		return
	}
	if l.peak > l.bound.Load()/2 {
		// A cluster that elects a leader settles nothing for a while.
		kept := l.best * max(0, 1-float64(took)/float64(bestRemembered))
		l.best = max(kept, float64(l.settled)/took.Seconds())
		l.bound.Store(min(mostWaiting, max(leastBound, int64(l.best*l.soon.Seconds()))))
	}
	l.since, l.settled, l.peak = now, 0, 0
}

// CheckRoom refuses a large request while the limiter would refuse its command. Call it before decoding the request:
// under overload, decoding requests only to refuse them would take the CPU that the admitted ones need.
func (s *Store) CheckRoom(requestBytes int) error {
	if requestBytes > serve.SmallBodyBytes && s.limiter.waiting.Load() >= s.limiter.bound.Load() {
		return serve.Refused(paxos.Overloaded, 0, 0)
	}
	return nil
}

// ShareOfOne is the charge that one stream of commands may have waiting now: what
// the others leave, at most MostOfOne.
func (s *Store) ShareOfOne() int64 {
	return max(1, min(MostOfOne, s.limiter.bound.Load()-s.limiter.waiting.Load()))
}

// Waiting is the charge of all commands that are on their way.
func (s *Store) Waiting() int64 { return s.limiter.waiting.Load() }
