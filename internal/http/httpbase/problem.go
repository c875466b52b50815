package httpbase

import (
	"errors"
	"net/http"

	"paxos/client"
	"paxos/internal/store"
	"paxos/kv"
)

// NewProblem returns a problem that concerns HTTP or needs its own status. Other errors are a store.Error.
func NewProblem(kind string, status int, detail, hint string) *client.Problem {
	return &client.Problem{Type: "urn:paxos:" + kind, Title: http.StatusText(status), Status: status, Detail: detail,
		Hint: hint}
}

// statuses are the HTTP statuses of errors. Other failures of the state machine have 422.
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

// Problem converts an error to its form over HTTP.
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
