package store

import (
	"sync"
	"sync/atomic"
	"time"
)

const (
	// bypassPeriod is how often the limit on the bytes in flight is recomputed. That limit is never below
	// minBypassBytes.
	bypassPeriod   = 100 * time.Millisecond
	minBypassBytes = 256 << 10
)

// bypass lets small commands skip the window, the queue that limits the bytes of writes in flight (see window.go). The
// bytes in flight through the bypass are limited to the bytes that it delivered in the last bypassPeriod. A command
// counts as delivered once its outcome is known. Small commands beyond that limit are a backlog, and wait in the
// window.
type bypass struct {
	// inflight is the bytes in flight, size is the current limit on them, and maxSize is the upper bound of size.
	maxSize        int64
	inflight, size atomic.Int64

	mu sync.Mutex
	// since is the start of the current period, and delivered counts the bytes delivered in it. mu guards both.
	since     time.Time
	delivered int64
}

// enter reports whether a command may skip the window. A renewal of leases (urgent) always may, and is not counted. If
// enter returns true, the caller must hand the command to the batcher, which calls leave.
func (b *bypass) enter(sub *Submission) bool {
	if sub.urgent {
		return true
	}
	if len(sub.Body) > smallCommand || sub.NoWait || b.inflight.Load() >= max(b.size.Load(), minBypassBytes) {
		return false
	}
	sub.bypassed = sub.cost()
	b.inflight.Add(sub.bypassed)
	return true
}

// leave releases the bytes of a settled command, and recomputes the limit once per bypassPeriod.
func (b *bypass) leave(bytes int64, delivered bool) {
	b.inflight.Add(-bytes)
	b.mu.Lock()
	defer b.mu.Unlock()
	if delivered {
		b.delivered += bytes
	}
	if took := time.Since(b.since); took >= bypassPeriod {
		b.size.Store(min(b.delivered*int64(bypassPeriod)/int64(took), b.maxSize))
		b.since, b.delivered = time.Now(), 0
	}
}
