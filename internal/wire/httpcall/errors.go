package httpcall

import (
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"strings"

	"paxos/client/api"
	"paxos/internal/base/silence"
)

// These are the classes of an Error. Package client documents them.
var (
	ErrUnavailable = errors.New("unavailable, and not applied")
	ErrUnknown     = errors.New("the outcome is unknown")
	ErrConflict    = errors.New("conflict")
	ErrExpired     = errors.New("expired")
	ErrCompacted   = errors.New("compacted")
	ErrNotFound    = errors.New("not found")
	ErrDenied      = errors.New("not allowed")
	ErrBadRequest  = errors.New("bad request")
)

// Error is the error of a call. It pairs a class with a cause, which is an *api.Problem if a node answered.
type Error struct{ class, cause error }

// NewError returns an *Error.
func NewError(class, cause error) error { return &Error{class, cause} }

func (e *Error) Error() string {
	prefix := e.class.Error() + ": "
	return prefix + strings.TrimPrefix(e.cause.Error(), prefix) // a node may name the class too
}

func (e *Error) Unwrap() []error { return []error{e.class, e.cause} }

// Cause returns err without its class.
func Cause(err error) error {
	if e, ok := errors.AsType[*Error](err); ok {
		return e.cause
	}
	return err
}

// IsCertificateRefused reports whether a call has failed because all its addresses refuse the caller's certificate. A
// caller that asks one node after another passes over such a node, and reports the error of silence.Pick.
func IsCertificateRefused(err error) bool {
	return errors.Is(err, ErrDenied) && silence.CertRejected(err)
}

// HasLoginEnded reports whether a node refused a request because its cached login for the caller is no longer valid.
func HasLoginEnded(err error) bool {
	p, ok := errors.AsType[*api.Problem](err)
	return ok && p.Detail == api.DetailLoginEnded
}

// Unreadable returns the error for an answer from address that could not be read. A write may have been applied.
func (r Request) Unreadable(address string, err error) error {
	err = fmt.Errorf("%s: read the answer: %w", address, err)
	if r.IsWrite {
		return NewError(ErrUnknown, err)
	}
	return NewError(ErrUnavailable, err)
}

// Refusal returns the error for a node's problem.
func (r Request) Refusal(p *api.Problem) error { return NewError(r.classify(p), p) }

// problemClasses classifies the kinds of problems for which the status is not enough.
var problemClasses = map[string]error{
	"session_expired": ErrExpired, "late": ErrExpired,
	"compacted":       ErrCompacted,
	"unauthenticated": ErrDenied, "permission-denied": ErrDenied, "needs-certificate": ErrDenied,
	"too-many-logins": ErrUnavailable,
	"disk-full":       ErrUnavailable, // refused before anything is accepted
	// The store has no room for another idempotency key. This attempt was refused, but an earlier one may still find
	// room.
	"too-many-keys": ErrUnavailable,
	"bad-ttl":       ErrBadRequest,
	// The node has no such endpoint (it may be an acceptor). This does not mean that a key is missing.
	"not-found": ErrBadRequest,
}

// classify returns the class of a problem. It trusts a bare status only for client errors: a 503
// may come from a proxy, which cannot know whether the request was applied.
func (r Request) classify(p *api.Problem) error {
	if known := problemClasses[p.Kind()]; known != nil {
		return known
	}
	// Only a service, not a proxy, can say that a key is missing.
	fromProxy := r.IsStoreCall && p.Kind() == ""
	switch {
	case p.Status == http.StatusNotFound && !fromProxy:
		return ErrNotFound
	case p.Status == http.StatusConflict, p.Status == http.StatusPreconditionFailed,
		p.Status == http.StatusUnprocessableEntity:
		return ErrConflict
	case p.Status >= 400 && p.Status < 500 && p.Status != http.StatusNotFound:
		return ErrBadRequest
	case !r.IsWrite, p.Status == http.StatusServiceUnavailable && p.Kind() != "":
		return ErrUnavailable
	}
	return ErrUnknown
}

func isProblem(response *http.Response) bool {
	return strings.HasPrefix(response.Header.Get("Content-Type"), "application/problem+json")
}

// ProblemOf decodes an error response. A body that is not problem+json comes from a proxy or
// another server, and is described by its status.
func ProblemOf(response *http.Response, text []byte) *api.Problem {
	var p api.Problem
	if isProblem(response) && json.Unmarshal(text, &p) == nil {
		p.Status = response.StatusCode
		api.RestoreKeys(&p)
		return &p
	}
	if isTLSRequired(response.StatusCode, text) {
		return &api.Problem{Title: http.StatusText(response.StatusCode), Status: response.StatusCode,
			Detail: response.Request.URL.Host + " speaks TLS only", Hint: silence.UseTLSHint}
	}
	p = api.Problem{Title: http.StatusText(response.StatusCode), Status: response.StatusCode,
		Detail: fmt.Sprintf("%s answers %s", response.Request.URL.Host, response.Status)}
	if response.StatusCode == http.StatusNotFound {
		p.Hint = "this may be an etcd or Consul port: use the REST port of a client service, such as 6001"
	}
	return &p
}

// isTLSRequired reports whether a response says that a plain request reached a TLS port. Go's
// servers and proxies say so only in the body.
func isTLSRequired(status int, text []byte) bool {
	lower := strings.ToLower(string(text[:min(len(text), 1000)]))
	return status == http.StatusBadRequest && strings.Contains(lower, "http request") &&
		strings.Contains(lower, "https")
}
