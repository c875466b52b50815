package store

import (
	"context"
	"errors"
	"fmt"
	"net/url"
	"time"

	"paxos/internal/base/budget"
	"paxos/internal/kv"
	"paxos/internal/node/serve"
	"paxos/paxos"
)

// A lock or an election is a queue of keys, called places. The first place holds the lock, or leads. A client service
// writes the queue, and a learner reports when a place has become the first. A place has a token, which identifies it,
// and a lease, with which it ends.

// defaultTTL is the time to live, in ms, of a lease that Acquire grants.
const defaultTTL = 30000

// Place is a place in a queue. Held is true if it is the first. If it has left the queue, Held is false and Ahead is 0.
type Place struct {
	kv.Place
	Held bool
}

// PlaceResult is a place in the queue of a lock or an election, after a command about that place.
type PlaceResult struct {
	Place
	Command  serve.Command
	Revision kv.Revision
}

// Acquire is a request for a place in a queue.
type Acquire struct {
	kv.Acquire
	Stay   bool // keep the place after the timeout
	NoWait bool // with Stay: return at once
}

// QueuePath returns the REST path of a queue.
func QueuePath(q kv.Queue, name string) string {
	if q == kv.Elections {
		return "/election/" + url.PathEscape(name)
	}
	return "/lock/" + url.PathEscape(name)
}

// Acquire takes a place in a queue, and waits until that place is the first. At the timeout, or when ctx ends, it gives
// the place up unless request.Stay is set.
func (s *Store) Acquire(ctx context.Context, call Call, request Acquire) (PlaceResult, error) {
	deadline := time.Now().Add(s.Timeout(call.Timeout))
	if request.TTL == 0 && request.Lease == 0 {
		request.TTL = defaultTTL
	}
	applied, err := s.doUnchecked(context.WithoutCancel(ctx), call, request.Acquire)
	if err == nil && applied.Failure != nil && applied.Failure.Code == kv.FailTTL && request.TTL == 0 {
		applied.Failure = &kv.Failure{Code: kv.FailNoLease,
			Detail: fmt.Sprintf("there is no lease %v, and the request has no ttl for a new one", request.Lease)}
	}
	out, err := placeResult(&applied, err)
	if err != nil || !out.Held && request.Stay && request.NoWait {
		return out, err
	}
	if fresh, mayBeOld := s.freshnessOfResult(ctx, applied.Command); !out.Held || mayBeOld {
		out.Place, err = s.Reads.Place(ctx, Read{Caller: call.Caller, Freshness: fresh, Timeout: time.Until(deadline)},
			request.Queue, out.Place)
		budget.TimingOf(ctx).Restart() // the caller has asked for this wait
	}
	switch {
	case ctx.Err() != nil && !request.Stay:
		// Give the place up, unless the request has an idempotency key and no lease of the caller's. Another request
		// with that key may have been told that it holds the lock, and a lease that was granted for the place expires
		// by itself.
		if call.Key == "" || request.Lease != 0 {
			return out, errors.Join(ctx.Err(),
				s.abandon(call.Caller, kv.Release{Queue: request.Queue, Name: request.Name,
					Token: applied.Place.Token}))
		}
		return out, ctx.Err()
	case IsUnauthenticated(err): // the login has expired; the caller logs in again, and finds its place by key or lease
		s.abandonIfUnrecoverable(call, request.Acquire, applied.Place.Token)
		return out, err
	case out.Held && err != nil:
		return out, applied.attachTo(unconfirmedError(request.Queue, request.Name))
	case out.Held, request.Stay && out.Ahead > 0:
		return out, nil
	case out.Ahead == 0:
		return out, applied.attachTo(placeGoneError(request.Name))
	case IsCutOff(err):
		s.abandonIfUnrecoverable(call, request.Acquire, applied.Place.Token)
		return out, applied.attachTo(serve.NewError(serve.Unknown, s.CutOffError().Detail,
			"the request may stay in the queue until its lease ends; send it to another node, with the same "+
				"Idempotency-Key or lease to keep its place"))
	}
	return out, s.leaveQueue(ctx, call.Caller, request.Acquire, out.Place)
}

