package client

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/http/httptrace"
	"net/url"
	"sync/atomic"
	"time"

	"paxos/client/api"
	"paxos/internal/base/silence"
)

// request describes a call, independently of the address that it is sent to.
type request struct {
	method, path string
	query        url.Values
	body         []byte
	write        bool // it may change the state
	idempotent   bool // sending it twice is safe
	timed        bool // the endpoint accepts ?timeout=
	okStatus     int  // an error status whose body is a normal answer, or 0
	store        bool // it goes to the key-value store
	header       http.Header
	attempt      time.Duration // time limit per address if the request is idempotent, or 0
	// command is the request's form for streams, or nil. If it is set, ensureHTTP fills in the HTTP
	// fields when they are needed.
	command  command
	attempts int // so far
}

// budget is the time that a call or an attempt may take.
type budget struct {
	ctx      context.Context
	until    time.Time // never after ctx's deadline
	implicit bool      // ctx has no deadline, so until comes from callLimit
	now      time.Time // cached, because reading the clock costs as much as a lock
}

func (b *budget) readClock() { b.now = time.Now() }

func newBudget(ctx context.Context) budget {
	now := time.Now()
	if deadline, has := ctx.Deadline(); has {
		return budget{ctx, deadline, false, now}
	}
	return budget{ctx, now.Add(callLimit), true, now}
}

func (b budget) expired() bool { return b.ctx.Err() != nil || !time.Now().Before(b.until) }

func (b budget) context() (context.Context, context.CancelFunc) {
	if deadline, has := b.ctx.Deadline(); has && !b.until.Before(deadline) {
		return b.ctx, func() {}
	}
	return context.WithDeadline(b.ctx, b.until)
}

// share divides the remaining time among the untried addresses, so that a service that hangs
// cannot use up the time of the others.
func (b budget) share(req *request, untried int) budget {
	if !req.idempotent || untried < 2 && req.attempt == 0 {
		return b
	}
	part := b.until.Sub(b.now) / time.Duration(untried)
	if req.attempt > 0 {
		part = min(part, req.attempt)
	}
	if until := b.now.Add(part); until.Before(b.until) {
		b.until = until
	}
	return b
}

// serviceTimeout returns the timeout to send to the service, short enough for its answer to arrive
// in time. 0 leaves the service its default.
func (b budget) serviceTimeout() time.Duration {
	left := b.until.Sub(b.now)
	if b.implicit && left > serviceWait {
		return 0
	}
	left -= min(100*time.Millisecond, left/4)
	return min(max(left, time.Millisecond), longestWait).Round(time.Microsecond)
}

// call tries each address at most once.
func (c *Client) call(ctx context.Context, req request, answer any) error {
	return c.tryAll(newBudget(ctx), &req, answer)
}

func (c *Client) tryAll(b budget, req *request, answer any) error {
	var unknown, last error
	var silent silences
	first := int(c.last.Load())
	for i := range c.addresses {
		if i > 0 {
			b.readClock()
		}
		at := (first + i) % len(c.addresses)
		next, err := c.tryOne(b.share(req, len(c.addresses)-i), at, req, answer)
		if err != nil && hasLoginEnded(err) { // the service has dropped that login, and will log in again
			next, err = c.tryOne(b.share(req, len(c.addresses)-i), at, req, answer)
		}
		if err == nil {
			if !c.answered.Load() {
				c.answered.Store(true)
			}
			if c.last.Load() != uint32(at) {
				c.last.Store(uint32(at))
			}
			return nil
		}
		last = err
		if errors.Is(err, ErrUnknown) {
			unknown = err
		}
		if noAnswer := (*Silence)(nil); errors.As(err, &noAnswer) {
			silent = append(silent, noAnswer)
		}
		if !next || b.expired() {
			break
		}
	}
	// A later refusal does not rule out that an earlier attempt was applied.
	if unknown != nil && (errors.Is(last, ErrUnavailable) || errors.Is(last, ErrDenied)) {
		return unknown
	}
	if len(silent) > 1 && errors.Is(last, ErrUnavailable) && errors.Is(last, silent[len(silent)-1]) {
		return &callError{ErrUnavailable, silent}
	}
	return last
}

