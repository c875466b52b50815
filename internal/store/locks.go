package store

import (
	"context"
	"errors"
	"fmt"
	"net/url"
	"time"

	"paxos/internal/kv"
	"paxos/internal/node/serve"
	"paxos/paxos"
)

// A lock or an election is a queue of keys, called places. The first place holds the lock, or leads. A client service
// writes the queue, and a learner reports when a place has become the first.

// defaultTTL is the time to live, in ms, of a lease that Acquire grants.
const defaultTTL = 30000

// Place is a place in a queue. If it has left the queue, Held is false and Ahead is 0.
type Place struct {
	kv.Place
	Held bool
}

// PlaceResult is the result of a command about a place.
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
// the place up unless ask.Stay is set.
func (s *Store) Acquire(ctx context.Context, call Call, ask Acquire) (PlaceResult, error) {
	end := time.Now().Add(s.Timeout(call.Timeout))
	if ask.TTL == 0 && ask.Lease == 0 {
		ask.TTL = defaultTTL
	}
	a, err := s.try(context.WithoutCancel(ctx), call, ask.Acquire)
	if err == nil && a.Failure != nil && a.Failure.Code == kv.FailTTL && ask.TTL == 0 {
		a.Failure = &kv.Failure{Code: kv.FailNoLease,
			Detail: fmt.Sprintf("there is no lease %v, and the request has no ttl for a new one", ask.Lease)}
	}
	out, err := placeResult(&a, err)
	if err != nil || !out.Held && ask.Stay && ask.NoWait {
		return out, err
	}
	if !out.Held || call.Key != "" {
		seen := a.Command.Slot
		if call.Key != "" {
			seen = 0 // it may be an old outcome
		}
		out.Place, err = s.Reads.Place(ctx, Read{Caller: call.Caller, Freshness: after(seen), Timeout: time.Until(end)},
			ask.Queue,
			out.Place)
	}
	switch {
	case ctx.Err() != nil && !ask.Stay:
		// With an idempotency key, another request may have been told that it holds the lock. A lease that was granted
		// for the place expires by itself.
		if call.Key == "" || ask.Lease != 0 {
			return out, errors.Join(ctx.Err(),
				s.abandon(call.Caller, kv.Release{Queue: ask.Queue, Name: ask.Name, Token: a.Place.Token}))
		}
		return out, ctx.Err()
	case IsUnauthenticated(err): // the token has ended; the caller logs in again, and finds its place by key or lease
		s.abandonUnnamed(call, ask.Acquire, a.Place.Token)
		return out, err
	case out.Held && err != nil:
		return out, a.about(unsure(ask.Queue, ask.Name))
	case out.Held, ask.Stay && out.Ahead > 0:
		return out, nil
	case out.Ahead == 0:
		return out, a.about(lost(ask.Name))
	case IsCutOff(err):
		s.abandonUnnamed(call, ask.Acquire, a.Place.Token)
		return out, a.about(serve.NewError(serve.Unknown, s.CutOffError().Detail,
			"the request may stay in the queue until its lease ends; send it to another node, with the same "+
				"Idempotency-Key or lease to keep its place"))
	}
	return out, s.leave(ctx, call.Caller, ask.Acquire, out.Place)
}

// abandonUnnamed leaves a queue, unless the caller can find its place again by a key or a lease. A late release would
// then take the lock from its holder.
func (s *Store) abandonUnnamed(call Call, ask kv.Acquire, token kv.Revision) {
	if call.Key == "" && ask.Lease == 0 {
		// If this fails, the place ends with its lease.
		_ = s.abandon(call.Caller, kv.Release{Queue: ask.Queue, Name: ask.Name, Token: token})
	}
}

func placeResult(a *CommandResult, err error) (PlaceResult, error) {
	switch {
	case err != nil:
		return PlaceResult{}, err
	case a.Failure != nil:
		return PlaceResult{}, a.failure()
	case a.Place == nil:
		return PlaceResult{}, serve.NewError(serve.Internal, "the state machine returned no place in the queue", "")
	}
	return PlaceResult{Place: Place{*a.Place, a.Place.Ahead == 0}, Command: a.Command, Revision: a.Revision}, nil
}

// lost is the error of a place that is gone.
func lost(name string) *serve.Error {
	return serve.NewError(NotHeld,
		fmt.Sprintf("the place in the queue of %q is gone: its lease has ended, or it was released",
			name),
		"request it again with a new Idempotency-Key; the same key gets this answer again")
}

// unsure returns the error for a place that was the first, when no learner confirms that it still is.
func unsure(q kv.Queue, name string) *serve.Error {
	return serve.NewError(serve.Unknown,
		fmt.Sprintf("%q was acquired, but no learner confirmed in time that it is still held", name),
		"send it again with the same Idempotency-Key, or see "+QueuePath(q, name))
}

// leave releases a place that did not become the first in time, and returns the error for its request.
func (s *Store) leave(ctx context.Context, by Caller, ask kv.Acquire, place Place) error {
	hint := "the request left the queue; wait longer with ?timeout=, or stay in it with ?queue"
	release := kv.Release{Queue: ask.Queue, Name: ask.Name, Token: place.Token}
	settled, err := s.submit(ctx, Request{Body: kv.Encode(release), by: by}, s.Settings.RequestTimeout, false)
	if err != nil || serve.FateError(&settled, "") != nil {
		hint = "the request may still be in the queue; its place ends with its lease"
	}
	return serve.NewError(NotHeld, fmt.Sprintf("%q is held by another caller, %d are ahead", ask.Name, place.Ahead),
		hint)
}

// abandon submits the release of a place, and does not wait for the outcome.
func (s *Store) abandon(by Caller, release kv.Release) error {
	request := Request{Body: kv.Encode(release), by: by}
	settled, err := s.submit(context.Background(), request, s.Settings.RequestTimeout, true)
	if err == nil && settled.Fate == paxos.FateNotApplied {
		err = serve.FateError(&settled, "")
	}
	if err != nil {
		return fmt.Errorf("request %d stays in the queue of %q until its lease ends: %w", release.Token, release.Name,
			err)
	}
	return nil
}

// Release takes a place out of its queue.
func (s *Store) Release(ctx context.Context, call Call, release kv.Release) (PlaceResult, error) {
	a, err := s.Do(ctx, call, release)
	out, err := placeResult(&a, err)
	out.Held = false
	return out, err
}

// Proclaim changes the value of the first place of a queue.
func (s *Store) Proclaim(ctx context.Context, call Call, p kv.Proclaim) (PlaceResult, error) {
	end := time.Now().Add(s.Timeout(call.Timeout))
	a, err := s.Do(ctx, call, p)
	out, err := placeResult(&a, err)
	if err != nil || !out.Held || call.Key == "" {
		return out, err
	}
	// With an idempotency key, this may be the outcome of an earlier request.
	now, err := s.Reads.Place(ctx, Read{Caller: call.Caller, Timeout: time.Until(end)}, p.Queue, out.Place)
	switch {
	case err != nil:
		return out, a.about(unsure(p.Queue, p.Name))
	case !now.Held:
		return out, a.about(lost(p.Name))
	}
	return out, nil
}

// after is the freshness of a read that must see a slot; 0 stands for linearizable.
func after(slot paxos.Slot) Freshness {
	if slot == 0 {
		return Freshness{}
	}
	return Freshness{Consistency: Session, Seen: slot}
}
