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

	"paxos/kv"
	"paxos/paxos"
)

// LockOption changes how a place in the queue of a lock or an election is
// taken.
type LockOption func(*queueing)

type queueing struct {
	ttl   time.Duration
	lease kv.LeaseID
	value string
}

// defaultTTL is that of a lock's lease.
const defaultTTL = 30 * time.Second

// TTL is how long a lock outlives a holder that is gone, 30 s without it, at
// least 1 s. It is the TTL of the lease that is granted for the lock.
func TTL(ttl time.Duration) LockOption { return func(q *queueing) { q.ttl = ttl } }

// OnLease takes the lock on a lease that is there; it is kept alive while the
// lock is held, and not ended with it.
func OnLease(lease kv.LeaseID) LockOption { return func(q *queueing) { q.lease = lease } }

// Owner is a text that others see beside the lock: who holds it.
func Owner(text string) LockOption { return func(q *queueing) { q.value = text } }

// Lock is a lock that is held. Its lease is renewed in the background until
// Unlock, or until that fails for too long: then Context ends.
//
// A lock alone cannot keep two holders apart for ever: a process that was
// stopped for a minute believes that it holds what another holds by now. Write
// with Fence: such a write has an effect only while the lock is held.
type Lock struct{ holding }

// Lock waits for a lock until ctx ends, and holds it. It may be used for any
// time afterwards; ctx is for the waiting. ErrConflict: others hold it.
func (c *Client) Lock(ctx context.Context, name string, opts ...LockOption) (*Lock, error) {
	h, err := c.queue(ctx, "/lock/", name, opts)
	if err != nil {
		return nil, err
	}
	return &Lock{*h}, nil
}

// TryLock holds a lock that nobody holds. ErrConflict: somebody does.
func (c *Client) TryLock(ctx context.Context, name string, opts ...LockOption) (*Lock, error) {
	q, err := c.LockQueue(ctx, name)
	if err != nil {
		return nil, err
	}
	if q.Holder != nil {
		who := strconv.Quote(q.Holder.Value)
		if q.Holder.Value == "" {
			who = fmt.Sprintf("the lease %v", q.Holder.Lease)
		}
		return nil, &callError{ErrConflict, fmt.Errorf("the lock %q is held by %s", name, who)}
	}
	ctx, cancel := context.WithTimeout(ctx, tryLimit)
	defer cancel()
	return c.Lock(ctx, name, opts...)
}

// tryLimit is for whoever was just a little faster than TryLock, and for one look at
// a queue.
const tryLimit = 2 * time.Second

// Fence makes a write have an effect only while this lock is held.
func (l *Lock) Fence() WriteOption { return Fenced(l.place.Name, l.place.Token) }

// Unlock lets the lock go. ErrConflict: it was lost before.
func (l *Lock) Unlock(ctx context.Context) error { return l.leave(ctx) }

// LockQueue tells who holds a lock, and who waits for it.
func (c *Client) LockQueue(ctx context.Context, name string, opts ...ReadOption) (q Queue, err error) {
	path, err := queuePath("/lock/", name)
	if err != nil {
		return q, err
	}
	err = c.persist(ctx, c.readAsk(path, opts), &q)
	return q, err
}

// ReleaseLock takes the holder or a waiter with that token out of a lock's queue,
// whoever it is. ErrConflict: nobody has that token.
func (c *Client) ReleaseLock(ctx context.Context, name string, token uint64, opts ...WriteOption) (p Placed, err error) {
	return c.release(ctx, "/lock/", name, token, opts)
}

func (c *Client) release(ctx context.Context, root, name string, token uint64, opts []WriteOption) (p Placed, err error) {
	path, err := queuePath(root, name)
	if err != nil {
		return p, err
	}
	a := writeAsk(http.MethodDelete, path, nil, opts)
	a.query.Set("token", number(token))
	err = c.write(ctx, a, &p)
	return p, err
}

func queuePath(root, name string) (string, error) {
	if _, err := keyPath(name); err != nil {
		return "", &callError{ErrBadRequest, fmt.Errorf("the name of a lock is UTF-8 text, and not empty: %q", name)}
	}
	return root + url.PathEscape(name), nil
}

