package client

import (
	"errors"
	"net/http"

	"paxos/internal/wire/httpcall"
)

// A failed call's error matches one of these with [errors.Is]. If a service answered, [errors.As]
// also finds its [*Problem], whose Detail and Hint are for people and whose Kind is for programs.
var (
	// ErrUnavailable means that the call was definitely not applied. It is safe to retry, even
	// under a new idempotency key.
	ErrUnavailable = httpcall.ErrUnavailable
	// ErrUnknown means that the write may have been applied, or may be applied later. [KeyOf]
	// returns its idempotency key. Retry under that key, ask Client.Outcome, or call Client.Burn to
	// make sure that the write is not applied later.
	ErrUnknown = httpcall.ErrUnknown
	// ErrConflict means that the call contradicts the current state: for example, a condition
	// failed, a lock is not held, or an idempotency key was burnt or used for another write.
	ErrConflict = httpcall.ErrConflict
	// ErrExpired means that the command is too old for the cluster to detect a duplicate. This call
	// did not apply it.
	ErrExpired = httpcall.ErrExpired
	// ErrCompacted means that the requested revision is no longer kept. Read the current keys, then
	// watch from that read's revision + 1.
	ErrCompacted = httpcall.ErrCompacted
	// ErrNotFound means that the key, lease, leader, user or role does not exist.
	ErrNotFound = httpcall.ErrNotFound
	// ErrDenied means that the caller lacks permission or must log in, or that all addresses refuse
	// its certificate. Nothing was changed.
	ErrDenied = httpcall.ErrDenied
	// ErrBadRequest means that the request is invalid, so retrying does not help.
	ErrBadRequest = httpcall.ErrBadRequest
)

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

// isServiceSpecific reports whether the problem is specific to one service, so that another may succeed.
func isServiceSpecific(p *Problem) bool {
	switch p.Kind() {
	case "stopping", "stuck", "no-learner":
		return p.Status == http.StatusServiceUnavailable
	}
	return false
}