// tryOne sends the request to one address, over a stream if possible. next reports whether the
// caller may try another address.
func (c *Client) tryOne(b budget, at int, req *request, answer any) (next bool, err error) {
	if req.attempts++; req.command != nil {
		if s := c.streamTo(&b, at); s != nil {
			if next, err, taken := tryStream(b, s, req); taken {
				return next, err
			}
			b.readClock()
		}
		req.ensureHTTP()
	}
	ctx, cancel := b.context()
	defer cancel()
	return c.tryHTTP(ctx, c.addresses[at], req, b.serviceTimeout(), answer)
}

// tryHTTP is tryOne without a stream.
func (c *Client) tryHTTP(ctx context.Context, base string, req *request, timeout time.Duration,
	answer any) (next bool, err error) {
	var connected, written atomic.Bool
	traced := httptrace.WithClientTrace(ctx, &httptrace.ClientTrace{
		GotConn: func(httptrace.GotConnInfo) { connected.Store(true) }, WroteHeaders: func() { written.Store(true) }})
	start := time.Now()
	response, err := c.send(traced, base, req, timeout)
	if err != nil {
		err = silence.Describe(base, time.Since(start), err)
		// HTTP/2, which WithHTTPClient may enable, calls WroteHeaders only after the write, and may
		// return at the deadline before that. So a timeout after connecting is unknown too.
		if req.write && !silence.CertRejected(err) && (written.Load() || connected.Load() && ctx.Err() != nil) {
			return req.idempotent, &callError{ErrUnknown, err}
		}
		// The request is a read, or no service received it: nothing changed.
		return true, &callError{ErrUnavailable, err}
	}
	defer func() { _ = response.Body.Close() }()
	text, err := io.ReadAll(io.LimitReader(response.Body, answerLimit))
	if err == nil && response.StatusCode >= 300 && (response.StatusCode != req.okStatus || isProblem(response)) {
		return req.refusalError(problemOf(response, text))
	}
	if err == nil {
		err = json.Unmarshal(text, answer)
	}
	if err == nil {
		api.RestoreKeys(answer)
		return false, nil
	}
	return req.unreadableAnswerError(base, err)
}

// refusalError converts a service's problem to an error. next reports whether the caller may try another address.
func (req *request) refusalError(p *Problem) (next bool, err error) {
	class := req.classify(p)
	return isServiceSpecific(p) || req.idempotent && class == ErrUnknown, &callError{class, p}
}

// unreadableAnswerError returns the error for an answer that could not be read. A write may have been applied.
func (req *request) unreadableAnswerError(base string, err error) (next bool, _ error) {
	err = fmt.Errorf("%s: read the answer: %w", base, err)
	if req.write {
		return req.idempotent, &callError{ErrUnknown, err}
	}
	return true, &callError{ErrUnavailable, err}
}

// send makes one HTTP request. It passes on a non-zero timeout if the endpoint accepts one.
func (c *Client) send(ctx context.Context, base string, req *request, timeout time.Duration) (*http.Response, error) {
	query := url.Values{}
	maps.Copy(query, req.query)
	if req.timed && timeout != 0 {
		query.Set("timeout", timeout.String())
	}
	target := base + req.path
	if len(query) > 0 {
		target += "?" + query.Encode()
	}
	httpReq, err := http.NewRequestWithContext(ctx, req.method, target, bytes.NewReader(req.body))
	if err != nil {
		return nil, err
	}
	if req.body != nil {
		httpReq.Header.Set("Content-Type", "application/json")
	}
	maps.Copy(httpReq.Header, req.header)
	return c.http.Do(httpReq)
}
