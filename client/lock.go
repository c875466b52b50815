package client

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	mathrand "math/rand/v2"
	"net/http"
	"net/url"
	"strconv"
	"time"

	"paxos/internal/base/sleep"
	"paxos/internal/wire/httpcall"
	"paxos/paxos"
)

// LockOption configures [Client.Lock], [Client.TryLock] and [Election.Campaign].
type LockOption func(*lockOptions)

type lockOptions struct {
	ttl   time.Duration
	lease LeaseID
	value string
	// renewed is the function of OnRenewal, or nil.
	renewed func(since time.Time, ttl time.Duration)
}

const defaultTTL = 30 * time.Second

// TTL sets the TTL of the lease granted for a lock, which is how long the lock outlives a crashed
// holder. The default is 30 s, and the minimum 1 s.
func TTL(ttl time.Duration) LockOption { return func(q *lockOptions) { q.ttl = ttl } }

// OnLease uses an existing lease for the lock. The Client renews the lease while the lock is held,
// but does not revoke it on Unlock.
func OnLease(lease LeaseID) LockOption { return func(q *lockOptions) { q.lease = lease } }

// Owner sets a text that identifies the holder to others, as [Place.Value].
func Owner(text string) LockOption { return func(q *lockOptions) { q.value = text } }

// OnRenewal calls f after the grant and after each renewal of the lock's lease, also during the wait
// for the lock. Unless it is revoked, the lease lasts for at least ttl from since, as far as the
// leader's clock is right. Calls do not overlap, and f must not block.
func OnRenewal(f func(since time.Time, ttl time.Duration)) LockOption {
	return func(q *lockOptions) { q.renewed = f }
}

// Lock is a held lock. Its lease is renewed in the background until Unlock. If the lock may have
// been lost, its Context ends.
//
// A lock alone cannot guarantee mutual exclusion: a process that was paused for a minute may still
// believe that it holds the lock. Pass [Lock.Fence] to every write that the lock protects.
type Lock struct{ queueEntry }

// Lock waits for the named lock and acquires it. Waiters acquire it in order. ctx bounds only the
// wait: the lock is held until [Lock.Unlock]. If ctx ends while another process holds the lock,
// Lock leaves the queue and returns [ErrConflict].
func (c *Client) Lock(ctx context.Context, name string, opts ...LockOption) (*Lock, error) {
	e, err := c.acquire(ctx, "/lock/", name, opts)
	if err != nil {
		return nil, err
	}
	return &Lock{*e}, nil
}

// TryLock is like [Client.Lock], but returns [ErrConflict] if the lock is held. If another process
// takes the lock at the same moment, TryLock waits up to 2 s for it.
func (c *Client) TryLock(ctx context.Context, name string, opts ...LockOption) (*Lock, error) {
	q, err := c.LockQueue(ctx, name)
	if err != nil {
		return nil, err
	}
	if q.Holder != nil {
		holder := strconv.Quote(q.Holder.Value)
		if q.Holder.Value == "" {
			holder = fmt.Sprintf("the lease %v", q.Holder.Lease)
		}
		return nil, httpcall.NewError(ErrConflict, fmt.Errorf("the lock %q is held by %s", name, holder))
	}
	ctx, cancel := context.WithTimeout(ctx, shortTimeout)
	defer cancel()
	return c.Lock(ctx, name, opts...)
}

// shortTimeout bounds TryLock's wait, one read of a queue, and leaving a queue.
const shortTimeout = 2 * time.Second

// Fence returns an option that makes a write take effect only while l is held. See [Fenced].
func (l *Lock) Fence() WriteOption { return Fenced(l.place.Name, l.place.Token) }

// Unlock releases the lock. It returns [ErrConflict] if the lock was already lost.
func (l *Lock) Unlock(ctx context.Context) error { return l.leave(ctx) }

// LockQueue returns a lock's holder and waiters.
func (c *Client) LockQueue(ctx context.Context, name string, opts ...ReadOption) (q Queue, err error) {
	return c.readQueue(ctx, "/lock/", name, opts)
}

func (c *Client) readQueue(ctx context.Context, pathPrefix, name string, opts []ReadOption) (q Queue, err error) {
	path, err := queuePath(pathPrefix, name)
	if err != nil {
		return q, err
	}
	err = c.retry(ctx, c.readRequest(path, opts), &q)
	return q, err
}

// ReleaseLock removes the holder or waiter with the token, even if it is another process. It
// returns [ErrConflict] if nobody has the token.
func (c *Client) ReleaseLock(ctx context.Context, name string, token uint64, opts ...WriteOption) (p Placed, err error) {
	return c.release(ctx, "/lock/", name, token, opts)
}

