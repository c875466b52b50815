package client

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"net/http"
	"slices"

	"paxos/internal/wire/httpcall"
)

// Election chooses one leader at a time among any number of processes. It is a lock whose holder
// publishes a value that others can observe.
type Election struct {
	c    *Client
	name string
}

// Election returns a handle for the named election. It sends no request.
func (c *Client) Election(name string) Election { return Election{c, name} }

// Leadership is a won election. It is renewed, and can be lost, like a [Lock].
type Leadership struct{ queueEntry }

// Campaign waits until the caller is the leader or ctx ends, like [Client.Lock]. Observers see value.
func (e Election) Campaign(ctx context.Context, value string, opts ...LockOption) (*Leadership, error) {
	h, err := e.c.acquire(ctx, "/election/", e.name, append(slices.Clip(opts), Owner(value)))
	if err != nil {
		return nil, err
	}
	return &Leadership{*h}, nil
}

// Proclaim changes the leader's value. It returns [ErrConflict] if the leadership was lost.
func (l *Leadership) Proclaim(ctx context.Context, value string, opts ...WriteOption) (p Placed, err error) {
	path, err := queuePath(l.pathPrefix, l.place.Name)
	if err != nil {
		return p, err
	}
	req := writeRequest(http.MethodPut, path, []byte(value), opts)
	req.query.Set("token", number(l.Token()))
	req.header.Set("Content-Type", "application/octet-stream")
	err = l.c.write(ctx, req, &p)
	return p, err
}

// Resign passes the leadership to the next candidate. It returns [ErrConflict] if the leadership
// was already lost.
func (l *Leadership) Resign(ctx context.Context) error { return l.leave(ctx) }

// Queue returns the leader and the waiting candidates.
func (e Election) Queue(ctx context.Context, opts ...ReadOption) (q Queue, err error) {
	return e.c.readQueue(ctx, "/election/", e.name, opts)
}

// Leader returns the leader, or [ErrNotFound] if there is none.
func (e Election) Leader(ctx context.Context, opts ...ReadOption) (Place, error) {
	q, err := e.Queue(ctx, opts...)
	switch {
	case err != nil:
		return Place{}, err
	case q.Holder == nil:
		return Place{}, httpcall.NewError(ErrNotFound, fmt.Errorf("nobody leads %q", e.name))
	}
	return *q.Holder, nil
}

// Release removes the leader or candidate with the token, even if it is another process. It returns
// [ErrConflict] if nobody has the token.
func (e Election) Release(ctx context.Context, token uint64, opts ...WriteOption) (Placed, error) {
	return e.c.release(ctx, "/election/", e.name, token, opts)
}

// Observe yields the current leader, and then again whenever the leader or its value changes. It
// may skip a leader that lasts only a moment. A Place whose Held is false means that there is no
// leader. When ctx ends, Observe yields an error and stops.
func (e Election) Observe(ctx context.Context) iter.Seq2[Place, error] {
	return e.ObserveWithStatus(ctx, func(error) {})
}

// ObserveWithStatus is like [Election.Observe], and also reports whether the last leader may be out of date. It calls
// status with the error when a service fails, and with nil when a service reports progress. status runs in the
// goroutine that ranges over the result.
func (e Election) ObserveWithStatus(ctx context.Context, status func(error)) iter.Seq2[Place, error] {
	return func(yield func(Place, error) bool) {
		var last *Place
		for {
			q, err := e.Queue(ctx)
			for err != nil && ctx.Err() == nil && e.c.isTransient(err) {
				status(err)
				if httpcall.IsCertificateRefused(err) { // Queue has returned at once
					sleepJitter(ctx, longestPause)
				}
				q, err = e.Queue(ctx)
			}
			if err != nil {
				yield(Place{}, err)
				return
			}
			current := Place{Name: e.name}
			if q.Holder != nil {
				current = *q.Holder
			}
			if last == nil || last.Token != current.Token || last.Value != current.Value {
				if last = &current; !yield(current, nil) {
					return
				}
			}
			if err := e.awaitChange(ctx, q, status); err != nil {
				yield(Place{}, err)
				return
			}
		}
	}
}

// awaitChange waits until q's leader or its value may have changed. It ignores waiting candidates.
func (e Election) awaitChange(ctx context.Context, q Queue, status func(error)) error {
	opts := []WatchOption{WatchFrom(q.Revision + 1), OnTrouble(status), OnProgress(func(Progress) { status(nil) })}
	for changes, err := range e.c.Watch(ctx, Prefix("elections/"+e.name+"/"), opts...) {
		switch {
		case errors.Is(err, ErrCompacted):
			return nil // the change may be in the compacted history
		case err != nil:
			return err
		case q.Holder == nil, slices.ContainsFunc(changes.Events, func(k KeyEvent) bool { return k.Key == q.Holder.Key }):
			return nil
		}
	}
	return ctx.Err()
}
