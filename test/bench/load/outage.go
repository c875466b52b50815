package load

import (
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"paxos/test/bench/system"
)

// Outage records when writes succeed, and finds the longest time without a success.
type Outage struct {
	mu    sync.Mutex
	acked []time.Time
}

// RecordAck records a successful write.
func (o *Outage) RecordAck(at time.Time) {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.acked = append(o.acked, at)
}

// Longest returns the longest gap without a success that began or ended between two moments. A gap that is still open
// at the second moment counts up to that moment.
func (o *Outage) Longest(from, to time.Time) time.Duration {
	o.mu.Lock()
	defer o.mu.Unlock()
	slices.SortFunc(o.acked, time.Time.Compare)
	// A gap that began before the first moment counts in full.
	last, longest := from, time.Duration(0)
	for _, at := range o.acked {
		switch {
		case !at.After(from):
			last = at
		case at.After(to):
			return max(longest, to.Sub(last))
		default:
			longest, last = max(longest, at.Sub(last)), at
		}
	}
	return max(longest, to.Sub(last))
}

// UseSurvivingUser finds a user that can still reach a server, and makes all workers read their keys back through it,
// because the users of a dead server cannot read. The load must have stopped.
func (c *UserPool) UseSurvivingUser(ctx context.Context) error {
	for _, w := range c.workers {
		tryCtx, cancel := context.WithTimeout(ctx, time.Second)
		_, err := w.user.Get(tryCtx, key(w.id, 0))
		cancel()
		if err == nil || errors.Is(err, system.ErrMissing) {
			for _, other := range c.workers {
				other.user, other.reader = w.user, w.user
			}
			c.sharesOneUser = true
			return nil
		}
	}
	return errors.New("no user reaches a server any more")
}
