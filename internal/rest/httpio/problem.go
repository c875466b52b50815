package httpio

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"

	"github.com/gin-gonic/gin"

	"paxos/client"
	"paxos/internal/store"
	"paxos/kv"
	"paxos/paxos"
)

// NewProblem makes a problem that is about HTTP, or has a status of its own. For all
// others there is a store.Error.
func NewProblem(kind string, status int, detail, hint string) *client.Problem {
	return &client.Problem{Type: "urn:paxos:" + kind, Title: http.StatusText(status), Status: status, Detail: detail,
		Hint: hint}
}

// statuses are the HTTP statuses of errors. Failures of the state machine that are not
// here have 422.
var statuses = map[store.Code]int{
	store.BadRequest:         http.StatusBadRequest,
	kv.FailFuture:            http.StatusBadRequest,
	kv.FailDuplicateKey:      http.StatusBadRequest,
	store.NoLease:            http.StatusNotFound,
	kv.FailNoKey:             http.StatusNotFound,
	kv.FailUnauthenticated:   http.StatusUnauthorized,
	kv.FailDenied:            http.StatusForbidden,
	kv.FailNoUser:            http.StatusNotFound,
	kv.FailNoRole:            http.StatusNotFound,
	kv.FailNotGranted:        http.StatusNotFound,
	store.Burnt:              http.StatusConflict,
	store.Confirmed:          http.StatusConflict,
	store.Late:               http.StatusConflict,
	store.NotHeld:            http.StatusConflict,
	store.SessionExpired:     http.StatusConflict,
	store.WrongCluster:       http.StatusConflict,
	store.WrongConfiguration: http.StatusConflict,
	kv.FailLeaseExists:       http.StatusConflict,
	kv.FailUserExists:        http.StatusConflict,
	kv.FailRoleExists:        http.StatusConflict,
	kv.FailLockedOut:         http.StatusConflict,
	kv.FailRootNeeded:        http.StatusConflict,
	kv.FailVersion:           http.StatusConflict,
	kv.FailNotADirectory:     http.StatusConflict,
	kv.FailCompacted:         http.StatusGone,
	store.ConditionFailed:    http.StatusPreconditionFailed,
	kv.FailFenced:            http.StatusPreconditionFailed,
	store.TooLarge:           http.StatusRequestEntityTooLarge,
	kv.FailResult:            http.StatusRequestEntityTooLarge,
	kv.FailTooLarge:          http.StatusRequestEntityTooLarge,
	kv.FailWork:              http.StatusRequestEntityTooLarge,
	store.WrongNode:          http.StatusMisdirectedRequest,
	store.TooManyLogins:      http.StatusTooManyRequests,
	store.Internal:           http.StatusInternalServerError,
	store.Behind:             http.StatusServiceUnavailable,
	store.NoLearner:          http.StatusServiceUnavailable,
	store.NoQuorum:           http.StatusServiceUnavailable,
	store.NotApplied:         http.StatusServiceUnavailable,
	store.NotInitialised:     http.StatusServiceUnavailable,
	store.Overloaded:         http.StatusServiceUnavailable,
	store.Stopping:           http.StatusServiceUnavailable,
	store.Stuck:              http.StatusServiceUnavailable,
	store.NoAnswer:           http.StatusGatewayTimeout,
	store.NotAppliedYet:      http.StatusGatewayTimeout,
	store.Unknown:            http.StatusGatewayTimeout,
	store.DiskFull:           http.StatusInsufficientStorage,
	kv.FailKeys:              http.StatusInsufficientStorage,
}

// Problem is what an error is over REST.
func Problem(err error) *client.Problem {
	var p *client.Problem
	var e *store.Error
	switch {
	case errors.As(err, &p):
		return p
	case !errors.As(err, &e):
		return NewProblem("internal", http.StatusInternalServerError, err.Error(), "")
	}
	code, status := e.Code, statuses[e.Code]
	if code == store.Behind {
		code = store.NotAppliedYet
	}
	if status == 0 {
		status = http.StatusUnprocessableEntity
	}
	p = NewProblem(string(code), status, e.Detail, e.Hint)
	p.Answering, p.Needed = e.Answering, e.Needed
	if c := e.Command; c != nil {
		p.Session, p.Sequence, p.Key, p.Outcome = &c.Session, &c.Sequence, c.Key, c.OutcomePath()
	}
	if e.Current != nil {
		current := client.ShownKey(*e.Current, false)
		p.Current = &current
	}
	return p
}

