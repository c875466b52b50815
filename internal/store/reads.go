package store

import (
	"context"
	"time"

	"paxos/internal/base/timing"
	"paxos/internal/kv"
	"paxos/paxos"
)

// Consistency says which writes a read must see.
type Consistency string

// The consistencies; "" stands for Linearizable.
const (
	Linearizable Consistency = "linearizable" // all writes acknowledged before the read began
	Bounded      Consistency = "bounded"      // all writes acknowledged at least MaxAge ago
	Session      Consistency = "session"      // all writes up to the slot Seen
	Stale        Consistency = "stale"        // whatever the learner has applied
)

// LongestMaxAge is the highest MaxAge that a learner accepts.
const LongestMaxAge = 24 * time.Hour

// Freshness says how recent the state must be from which a read is answered.
type Freshness struct {
	Consistency Consistency
	MaxAge      time.Duration // for Bounded
	Seen        paxos.Slot    // for Session
}

// WaitsFor returns the step in which a read waits for a state that is fresh enough.
func (f Freshness) WaitsFor() timing.Step {
	if f.Consistency == Session || f.Consistency == Stale {
		return timing.Learner
	}
	return timing.Quorum
}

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

// Reads are the reads that a client service needs: internal/store/learners implements them, and
// storetest does for tests.
type Reads interface {
	// Place waits until a caller's place (its entry in the queue of a lock or an election) is the first or gone, or
	// until the timeout, and returns the place's state. After an error, that state is unknown.
	Place(context.Context, Read, kv.Queue, Place) (Place, error)
	// Lease returns the current state of a lease. If there is none, the error's code is NoLease.
	Lease(context.Context, Read, kv.LeaseID) (Lease, error)
	Authority
}
