package etcd

import "paxos/internal/kv"

// answer is the result of a step, in the types of package kv. Only the code of a failure is compared.
type answer struct {
	Failure   string
	Revision  kv.Revision // of the store, after the step
	Succeeded bool
	Responses []kv.Response
	Lease     *kv.LeaseInfo // without Due and Renewal, because the sides share no clock
	Leases    []kv.LeaseID
}

// query asks for the events of a span, from a revision on.
type query struct {
	from kv.Revision
	span kv.Span
}

// story is the result of a query.
type story struct {
	Failure string
	Events  []kv.Event
}

// side is one of the two stores.
type side interface {
	// do takes a step whose revisions are absolute.
	do(step) (answer, error)
	// follow returns all events since the last call, up to the store's revision.
	follow(revision kv.Revision) ([]kv.Event, error)
	// watch answers each query with all events up to the revision.
	watch(queries []query, revision kv.Revision) ([]story, error)
	// reopen restarts the store from the state that it would write to disk, if it can.
	reopen() error
}

// everything is the span of all keys.
var everything = kv.Span{Key: "\x00", End: "\x00"}

func failed(code string) answer { return answer{Failure: code} }