// BadRequest says what is wrong with a request, and what to do: 413 if it is its size.
func BadRequest(err error, hint string) error { return store.Invalid(err, hint) }

// Fail answers with an error, and calls no further handler.
func Fail(c *gin.Context, err error) {
	c.Abort()
	if store.IsUnauthenticated(err) {
		if ended := EndedLogin(c); ended != nil {
			err = ended
		}
	}
	var e *store.Error
	if errors.As(err, &e) && e.Compacted != 0 {
		c.Header(client.HeaderCompacted, numberText(uint64(e.Compacted)))
	}
	WriteProblem(Response{c}, Problem(err))
}

// WriteProblem answers with a problem.
func WriteProblem(w ResponseWriter, p *client.Problem) {
	switch p.Status {
	case http.StatusServiceUnavailable, http.StatusTooManyRequests:
		w.Header("Retry-After", "1")
	case http.StatusUnauthorized:
		w.Header("WWW-Authenticate", `Basic realm="paxos", charset="UTF-8"`)
	case http.StatusUpgradeRequired:
		w.Header("Connection", "Upgrade") // it goes with the header Upgrade (RFC 9110, section 7.8)
	}
	writeJSON(w, p.Status, "application/problem+json", p)
}

// Reply answers in JSON. It returns nil, so that a handler can end with it.
func Reply(c *gin.Context, status int, v any) error {
	writeJSON(Response{c}, status, "application/json", v)
	return nil
}

func writeJSON(w ResponseWriter, status int, kind string, v any) {
	b, err := CompactJSON(v)
	if err != nil {
		w.Write(http.StatusInternalServerError, "text/plain", []byte(err.Error()))
		return
	}
	w.Write(status, kind, b)
}

// CompactJSON gives JSON and a line feed. Nothing is escaped for the sake of HTML, so
// that values come back as they went.
func CompactJSON(v any) ([]byte, error) {
	var b bytes.Buffer
	enc := json.NewEncoder(&b)
	enc.SetEscapeHTML(false)
	err := enc.Encode(v)
	return client.ShownJSON(b.Bytes()), err
}

// announcedBytes bounds the room that is made for a body before it comes: some senders
// announce one, and send none.
const announcedBytes = 64 << 10

// ReadBody reads the whole body, up to limit bytes. It counts in the node's store.BodyBudget until the request ends.
func ReadBody(c *gin.Context, limit int64) ([]byte, error) {
	tooLarge := BadRequest(kv.Oversize("the body is larger than %d bytes", limit), "")
	if c.Request.ContentLength > limit { // then nobody need send it
		return nil, tooLarge
	}
	var b bytes.Buffer
	b.Grow(int(min(max(c.Request.ContentLength, 0), limit, announcedBytes)) + bytes.MinRead)
	var body io.Reader = http.MaxBytesReader(c.Writer, c.Request.Body, limit)
	if w, ok := c.Writer.(*partWriter); ok {
		body = w.held.Reader(body)
	}
	_, err := b.ReadFrom(body)
	var large *http.MaxBytesError
	switch {
	case errors.As(err, &large):
		return nil, tooLarge
	case errors.Is(err, store.ErrBodies):
		return nil, err
	case err != nil:
		return nil, BadRequest(fmt.Errorf("the body could not be read: %w", err), "send it again")
	}
	return b.Bytes(), nil
}

// ReadJSON reads the body as JSON, strictly. The hint is for what is wrong with it.
func ReadJSON(c *gin.Context, limit int64, into any, hint string) error {
	b, err := ReadBody(c, limit)
	if err != nil {
		return err
	}
	if err := paxos.StrictJSON(b, into); err != nil {
		return BadRequest(err, hint)
	}
	return nil
}
