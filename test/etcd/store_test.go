package etcd

import "paxos/internal/kv"

// result is the outcome of a step, in the types of package kv. Only the code of a failure is compared.
type result struct {
	Failure   string
	Revision  kv.Revision // of the store, after the step
	Succeeded bool
	Responses []kv.Response
	Lease     *kv.LeaseInfo // without Due and Renewal, because the stores share no clock
	Leases    []kv.LeaseID
}

// watchQuery asks for the events of a span, from a revision on.
type watchQuery struct {
	from kv.Revision
	span kv.Span
}

// watchResult holds the events that a watchQuery has found, or the code of its failure.
type watchResult struct {
	Failure string
	Events  []kv.Event
}

// store is one of the two stores that are compared: etcd, or our state machine.
type store interface {
	// do takes a step whose revisions are absolute.
	do(step) (result, error)
	// newEvents returns all events since the last call, up to the store's revision.
	newEvents(revision kv.Revision) ([]kv.Event, error)
	// watch answers each query with all events up to the revision.
	watch(queries []watchQuery, revision kv.Revision) ([]watchResult, error)
	// reopen restarts the store from the state that it would write to disk, if it can.
	reopen() error
}

// allKeys is the span of all keys.
var allKeys = kv.Span{Key: "\x00", End: "\x00"}

func failureResult(code string) result { return result{Failure: code} }