// abandonIfUnrecoverable releases a place, unless the caller can find the place again by an idempotency key or a lease.
// In that case a late release could take the lock from its holder.
func (s *Store) abandonIfUnrecoverable(call Call, request kv.Acquire, token kv.Revision) {
	if call.Key == "" && request.Lease == 0 {
		// If this fails, the place ends with its lease.
		_ = s.abandon(call.Caller, kv.Release{Queue: request.Queue, Name: request.Name, Token: token})
	}
}

func placeResult(applied *CommandResult, err error) (PlaceResult, error) {
	switch {
	case err != nil:
		return PlaceResult{}, err
	case applied.Failure != nil:
		return PlaceResult{}, applied.failure()
	case applied.Place == nil:
		return PlaceResult{}, serve.NewError(serve.Internal, "the state machine returned no place in the queue", "")
	}
	return PlaceResult{Place: Place{*applied.Place, applied.Place.Ahead == 0}, Command: applied.Command,
		Revision: applied.Revision}, nil
}

// placeGoneError returns the error for a place that has left its queue.
func placeGoneError(name string) *serve.Error {
	return serve.NewError(NotHeld,
		fmt.Sprintf("the place in the queue of %q is gone: its lease has ended, or it was released",
			name),
		"request it again with a new Idempotency-Key; the same key gets this answer again")
}

// unconfirmedError returns the error for a place that was the first, when no learner confirms that it still is.
func unconfirmedError(q kv.Queue, name string) *serve.Error {
	return serve.NewError(serve.Unknown,
		fmt.Sprintf("%q was acquired, but no learner confirmed in time that it is still held", name),
		"send it again with the same Idempotency-Key, or see "+QueuePath(q, name))
}

// leaveQueue releases a place that did not become the first in time, and returns the error for its request.
func (s *Store) leaveQueue(ctx context.Context, by Caller, request kv.Acquire, place Place) error {
	hint := "the request left the queue; wait longer with ?timeout=, or stay in it with ?queue"
	release := kv.Release{Queue: request.Queue, Name: request.Name, Token: place.Token}
	settled, err := s.submit(ctx, Request{Body: kv.Encode(release), by: by}, s.Settings.RequestTimeout, false)
	if err != nil || serve.OutcomeError(&settled, "") != nil {
		hint = "the request may still be in the queue; its place ends with its lease"
	}
	return serve.NewError(NotHeld, fmt.Sprintf("%q is held by another caller, %d are ahead", request.Name, place.Ahead),
		hint)
}

// abandon submits the release of a place, and does not wait for the outcome.
func (s *Store) abandon(by Caller, release kv.Release) error {
	request := Request{Body: kv.Encode(release), by: by}
	settled, err := s.submit(context.Background(), request, s.Settings.RequestTimeout, true)
	if err == nil && settled.Fate == paxos.FateNotApplied {
		err = serve.OutcomeError(&settled, "")
	}
	if err != nil {
		return fmt.Errorf("request %d stays in the queue of %q until its lease ends: %w", release.Token, release.Name,
			err)
	}
	return nil
}

// Release takes a place out of its queue.
func (s *Store) Release(ctx context.Context, call Call, release kv.Release) (PlaceResult, error) {
	applied, err := s.Do(ctx, call, release)
	out, err := placeResult(&applied, err)
	out.Held = false
	return out, err
}

// Proclaim changes the value of the first place of a queue.
func (s *Store) Proclaim(ctx context.Context, call Call, p kv.Proclaim) (PlaceResult, error) {
	deadline := time.Now().Add(s.Timeout(call.Timeout))
	applied, err := s.Do(ctx, call, p)
	out, err := placeResult(&applied, err)
	if err != nil || !out.Held {
		return out, err
	}
	fresh, mayBeOld := s.freshnessOfResult(ctx, applied.Command)
	if !mayBeOld {
		return out, nil
	}
	current, err := s.Reads.Place(ctx, Read{Caller: call.Caller, Freshness: fresh, Timeout: time.Until(deadline)},
		p.Queue, out.Place)
	switch {
	case err != nil:
		return out, applied.attachTo(unconfirmedError(p.Queue, p.Name))
	case !current.Held:
		return out, applied.attachTo(placeGoneError(p.Name))
	}
	return out, nil
}

// freshnessAfter returns the freshness of a read that must see a slot; 0 stands for linearizable.
func freshnessAfter(slot paxos.Slot) Freshness {
	if slot == 0 {
		return Freshness{}
	}
	return Freshness{Consistency: Session, Seen: slot}
}
