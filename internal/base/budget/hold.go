package budget

import (
	"context"
	"errors"
	"math"
	"time"

	"paxos/internal/base/timing"
)

var (
	// ErrBusy means that a caller's turn has not come in time. A later attempt may succeed.
	ErrBusy = errors.New("other requests are using this node's memory or processors")
	// ErrTooLarge means that a reservation can never fit.
	ErrTooLarge = errors.New("the answer needs more memory than this node has for all its callers")
)

// Forever makes Reserve wait until its context ends.
const Forever time.Duration = math.MaxInt64

// Hold is a reservation in an Account. Set its fields, reserve before you allocate, and release it when you are done.
// Its methods may be called concurrently. It must not be copied after its first use.
type Hold struct {
	Account *Account
	Caller  string // the user, or else the connection
	Urgent  bool   // it is served first, and may use the account's spare part
	Link    *Link  // lets the account abort a stalled transfer; nil if there is no network peer

	// Account.mu guards the rest.
	owner string // the value of Caller when the first bytes were reserved
	// main and spare are the bytes held in the account's main part, and in its spare part for small and urgent holds.
	main, spare int64
}

// Try reserves n more bytes if that needs no wait, and reports whether it did. If others wait, it joins the queue and
// withdraws at once, because the queue's fair order may put it first. withdraw returns false if it was served.
func (h *Hold) Try(n int64) bool {
	a := h.Account
	if a == nil || n <= 0 {
		return true
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	if h.main+h.spare+n > a.mainSize() {
		return false
	}
	if a.grant(h, n, len(a.queue) == 0) || len(a.queue) > 0 && !a.withdraw(a.enqueue(h, n)) {
		return true
	}
	a.scheduleStallCheck()
	return false
}

// tryWithin is like Try, but fails if the main part would become more than eighths/8 full. Use it only on accounts
// without waiters.
func (h *Hold) tryWithin(n, eighths int64) bool {
	a := h.Account
	if a == nil {
		return true
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.main+n <= a.mainSize()/8*eighths && a.grant(h, n, true)
}

// Reserve waits for n more bytes. It returns ErrTooLarge if they can never fit, and ErrBusy if ctx ends, or the wait
// exceeds patience.
//
// A hold that already has bytes may wait only if its total fits together with the bytes that all waiters hold.
// Otherwise it gets ErrBusy at once. So the last such waiter can always be served, and holders cannot deadlock.
func (h *Hold) Reserve(ctx context.Context, n int64, patience time.Duration) error {
	w, err := h.startWait(n)
	if w == nil {
		return err
	}
	defer TimingOf(ctx).Begin().End(timing.Turn)
	timer := time.NewTimer(patience)
	defer timer.Stop()
	select {
	case <-w.granted:
		return nil
	case <-timer.C:
	case <-ctx.Done():
	}
	a := h.Account
	a.mu.Lock()
	defer a.mu.Unlock()
	if !a.withdraw(w) {
		return nil
	}
	a.refused++
	return ErrBusy
}

// startWait returns a waiter, unless the result of Reserve is known at once.
func (h *Hold) startWait(n int64) (*waiter, error) {
	a := h.Account
	if a == nil || n <= 0 {
		return nil, nil
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	switch {
	case h.main+h.spare+n > a.mainSize():
		return nil, ErrTooLarge
	case len(a.queue) == 0 && a.grant(h, n, true):
		return nil, nil
	case h.main > 0 && a.heldByWaiters+h.main+n > a.mainSize():
		a.refused++
		return nil, ErrBusy
	}
	defer a.scheduleStallCheck()
	return a.enqueue(h, n), nil
}

// Force counts n more bytes even if they do not fit. It is for memory that is already allocated, and that is limited
// elsewhere.
func (h *Hold) Force(n int64) {
	if a := h.Account; a != nil && n > 0 {
		a.mu.Lock()
		defer a.mu.Unlock()
		a.add(h, n, 0)
	}
}

// Return releases up to n bytes.
func (h *Hold) Return(n int64) {
	if a := h.Account; a != nil && n > 0 {
		a.mu.Lock()
		defer a.mu.Unlock()
		spare := min(n, h.spare)
		a.add(h, -min(n-spare, h.main), -spare)
		a.serve()
	}
}

// Release releases all bytes. The hold can be used again.
func (h *Hold) Release() { h.Return(math.MaxInt64) }