func (c *Client) release(ctx context.Context, pathPrefix, name string, token uint64,
	opts []WriteOption) (p Placed, err error) {
	path, err := queuePath(pathPrefix, name)
	if err != nil {
		return p, err
	}
	req := writeRequest(http.MethodDelete, path, nil, opts)
	req.query.Set("token", number(token))
	err = c.write(ctx, req, &p)
	return p, err
}

func queuePath(pathPrefix, name string) (string, error) {
	if _, err := keyPath(name); err != nil {
		return "", httpcall.NewError(ErrBadRequest,
			fmt.Errorf("the name of a lock must be non-empty UTF-8 text: %q", name))
	}
	return pathPrefix + url.PathEscape(name), nil
}

// queueEntry is this Client's place in the queue of a lock or an election, with the lease that keeps it. Lock and
// Leadership embed it. The first place in the queue holds the lock.
type queueEntry struct {
	c            *Client
	pathPrefix   string // "/lock/" or "/election/"
	key          string // the idempotency key of the request for the place
	place        Place
	sessionToken string          // a session token for reads that must see the place
	ownLease     bool            // the lease was granted for this place
	ctx          context.Context // ends when the place is released or may be lost
	cancel       context.CancelCauseFunc
}

// Token returns the fencing token, which grows with every new holder.
func (e *queueEntry) Token() uint64 { return uint64(e.place.Token) }

// Place returns the holder's place as it was when the lock was acquired.
func (e *queueEntry) Place() Place { return e.place }

// Context returns a context that ends when the lock is released or may be lost. [context.Cause]
// says why. The lock counts as lost when its lease could not be renewed for 90% of the TTL, or when
// its key was deleted. A deletion is noticed within about 10 s, or a third of the TTL if that is
// less.
func (e *queueEntry) Context() context.Context { return e.ctx }

// Held returns a transaction condition that is true while the lock is held.
func (e *queueEntry) Held() Condition {
	created := e.place.Token
	return Condition{KeySpan: One(e.place.Key), Create: &created}
}

// pollTimeout bounds one long poll for a lock. poll adds jitter, so that waiters do not all poll together.
const pollTimeout = 10 * time.Second

// acquire joins the queue of a lock or an election and waits for the first place.
func (c *Client) acquire(ctx context.Context, pathPrefix, name string, opts []LockOption) (*queueEntry, error) {
	options := lockOptions{ttl: defaultTTL}
	for _, o := range opts {
		o(&options)
	}
	path, err := queuePath(pathPrefix, name)
	if err != nil {
		return nil, err
	}
	start := time.Now()
	lease, err := c.leaseFor(ctx, options)
	switch {
	case errors.Is(err, ErrUnknown):
		return nil, notAcquired(ctx, name) // if a lease was granted, it holds nothing and expires
	case err != nil:
		return nil, err
	}
	e := &queueEntry{c: c, pathPrefix: pathPrefix, key: paxos.CallKeyPrefix + rand.Text(), ownLease: options.lease == 0,
		place: Place{Name: name, Lease: lease.ID}}
	// The lock outlives ctx.
	e.ctx, e.cancel = context.WithCancelCause(context.WithoutCancel(ctx))
	if options.renewed != nil {
		options.renewed(start, ttlOf(lease))
	}
	go func() {
		if err := c.renewLoop(e.ctx, lease, start, options.renewed); err != nil {
			e.cancel(err)
		}
	}()
	if err := e.wait(ctx, path, options.value); err != nil {
		return nil, e.abandon(ctx, err)
	}
	go e.monitor(path, min(ttlOf(lease)/3, monitorInterval))
	return e, nil
}

// errKeyGone means that the lock's key is gone although its lease is alive.
var errKeyGone = errors.New("its key was deleted, or another process released it")

// monitorInterval is the longest interval between checks by monitor. Tests change it.
var monitorInterval = 10 * time.Second

// monitor periodically checks that e still holds the lock. It ignores failed reads, because renewLoop
// detects an outage. If the lease ended too, it reports that as the cause.
func (e *queueEntry) monitor(path string, every time.Duration) {
	for sleep.For(e.ctx, every) {
		attemptCtx, done := context.WithTimeout(e.ctx, shortTimeout)
		var q Queue
		err := e.c.retry(attemptCtx, e.c.readRequest(path, nil), &q)
		done()
		if err == nil && (q.Holder == nil || q.Holder.Token != e.place.Token) {
			gone := httpcall.NewError(ErrConflict, fmt.Errorf("%q is no longer held: %w", e.place.Name, errKeyGone))
			if _, err := e.c.KeepAlive(e.ctx, e.place.Lease); errors.Is(err, ErrNotFound) {
				gone = err
			}
			e.cancel(gone)
		}
	}
}

