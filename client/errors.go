package client

import (
	"errors"
	"net/http"
	"strings"
)

// A failed call's error matches one of these with [errors.Is]. If a service answered, [errors.As]
// also finds its [*Problem], whose Detail and Hint are for people and whose Kind is for programs.
var (
	// ErrUnavailable means that the call was definitely not applied. It is safe to retry, even
	// under a new idempotency key.
	ErrUnavailable = errors.New("unavailable, and not applied")
	// ErrUnknown means that the write may have been applied, or may be applied later. [KeyOf]
	// returns its idempotency key. Retry under that key, ask Client.Outcome, or call Client.Burn to
	// make sure that the write is not applied later.
	ErrUnknown = errors.New("the outcome is unknown")
	// ErrConflict means that the call contradicts the current state: for example, a condition
	// failed, a lock is not held, or an idempotency key was burnt or used for another write.
	ErrConflict = errors.New("conflict")
	// ErrExpired means that the command is too old for the cluster to detect a duplicate. This call
	// did not apply it.
	ErrExpired = errors.New("expired")
	// ErrCompacted means that the requested revision is no longer kept. Read the current keys, then
	// watch from that read's revision + 1.
	ErrCompacted = errors.New("compacted")
	// ErrNotFound means that the key, lease, leader, user or role does not exist.
	ErrNotFound = errors.New("not found")
	// ErrDenied means that the caller lacks permission or must log in, or that all addresses refuse
	// its certificate. Nothing was changed.
	ErrDenied = errors.New("not allowed")
	// ErrBadRequest means that the request is invalid, so retrying does not help.
	ErrBadRequest = errors.New("bad request")
)

// callError pairs one of the errors above with its cause, a *Problem if a service answered.
type callError struct{ class, cause error }

func (e *callError) Error() string {
	prefix := e.class.Error() + ": "
	return prefix + strings.TrimPrefix(e.cause.Error(), prefix) // a service may name the class too
}

func (e *callError) Unwrap() []error { return []error{e.class, e.cause} }

type keyedError struct {
	error
	key string
}

func (e *keyedError) Unwrap() error { return e.error }

// KeyOf returns the idempotency key of the store write that failed with err, or "" if it had none.
// Pass it to [Client.Outcome] or [Client.Burn]. The cluster remembers a key that the Client
// generated for 10 minutes of log time (see [paxos.CallKeyPrefix]).
func KeyOf(err error) string {
	if e, ok := errors.AsType[*keyedError](err); ok {
		return e.key
	}
	return ""
}

// cause returns the text of err without its class.
func cause(err error) string {
	if e, ok := errors.AsType[*callError](err); ok {
		return e.cause.Error()
	}
	return err.Error()
}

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
func (req *request) classify(p *Problem) error {
	if known := problemClasses[p.Kind()]; known != nil {
		return known
	}
	// Only a service, not a proxy, can say that a key is missing.
	fromProxy := req.isStoreCall && p.Kind() == ""
	switch {
	case p.Status == http.StatusNotFound && !fromProxy:
		return ErrNotFound
	case p.Status == http.StatusConflict, p.Status == http.StatusPreconditionFailed, p.Status == http.StatusUnprocessableEntity:
		return ErrConflict
	case p.Status >= 400 && p.Status < 500 && p.Status != http.StatusNotFound:
		return ErrBadRequest
	case !req.write, p.Status == http.StatusServiceUnavailable && p.Kind() != "":
		return ErrUnavailable
	}
	return ErrUnknown
}

// isServiceSpecific reports whether the problem is specific to one service, so that another may succeed.
func isServiceSpecific(p *Problem) bool {
	switch p.Kind() {
	case "stopping", "stuck", "no-learner":
		return p.Status == http.StatusServiceUnavailable
	}
	return false
}
