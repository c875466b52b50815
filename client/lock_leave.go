package client

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"

	"paxos/internal/wire/httpcall"
)

// A caller that holds a lock, or waits for it, has a place in the lock's queue. A token identifies the place, and a
// lease keeps it alive. This file gives up that place: by revoking the lease if it was granted only for the lock, and
// otherwise by releasing the token.

// notAcquired returns the error for a caller that timed out and definitely has no place in the queue.
func notAcquired(ctx context.Context, name string) error {
	err := ctx.Err()
	if err == nil {
		err = context.DeadlineExceeded
	}
	return httpcall.NewError(ErrUnavailable,
		fmt.Errorf("gave up on %q: no service confirmed the lock in time: %w", name, err))
}

// abandon leaves the queue after the wait for a lock has failed with the error why. It returns the error for the
// caller.
func (e *queueEntry) abandon(ctx context.Context, why error) error {
	e.cancel(why)
	cleanupCtx, cancel := context.WithTimeout(context.WithoutCancel(ctx), shortTimeout)
	defer cancel()
	var err error
	if e.ownLease {
		_, err = e.c.Revoke(cleanupCtx, e.place.Lease)
	} else {
		err = e.releasePlace(cleanupCtx)
	}
	switch left := err == nil || errors.Is(err, ErrNotFound) || errors.Is(err, ErrConflict); {
	case left && errors.Is(why, ErrUnknown):
		// Whether or not the request for a place was applied, there is no place now.
		return notAcquired(ctx, e.place.Name)
	case left:
		return why
	}
	// The place may still acquire the lock, until its lease ends.
	return httpcall.NewError(ErrUnknown, fmt.Errorf("%s; leaving the queue failed too: %w", httpcall.Cause(why), err))
}

// releasePlace releases the place without revoking its lease, even if it is unknown whether the place was taken.
func (e *queueEntry) releasePlace(ctx context.Context) error {
	if e.place.Token == 0 {
		// The answer with the token never came. Cancel the request, or learn the token if it was already applied.
		outcome, err := e.c.burn(ctx, e.key)
		if err != nil || outcome.Status == "burnt" {
			return err
		}
		var taken Place
		if json.Unmarshal(outcome.Result, &taken) == nil {
			e.place.Token = taken.Token
		}
	}
	if e.place.Token == 0 {
		q, err := e.c.readQueue(ctx, e.pathPrefix, e.place.Name, nil)
		if err != nil {
			return err
		}
		place, ok := findPlace(q, func(p Place) bool { return p.Lease == e.place.Lease })
		if !ok {
			return nil
		}
		e.place.Token = place.Token
	}
	_, err := e.c.release(ctx, e.pathPrefix, e.place.Name, e.Token(), nil)
	return err
}

var errReleased = errors.New("the lock was released")

// leave releases a held lock. It returns ErrConflict if the lock was already lost.
func (e *queueEntry) leave(ctx context.Context) error {
	before := context.Cause(e.ctx)
	e.cancel(errReleased)
	var err error
	if e.ownLease {
		_, err = e.c.Revoke(ctx, e.place.Lease)
	} else {
		_, err = e.c.release(ctx, e.pathPrefix, e.place.Name, e.Token(), nil)
	}
	if errors.Is(err, ErrNotFound) {
		return httpcall.NewError(ErrConflict, fmt.Errorf("%q was already lost: %w", e.place.Name, err))
	}
	if err == nil && errors.Is(before, errKeyGone) {
		return before
	}
	return err
}