func (c *Client) leaseFor(ctx context.Context, options lockOptions) (Leased, error) {
	if options.lease != 0 {
		return c.KeepAlive(ctx, options.lease)
	}
	return c.Grant(ctx, options.ttl)
}

// wait joins the queue once, then polls until the place is first. It retries while an error is transient or an
// outcome is unknown. It gives up at any other error, if the store is full, or when ctx or the lease ends.
func (e *queueEntry) wait(ctx context.Context, path, value string) error {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	defer context.AfterFunc(e.ctx, func() { cancel(context.Cause(e.ctx)) })()
	for {
		start, placed := time.Now(), e.place.Token != 0
		var err error
		if placed {
			err = e.poll(ctx, path)
		} else {
			attemptCtx, done := context.WithTimeout(ctx, pollTimeout)
			err = e.join(attemptCtx, path, value)
			done()
		}
		switch {
		case err == nil && e.place.Held:
			return nil
		case e.ctx.Err() != nil:
			return context.Cause(e.ctx)
		case ctx.Err() != nil && e.place.Token != 0:
			return httpcall.NewError(ErrConflict, &waitError{e.place, ctx.Err()})
		case err != nil && (ctx.Err() != nil || storeIsFull(err) ||
			!e.c.isTransient(err) && !errors.Is(err, ErrUnknown)):
			return err
		}
		// Do not spin if the service answers without waiting.
		if time.Since(start) < time.Second && (placed || err != nil) {
			sleepJitter(ctx, longestPause)
		}
	}
}

// storeIsFull reports whether err says that the store has no room until data is deleted or expires.
func storeIsFull(err error) bool {
	var p *Problem
	return errors.As(err, &p) && p.Status == http.StatusInsufficientStorage
}

type waitError struct {
	place Place
	err   error
}

func (e *waitError) Error() string {
	return fmt.Sprintf("gave up waiting for %q, which another process holds (%d ahead)", e.place.Name, e.place.Ahead)
}

func (e *waitError) Unwrap() error { return e.err }

// join takes a place in the queue. All attempts share one idempotency key, so that a delayed copy
// cannot take the lock again after it was released.
func (e *queueEntry) join(ctx context.Context, path, value string) error {
	body, err := marshal(struct {
		Lease LeaseID `json:"lease"`
		Value string  `json:"value,omitempty"`
	}{e.place.Lease, value})
	if err != nil {
		return httpcall.NewError(ErrBadRequest, err)
	}
	req := writeRequest(http.MethodPost, path, body, []WriteOption{Key(e.key)})
	req.query.Set("queue", "")
	// Get the token at once, so that abandon can release the place.
	req.header.Set("Prefer", "respond-async")
	var placed Placed
	if err := e.c.write(ctx, req, &placed); err != nil {
		return err
	}
	e.place, e.sessionToken = placed.Place, placed.SessionToken
	return nil
}

// poll makes one long poll for the place. The service answers when the place is first or gone, or at the timeout.
func (e *queueEntry) poll(ctx context.Context, path string) error {
	req := e.c.readRequest(path, []ReadOption{e.consistency()})
	req.query.Set("token", number(e.Token()))
	req.header.Set("Prefer", "return=minimal")
	req.attemptTimeout = pollTimeout/2 + mathrand.N(pollTimeout/2) // #nosec G404 -- jitter needs no secret
	// Allow a whole poll for each address: a healthy service may use all of it.
	pollCtx, done := context.WithTimeout(ctx, time.Duration(len(e.c.addresses))*req.attemptTimeout)
	defer done()
	var q Queue
	if err := e.c.retry(pollCtx, req, &q); err != nil {
		return err
	}
	place, ok := findPlace(q, func(p Place) bool { return p.Token == e.place.Token })
	if !ok {
		return httpcall.NewError(ErrConflict, fmt.Errorf(
			"the place in the queue of %q is gone: its lease has ended, or it was released", e.place.Name))
	}
	e.place = place
	return nil
}

// consistency returns a read option that sees the place if it still exists.
func (e *queueEntry) consistency() ReadOption {
	if e.sessionToken == "" {
		return Linearizable
	}
	return SessionAfter(e.sessionToken)
}

// findPlace returns the first place in q that matches, with its fields Held and Ahead set.
func findPlace(q Queue, match func(Place) bool) (Place, bool) {
	if q.Holder != nil && match(*q.Holder) {
		place := *q.Holder
		place.Held, place.Ahead = true, 0
		return place, true
	}
	for i, place := range q.Queue {
		if match(place) {
			place.Held, place.Ahead = false, max(place.Ahead, i+1) // the answer may omit other waiters
			return place, true
		}
	}
	return Place{}, false
}