// holding is the first place in a queue, and the lease under it.
type holding struct {
	c     *Client
	root  string
	key   string // the one name of all copies of the request for the place
	place Place
	seen  string          // a session token that has seen the place
	own   bool            // the lease was granted for it
	ctx   context.Context // ends when it is not held any more
	end   context.CancelCauseFunc
}

// Token is the fencing token: it grows with every new holder.
func (h *holding) Token() uint64 { return uint64(h.place.Token) }

// Place is the place in the queue as it was when it was first.
func (h *holding) Place() Place { return h.place }

// Context ends when the lock may be lost: when it was let go, or its lease could
// not be renewed for nine tenths of its TTL, or its key was deleted, which is
// noticed after some 10 s, or a third of the TTL if that is less. context.Cause
// tells which.
func (h *holding) Context() context.Context { return h.ctx }

// Held is the condition that it is held, for a transaction.
func (h *holding) Held() Condition {
	created := h.place.Token
	return Condition{KeySpan: One(h.place.Key), Create: &created}
}

// pollLimit is how long a service is asked to wait for a lock at a time, at most:
// a thousand who began to wait together should not ask again together.
const pollLimit = 10 * time.Second

// queue waits for the first place.
func (c *Client) queue(ctx context.Context, root, name string, opts []LockOption) (*holding, error) {
	q := queueing{ttl: defaultTTL}
	for _, o := range opts {
		o(&q)
	}
	path, err := queuePath(root, name)
	if err != nil {
		return nil, err
	}
	begun := time.Now()
	lease, err := c.leaseFor(ctx, q)
	switch {
	case errors.Is(err, ErrUnknown):
		return nil, notTaken(ctx, name) // a lease alone holds nothing, and ends
	case err != nil:
		return nil, err
	}
	h := &holding{c: c, root: root, key: paxos.CallKeyPrefix + rand.Text(), own: q.lease == 0, place: Place{Name: name, Lease: lease.ID}}
	// The lock outlives the waiting.
	h.ctx, h.end = context.WithCancelCause(context.WithoutCancel(ctx))
	go func() {
		if err := c.keep(h.ctx, lease.ID, lease.ttl(), begun); err != nil {
			h.end(err)
		}
	}()
	if err := h.wait(ctx, path, q.value); err != nil {
		return nil, h.giveUp(ctx, err)
	}
	go h.guard(path, min(lease.ttl()/3, guardEvery))
	return h, nil
}

// errGone: a place ends with its key, though its lease lives on.
var errGone = errors.New("its key was deleted, or it was released by another")

// guardEvery is how often guard looks, at least. It is a variable for tests.
var guardEvery = 10 * time.Second

// guard looks at the queue now and then. That a look fails says nothing: the lease
// tells then, and also where the key has ended with it.
func (h *holding) guard(path string, every time.Duration) {
	for until(h.ctx, time.Now().Add(every)) {
		one, done := context.WithTimeout(h.ctx, tryLimit)
		var q Queue
		err := h.c.persist(one, h.c.readAsk(path, nil), &q)
		done()
		if err == nil && (q.Holder == nil || q.Holder.Token != h.place.Token) {
			gone := error(&callError{ErrConflict, fmt.Errorf("%q is held no longer: %w", h.place.Name, errGone)})
			if _, err := h.c.KeepAlive(h.ctx, h.place.Lease); errors.Is(err, ErrNotFound) {
				gone = err
			}
			h.end(gone)
		}
	}
}

func (c *Client) leaseFor(ctx context.Context, q queueing) (Leased, error) {
	if q.lease != 0 {
		return c.KeepAlive(ctx, q.lease)
	}
	return c.Grant(ctx, q.ttl)
}

