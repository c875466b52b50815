package client

import (
	"context"
	"errors"
	"math/rand/v2"
	"sync"
	"time"

	"paxos/internal/base/sleep"
	"paxos/internal/wire/httpcall"
	"paxos/paxos"
)

// The pauses between passes through the addresses, and the time limits of one attempt.
const (
	firstPause     = 20 * time.Millisecond
	longestPause   = 500 * time.Millisecond
	attemptTimeout = 3 * time.Second
	// shortestAttempt gives a service enough time to refuse. A service checks its timeouts only at each tick of its
	// loop.
	shortestAttempt = 200 * time.Millisecond
)

// retry passes through the addresses repeatedly, until it gets a final answer or ctx ends.
func (c *Client) retry(ctx context.Context, req request, answer any) error {
	return c.retryLoop(ctx, &req, answer)
}

func (c *Client) retryLoop(ctx context.Context, req *request, answer any) error {
	req.isStoreCall = true
	if req.attemptTimeout == 0 {
		req.attemptTimeout = attemptTimeout
	}
	b := newTimeBudget(ctx)
	// Start no pass after lastStart: a cut-off attempt would turn definite refusals into ErrUnknown.
	lastStart := b.deadline.Add(-min(time.Duration(len(c.addresses))*shortestAttempt, b.deadline.Sub(b.now)/2))
	var unknown error
	for pause := firstPause; ; pause = min(2*pause, longestPause) {
		err := c.tryAll(b, req, answer)
		if err == nil {
			c.latestToken.update(answer)
			return nil
		}
		if errors.Is(err, ErrUnknown) {
			unknown = err
		}
		if !req.retryable(err) || c.tlsMismatch(err) || time.Now().Add(pause).After(lastStart) ||
			!sleepJitter(ctx, pause) {
			return finalError(unknown, err)
		}
		// Start at the next service, which may reach more of the cluster.
		c.lastAddress.Add(1)
		b.readClock()
	}
}

// retryable reports whether repeating the request is safe and may succeed.
func (req *request) retryable(err error) bool {
	if p, ok := errors.AsType[*Problem](err); ok && (p.Kind() == "disk-full" || p.Kind() == "too-many-keys") {
		return false // lasts until data is deleted or idempotency keys expire
	}
	return errors.Is(err, ErrUnavailable) || errors.Is(err, ErrUnknown) && req.idempotent ||
		req.isRenewal && httpcall.IsCertificateRefused(err)
}

// finalError returns the error of a call whose last attempt failed with last. The argument unknown is the ErrUnknown of
// an earlier attempt, or nil. Only a result that the state machine decided overrides it, because every attempt gets
// that same result. A denial does not: the permission may have been revoked between two attempts.
func finalError(unknown, last error) error {
	if unknown == nil || errors.Is(last, ErrUnknown) {
		return last
	}
	if p, ok := errors.AsType[*Problem](last); ok && !errors.Is(last, ErrUnavailable) && !errors.Is(last, ErrDenied) {
		switch p.Kind() {
		case "", "bad-request", "too-large", "not-found", "wrong-method", "session_expired", "late", "too-many-keys":
			// These refusals say nothing about an earlier attempt.
		default:
			return last
		}
	}
	return unknown
}

// sleepJitter waits for between half of pause and pause, and reports whether ctx is still active.
func sleepJitter(ctx context.Context, pause time.Duration) bool {
	// The jitter keeps many callers from retrying at the same time.
	return sleep.For(ctx, pause/2+rand.N(pause/2+1)) // #nosec G404 -- jitter needs no secret
}

// tokenCache holds the newest session token that the Client has seen.
type tokenCache struct {
	sync.Mutex
	slot  paxos.Slot
	token string
}

// tokenCarrier is an answer with a session token. Coverage returns the token and a slot. A read with that token sees
// all slots below that slot.
type tokenCarrier interface {
	Coverage() (token string, below paxos.Slot)
}

func (m *tokenCache) update(answer any) {
	w, ok := answer.(tokenCarrier)
	if !ok {
		return
	}
	token, below := w.Coverage()
	m.Lock()
	defer m.Unlock()
	if token != "" && below >= m.slot {
		m.slot, m.token = below, token
	}
}

// SessionToken returns a token for everything that c has written to or read from the store, or ""
// if there is nothing. Another Client can pass it to [SessionAfter] to see at least as much.
func (c *Client) SessionToken() string {
	c.latestToken.Lock()
	defer c.latestToken.Unlock()
	return c.latestToken.token
}
