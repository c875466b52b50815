package client

import (
	"bytes"
	"context"
	"errors"
	"net/http"
	"net/url"
	"time"

	json "github.com/go-json-experiment/json/v1" // behaves like encoding/json, and decodes twice as fast

	"paxos/client/api"
	"paxos/internal/base/silence"
	"paxos/internal/wire/httpcall"
)

// request describes a call, independently of the address that it is sent to.
type request struct {
	method, path   string
	query          url.Values
	body           []byte
	write          bool // it may change the state
	idempotent     bool // sending it twice is safe
	acceptsTimeout bool // the endpoint accepts ?timeout=
	isStoreCall    bool // it goes to the key-value store
	isRenewal      bool // it keeps a lease alive, so it outlasts a refused certificate
	header         http.Header
	attemptTimeout time.Duration // time limit per address if the request is idempotent, or 0
	// command is the request's form for a stream (a long-lived connection for writes), or nil. If it is set, ensureHTTP
	// fills in the HTTP fields when they are needed.
	command  command
	attempts int // so far
	// get is the request's form for streams if it is a Get, or nil. The HTTP fields are then unset.
	get *keyRead
}

// timeBudget is the time that a call or an attempt may take.
type timeBudget struct {
	ctx      context.Context
	deadline time.Time // never after ctx's deadline
	implicit bool      // ctx has no deadline, so deadline comes from httpcall.DefaultTimeout
	now      time.Time // cached, because reading the clock costs as much as a lock
}

func (b *timeBudget) readClock() { b.now = time.Now() }

func newTimeBudget(ctx context.Context) timeBudget {
	now := time.Now()
	if deadline, has := ctx.Deadline(); has {
		return timeBudget{ctx, deadline, false, now}
	}
	return timeBudget{ctx, now.Add(httpcall.DefaultTimeout), true, now}
}

func (b timeBudget) expired() bool { return b.ctx.Err() != nil || !time.Now().Before(b.deadline) }

func (b timeBudget) context() (context.Context, context.CancelFunc) {
	if deadline, has := b.ctx.Deadline(); has && !b.deadline.Before(deadline) {
		return b.ctx, func() {}
	}
	return context.WithDeadline(b.ctx, b.deadline)
}

// forAttempt divides the remaining time among the untried addresses, so that a service that hangs
// cannot use up the time of the others.
func (b timeBudget) forAttempt(req *request, untried int) timeBudget {
	if !req.idempotent || untried < 2 && req.attemptTimeout == 0 {
		return b
	}
	part := b.deadline.Sub(b.now) / time.Duration(untried)
	if req.attemptTimeout > 0 {
		part = min(part, req.attemptTimeout)
	}
	if until := b.now.Add(part); until.Before(b.deadline) {
		b.deadline = until
	}
	return b
}

// serviceTimeout returns the timeout to send to the service, short enough for its answer to arrive
// in time. 0 leaves the service its default.
func (b timeBudget) serviceTimeout() time.Duration {
	left := b.deadline.Sub(b.now)
	if b.implicit && left > defaultServiceTimeout {
		return 0
	}
	return httpcall.NodeTimeout(left)
}

// call sends a request to each address at most once, and decodes the first successful response into answer.
func (c *Client) call(ctx context.Context, req request, answer any) error {
	return c.tryAll(newTimeBudget(ctx), &req, answer)
}

// tryAll makes one pass through the addresses, beginning with the one that answered last.
func (c *Client) tryAll(b timeBudget, req *request, answer any) error {
	var unknownErr, lastErr error
	var unanswered noAnswerErrors
	first := int(c.lastAddress.Load())
	for i := range c.addresses {
		if i > 0 {
			b.readClock()
		}
		at := (first + i) % len(c.addresses)
		next, err := c.tryOne(b.forAttempt(req, len(c.addresses)-i), at, req, answer)
		if err != nil && httpcall.HasLoginEnded(err) { // the service has dropped that login, and will log in again
			next, err = c.tryOne(b.forAttempt(req, len(c.addresses)-i), at, req, answer)
		}
		if err == nil {
			if !c.hasAnswered.Load() {
				c.hasAnswered.Store(true)
			}
			if c.lastAddress.Load() != uint32(at) {
				c.lastAddress.Store(uint32(at))
			}
			return nil
		}
		lastErr = silence.Pick(err, lastErr)
		if errors.Is(err, ErrUnknown) {
			unknownErr = err
		}
		unanswered = append(unanswered, silencesIn(err)...)
		if !next || b.expired() {
			break
		}
	}
	// A later refusal does not rule out that an earlier attempt was applied.
	if unknownErr != nil && (errors.Is(lastErr, ErrUnavailable) || errors.Is(lastErr, ErrDenied)) {
		return unknownErr
	}
	if unknownErr == nil && silencesIn(lastErr) != nil {
		return unanswered.classify(len(c.addresses))
	}
	return lastErr
}

// tryOne sends the request to one address, over a stream if possible. next reports whether the
// caller may try another address.
func (c *Client) tryOne(b timeBudget, at int, req *request, answer any) (next bool, err error) {
	if req.attempts++; req.command != nil {
		if s := c.writeStreams.to(&b, at, true); s != nil {
			if next, err, usedStream := tryStream(b, s, req); usedStream {
				return next, err
			}
			b.readClock()
		}
		req.ensureHTTP()
	} else if req.get != nil {
		if s := c.readStreams.to(&b, at, false); s != nil {
			if next, err, usedStream := tryGet(b, s, req, answer.(*Got)); usedStream {
				return next, err
			}
			b.readClock()
		}
		req = new(c.getRequest(req.get.key, req.get.opts))
		req.isStoreCall = true
	}
	ctx, cancel := b.context()
	defer cancel()
	return c.tryHTTP(ctx, c.addresses[at], req, b.serviceTimeout(), answer)
}

// tryHTTP sends the request over HTTP to the service at the URL base. next reports whether the caller may try another
// address.
func (c *Client) tryHTTP(ctx context.Context, base string, req *request, timeout time.Duration,
	answer any) (next bool, err error) {
	call := req.httpRequest()
	if req.body != nil {
		call.Body = bytes.NewReader(req.body)
	}
	if req.acceptsTimeout {
		call.Timeout = timeout
	}
	text, _, err := call.Do(ctx, c.http, base)
	if err != nil {
		return req.mayTryNext(err), err
	}
	if err := json.Unmarshal(text, answer); err != nil {
		return req.unreadableAnswerError(base, err)
	}
	api.RestoreKeys(answer)
	return false, nil
}

// httpRequest returns the request's form for HTTP, without a body and a timeout.
func (req *request) httpRequest() httpcall.Request {
	return httpcall.Request{Method: req.method, Path: req.path, Query: req.query, Header: req.header,
		IsWrite: req.write, IsStoreCall: req.isStoreCall}
}

// mayTryNext reports whether the request may go to another address after an attempt has failed with err.
func (req *request) mayTryNext(err error) bool {
	if errors.Is(err, ErrUnknown) {
		return req.idempotent
	}
	p, hasAnswered := errors.AsType[*Problem](err)
	return !hasAnswered || isServiceSpecific(p)
}

// refusalError converts a service's problem to an error. next reports whether the caller may try another address.
func (req *request) refusalError(p *Problem) (next bool, err error) {
	err = req.httpRequest().Refusal(p)
	return req.mayTryNext(err), err
}

// unreadableAnswerError returns the error for an answer that could not be read. A write may have been applied.
func (req *request) unreadableAnswerError(base string, err error) (next bool, _ error) {
	err = req.httpRequest().Unreadable(base, err)
	return req.mayTryNext(err), err
}
