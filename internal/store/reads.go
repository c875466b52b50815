package store

import (
	"context"
	"io"
	"time"

	"paxos/internal/kv"
	"paxos/paxos"
)

// Read has the options common to all reads.
type Read struct {
	Caller Caller
	Freshness
	Timeout time.Duration // 0 stands for the node's default
}

// Source describes the state from which a read was answered.
type Source struct {
	Consistency Consistency
	Learner     paxos.NodeID
	Revision    kv.Revision
	Applied     paxos.Slot
	// Age bounds how stale the state is, in ms: it has every write that was acknowledged longer ago. Age is -1 if it is
	// unknown.
	Age int64
	// LogTime is the learner's estimate of the log time at the read. Only Reader.State sets it.
	LogTime paxos.LogTime
}

// Reads are the reads, other than queries, that a client service needs: internal/store/learners implements them, and
// storetest does for tests.
type Reads interface {
	// Place waits until a caller's place (its entry in the queue of a lock or an election) is the first or gone, or
	// until the timeout, and returns the place's state. After an error, that state is unknown.
	Place(context.Context, Read, kv.Queue, Place) (Place, error)
	// Lease returns the current state of a lease. If there is none, the error's code is NoLease.
	Lease(context.Context, Read, kv.LeaseID) (Lease, error)
	// OpenState streams one frozen state of the source's learner, in the binary form of package kv.
	OpenState(context.Context, Caller, Source) (io.ReadCloser, error)
	Authority
}
