package client

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net/http"
	"time"

	"paxos/internal/base/sleep"
)

// Grant creates a lease. The lease expires no sooner than ttl after the grant or the last
// [Client.KeepAlive], and the keys attached to it with [WithLease] are then deleted. ttl is from 1
// s to a year, in whole milliseconds of log time.
func (c *Client) Grant(ctx context.Context, ttl time.Duration, opts ...WriteOption) (l Leased, err error) {
	err = c.postJSON(ctx, "/lease", map[string]int64{"ttl_ms": ttl.Milliseconds()}, opts, &l)
	return l, err
}

// KeepAlive renews a lease once, for its full TTL. It returns [ErrNotFound] if the lease has ended.
func (c *Client) KeepAlive(ctx context.Context, lease LeaseID) (l Leased, err error) {
	req := renewalRequest(lease)
	req.idempotent = true // an extra renewal is harmless
	err = c.write(ctx, req, &l)
	return l, err
}

func renewalRequest(lease LeaseID) request {
	return writeRequest(http.MethodPost, leasePath(lease)+"/keepalive", nil, []WriteOption{WithoutKey()})
}

// Revoke ends a lease and deletes its keys, in one revision. It returns [ErrNotFound] if the lease
// has already ended.
func (c *Client) Revoke(ctx context.Context, lease LeaseID, opts ...WriteOption) (l Leased, err error) {
	err = c.write(ctx, writeRequest(http.MethodDelete, leasePath(lease), nil, opts), &l)
	return l, err
}

// Lease returns a lease and its keys, or [ErrNotFound].
func (c *Client) Lease(ctx context.Context, lease LeaseID, opts ...ReadOption) (l Lease, err error) {
	err = c.retry(ctx, c.readRequest(leasePath(lease), opts), &l)
	return l, err
}

// Leases returns the ids of all leases.
func (c *Client) Leases(ctx context.Context, opts ...ReadOption) (l Leases, err error) {
	err = c.retry(ctx, c.readRequest("/lease", opts), &l)
	return l, err
}

func leasePath(lease LeaseID) string { return "/lease/" + lease.String() }

// KeepAliveUntil renews a lease three to six times per TTL until ctx ends. It then returns nil, and
// the lease runs out its remaining TTL.
//
// It returns [ErrNotFound] if the lease has ended. Any other error means that a renewal failed, so
// the lease may end at any moment. While the cluster is unavailable or refuses the client's
// certificate, a renewal is retried for as long as the lease lasts.
func (c *Client) KeepAliveUntil(ctx context.Context, lease LeaseID) error {
	start := time.Now()
	l, err := c.renewBefore(ctx, lease, newTimeBudget(ctx).deadline) // the TTL is not known yet
	switch {
	case err == nil:
		l.ID = lease
		return c.renewLoop(ctx, l, start, nil)
	case ctx.Err() != nil:
		return nil
	}
	return err
}

func ttlOf(l Leased) time.Duration { return time.Duration(l.TTL) * time.Millisecond }

var errLost = errors.New("the lease could not be renewed in time")

// renewAfter returns the delay before the next renewal: a sixth to a third of ttl. The jitter
// spreads the renewals of leases that were granted together.
// #nosec G404 -- jitter needs no secret
func renewAfter(ttl time.Duration) time.Duration { return ttl/3 - rand.N(ttl/6+1) }

// renewLoop keeps renewing a lease. The argument since is when the request for the last renewal was sent. renewLoop
// returns nil when ctx ends, and an error as soon as the lease may have ended. It calls renewed after each renewal,
// unless renewed is nil.
func (c *Client) renewLoop(ctx context.Context, first Leased, since time.Time,
	renewed func(time.Time, time.Duration)) error {
	for lease, ttl := first.ID, ttlOf(first); ; {
		// Log time may run slightly faster than our clock.
		end := since.Add(ttl - ttl/10)
		if !sleep.For(ctx, time.Until(since.Add(renewAfter(ttl)))) {
			return nil
		}
		start := time.Now()
		l, err := c.renewBefore(ctx, lease, end)
		switch {
		case err == nil:
			if since, ttl = start, ttlOf(l); renewed != nil {
				renewed(since, ttl)
			}
		case ctx.Err() != nil:
			return nil
		case errors.Is(err, ErrNotFound):
			return err
		case storeIsFull(err) && time.Now().Add(longestPause).Before(end):
			if !sleepJitter(ctx, longestPause) { // space may be freed before the lease ends
				return nil
			}
		default:
			return fmt.Errorf("%w: %w", errLost, err)
		}
	}
}

// renewBefore renews a lease before end, even at a cluster that is slow. KeepAlive alone cannot: it gives up each
// attempt after a few seconds, in case the service hangs, and each new attempt waits from the start. So the first
// request here may take all the time. If it fails or is late, a second one runs beside it as KeepAlive does, and the
// first success counts.
func (c *Client) renewBefore(ctx context.Context, lease LeaseID, end time.Time) (Leased, error) {
	ctx, cancel := context.WithDeadline(ctx, end)
	defer cancel()
	type result struct {
		leased Leased
		err    error
	}
	renew := func(isRepeated bool, into chan<- result) {
		var r result
		req := renewalRequest(lease)
		req.isRenewal, req.idempotent = true, isRepeated
		r.err = c.write(ctx, req, &r.leased)
		into <- r
	}
	service := c.lastAddress.Load()
	first, second := make(chan result, 1), make(chan result, 1)
	go renew(false, first)
	select {
	case r := <-first:
		if !errors.Is(r.err, ErrUnknown) {
			return r.leased, r.err
		}
	case <-time.After(min(attemptTimeout, time.Until(end)/3)):
	}
	// The service may hang. Renewals that are late together move on by one service.
	c.lastAddress.CompareAndSwap(service, service+1)
	go renew(true, second)
	for {
		select {
		case r := <-first:
			if r.err == nil {
				return r.leased, nil
			}
		case r := <-second:
			return r.leased, r.err
		}
	}
}
