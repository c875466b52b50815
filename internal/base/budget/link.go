package budget

import (
	"io"
	"sync/atomic"
	"time"
)

const (
	// StallLimit is how long a network peer may take for one part of a transfer while other callers lack memory. After
	// that, the transfer is aborted (cut), which frees the memory reserved for it.
	StallLimit         = 3 * time.Second
	stallCheckInterval = 100 * time.Millisecond
)

// epoch is the origin of the monotonic times in Link.since. Stored times have their lowest bit set, so they are never
// 0.
var epoch = time.Now()

// Link tells an account how long a holder has been waiting for its network peer, so that the account can abort a
// stalled transfer and reclaim its memory. A nil link ignores all calls.
type Link struct {
	// Cut makes the transfer fail, so that the holder releases its bytes. It is called in a goroutine of its own.
	Cut   func()
	since atomic.Int64 // when the current part began, relative to epoch; 0 between transfers
}

// Begin marks the start of a read or write of one part, of about 64 KiB at most.
func (l *Link) Begin() {
	if l != nil {
		l.since.Store(int64(time.Since(epoch)) | 1)
	}
}

// End marks the end of the transfer.
func (l *Link) End() {
	if l != nil {
		l.since.Store(0)
	}
}

// LinkReader reads from a link's peer. Progress is counted only in steps of FreeBytes (16 KiB), so a sender that
// trickles single bytes counts as stalled.
type LinkReader struct {
	Link *Link // nil while nothing is held
	In   io.Reader

	// Since the last progress:
	read   int
	waited time.Duration
}

// Read implements io.Reader.
func (r *LinkReader) Read(b []byte) (int, error) {
	if r.Link == nil {
		r.read, r.waited = 0, 0
		return r.In.Read(b)
	}
	start := time.Since(epoch) - r.waited
	r.Link.since.Store(int64(start) | 1)
	defer r.Link.End()
	n, err := r.In.Read(b)
	if r.read, r.waited = r.read+n, time.Since(epoch)-start; r.read >= FreeBytes {
		r.read, r.waited = 0, 0
	}
	return n, err
}

// scheduleStallCheck schedules cutStalled. Call it with a.mu held, when a caller lacks room.
func (a *Account) scheduleStallCheck() {
	if a.stallTimer == nil && (len(a.linkedHolds) > 0 || len(a.queue) > 0) {
		a.stallTimer = time.AfterFunc(stallCheckInterval, a.cutStalled)
	}
}

// cutStalled aborts the transfers that have stalled for StallLimit. It repeats while there are waiters.
func (a *Account) cutStalled() {
	a.mu.Lock()
	defer a.mu.Unlock()
	for h := range a.linkedHolds {
		if since := h.Link.since.Load(); since != 0 && time.Since(epoch)-time.Duration(since) >= StallLimit {
			h.Link.End()
			go h.Link.Cut()
		}
	}
	if a.stallTimer = nil; len(a.queue) > 0 {
		a.scheduleStallCheck()
	}
}
