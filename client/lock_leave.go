package client

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
)

// notAcquired returns the error for a caller that timed out and definitely has no place in the queue.
func notAcquired(ctx context.Context, name string) error {
	err := ctx.Err()
	if err == nil {
		err = context.DeadlineExceeded
	}
	return &callError{ErrUnavailable, fmt.Errorf("gave up on %q: no service confirmed the lock in time: %w", name, err)}
}

// abandon leaves the queue after the wait for a lock has failed with why. It returns the error for the caller.
func (h *queueEntry) abandon(ctx context.Context, why error) error {
	h.cancel(why)
	cleanupCtx, cancel := context.WithTimeout(context.WithoutCancel(ctx), tryLimit)
	defer cancel()
	var err error
	if h.ownLease {
		_, err = h.c.Revoke(cleanupCtx, h.place.Lease)
	} else {
		err = h.releasePlace(cleanupCtx)
	}
	switch left := err == nil || errors.Is(err, ErrNotFound) || errors.Is(err, ErrConflict); {
	case left && errors.Is(why, ErrUnknown):
		// Whether or not the request for a place was applied, there is no place now.
		return notAcquired(ctx, h.place.Name)
	case left:
		return why
	}
	// The place may still acquire the lock, until its lease ends.
	return &callError{ErrUnknown, fmt.Errorf("%s; leaving the queue failed too: %w", cause(why), err)}
}

// releasePlace releases the place without revoking its lease, even if it is unknown whether the place was taken.
func (h *queueEntry) releasePlace(ctx context.Context) error {
	if h.place.Token == 0 {
		outcome, err := h.c.burn(ctx, h.key)
		if err != nil || outcome.Status == "burnt" {
			return err
		}
		var taken Place
		if json.Unmarshal(outcome.Result, &taken) == nil {
			h.place.Token = taken.Token
		}
	}
	if h.place.Token == 0 {
		q, err := h.c.readQueue(ctx, h.root, h.place.Name, nil)
		if err != nil {
			return err
		}
		place, ok := findPlace(q, func(p Place) bool { return p.Lease == h.place.Lease })
		if !ok {
			return nil
		}
		h.place.Token = place.Token
	}
	_, err := h.c.release(ctx, h.root, h.place.Name, h.Token(), nil)
	return err
}

var errReleased = errors.New("the lock was released")

// leave releases a held lock. It returns ErrConflict if the lock was already lost.
func (h *queueEntry) leave(ctx context.Context) error {
	before := context.Cause(h.ctx)
	h.cancel(errReleased)
	var err error
	if h.ownLease {
		_, err = h.c.Revoke(ctx, h.place.Lease)
	} else {
		_, err = h.c.release(ctx, h.root, h.place.Name, h.Token(), nil)
	}
	if errors.Is(err, ErrNotFound) {
		return &callError{ErrConflict, fmt.Errorf("%q was already lost: %w", h.place.Name, err)}
	}
	if err == nil && errors.Is(before, errKeyGone) {
		return before
	}
	return err
}