// wait takes a place, once, and then asks for it until it is the first one.
func (h *holding) wait(ctx context.Context, path, value string) error {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	defer context.AfterFunc(h.ctx, func() { cancel(context.Cause(h.ctx)) })()
	for {
		begun, placed := time.Now(), h.place.Token != 0
		var err error
		if placed {
			err = h.await(ctx, path)
		} else {
			one, done := context.WithTimeout(ctx, pollLimit)
			err = h.take(one, path, value)
			done()
		}
		switch {
		case err == nil && h.place.Held:
			return nil
		case h.ctx.Err() != nil:
			return context.Cause(h.ctx)
		case ctx.Err() != nil && h.place.Token != 0:
			return &callError{ErrConflict, &tooLong{h.place, ctx.Err()}}
		case err != nil && (ctx.Err() != nil || storeIsFull(err) || h.c.hopeless(err) ||
			!errors.Is(err, ErrUnavailable) && !errors.Is(err, ErrUnknown)):
			return err
		}
		// A service that does not wait must not be asked all the time.
		if time.Since(begun) < time.Second && (placed || err != nil) {
			idle(ctx, longestPause)
		}
	}
}

// storeIsFull reports whether there is no room until somebody deletes something,
// or something grows old.
func storeIsFull(err error) bool {
	var p *Problem
	return errors.As(err, &p) && p.Status == http.StatusInsufficientStorage
}

// tooLong: others held it for longer than was waited.
type tooLong struct {
	place Place
	err   error
}

// Error implements error.
func (e *tooLong) Error() string {
	return fmt.Sprintf("%q is held by another, and it was not waited for any longer (%d ahead)", e.place.Name, e.place.Ahead)
}

// Unwrap gives what ended the waiting.
func (e *tooLong) Unwrap() error { return e.err }

// take takes a place in the queue. All copies have one name: one that was lost
// on its way and arrives after the lock was let go must not take it again.
func (h *holding) take(ctx context.Context, path, value string) error {
	body, err := marshal(struct {
		Lease kv.LeaseID `json:"lease"`
		Value string     `json:"value,omitempty"`
	}{h.place.Lease, value})
	if err != nil {
		return &callError{ErrBadRequest, err}
	}
	a := writeAsk(http.MethodPost, path, body, []WriteOption{Key(h.key)})
	a.query.Set("queue", "")
	// So the token is known at once, and what was waited for in vain can be given up.
	a.header.Set("Prefer", "respond-async")
	var placed Placed
	if err := h.c.write(ctx, a, &placed); err != nil {
		return err
	}
	h.place, h.seen = placed.Place, placed.SessionToken
	return nil
}

// await asks what has become of the place; the answer comes when it is the
// first or is gone, or the time is over.
func (h *holding) await(ctx context.Context, path string) error {
	a := h.c.readAsk(path, []ReadOption{h.fresh()})
	a.query.Set("token", number(h.Token()))
	a.header.Set("Prefer", "return=minimal")
	a.attempt = pollLimit/2 + mathrand.N(pollLimit/2) // #nosec G404 -- jitter needs no secret
	// So much for each service: one that lives answers the whole of it.
	one, done := context.WithTimeout(ctx, time.Duration(len(h.c.addresses))*a.attempt)
	defer done()
	var q Queue
	if err := h.c.persist(one, a, &q); err != nil {
		return err
	}
	place, there := q.find(func(p Place) bool { return p.Token == h.place.Token })
	if !there {
		return &callError{ErrConflict, fmt.Errorf("the place in the queue of %q is gone: its lease has ended, or it was released", h.place.Name)}
	}
	h.place = place
	return nil
}

// fresh is a read that sees the place, if it is still there.
func (h *holding) fresh() ReadOption {
	if h.seen == "" {
		return Linearizable
	}
	return SessionAfter(h.seen)
}

// find gives a place as it is in the queue.
func (q Queue) find(is func(Place) bool) (Place, bool) {
	if q.Holder != nil && is(*q.Holder) {
		place := *q.Holder
		place.Held, place.Ahead = true, 0
		return place, true
	}
	for i, place := range q.Queue {
		if is(place) {
			place.Held, place.Ahead = false, max(place.Ahead, i+1) // others may be left out
			return place, true
		}
	}
	return Place{}, false
}
