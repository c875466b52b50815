package store

import (
	"context"
	"time"

	"paxos/kv"
	"paxos/paxos"
)

// Consistency says what a read's answer must have seen.
type Consistency string

// The consistencies; "" stands for Linearizable.
const (
	Linearizable Consistency = "linearizable" // all that was acknowledged before the read began
	Bounded      Consistency = "bounded"      // all that was acknowledged MaxAge ago
	Session      Consistency = "session"      // the slot Seen
	Stale        Consistency = "stale"        // whatever the learner has applied
)

// LongestMaxAge is the highest MaxAge that a learner accepts.
const LongestMaxAge = 24 * time.Hour

// Freshness is how new the state must be that a read is answered from.
type Freshness struct {
	Consistency Consistency
	MaxAge      time.Duration // of Bounded
	Seen        paxos.Slot    // of Session
}

// Read is what every read has besides its own arguments.
type Read struct {
	Caller Caller
	Freshness
	Timeout time.Duration // 0 stands for the node's own
}

// Source is the state that an answer is from.
type Source struct {
	Consistency Consistency
	Learner     paxos.NodeID
	Revision    kv.Revision
	Applied     paxos.Slot
	// Age is how many ms ago everything that was acknowledged is in the state; -1 if
	// nobody knows.
	Age int64
}

// Reads are the reads that a client service needs: internal/store/learners implements them, and
// storetest does for tests.
type Reads interface {
	// Place waits until a place is the first of its queue or gone, or the time is
	// over, and gives it as it is then. An error says that nobody knows.
	Place(context.Context, Read, kv.Queue, Place) (Place, error)
	// Lease gives a lease as it is. If there is none, the error's code is NoLease.
	Lease(context.Context, Read, kv.LeaseID) (Lease, error)
	Authority
}
