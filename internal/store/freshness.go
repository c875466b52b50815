package store

import (
	"context"
	"errors"
	"fmt"
	"math"
	"time"

	"paxos/internal/base/timing"
	"paxos/internal/kv"
	"paxos/internal/node/serve"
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

// Freshness says how recent the state must be from which a read is answered. A state of age d has every write that was
// acknowledged more than d ago.
type Freshness struct {
	Consistency Consistency
	MaxAge      time.Duration // for Bounded
	// OutageAge replaces MaxAge while no learner can catch up with a quorum. It is only for Store.Ask: a learner knows
	// nothing of it.
	OutageAge time.Duration
	Seen      paxos.Slot // for Session
}

// WaitsFor returns the step in which a read waits for a state that is fresh enough.
func (f Freshness) WaitsFor() timing.Step {
	if f.Consistency == Session || f.Consistency == Stale {
		return timing.Learner
	}
	return timing.Quorum
}

const (
	// unknownAge is the age of a learner that has not caught up since it started. Such a learner has only its last
	// snapshot, and may lack what it had served before.
	unknownAge time.Duration = math.MaxInt64
	// KnownAge is the bound that admits every learner that has caught up at least once.
	KnownAge = unknownAge - 1
	// catchUpWait is how long a read waits for a quorum before OutageAge applies.
	catchUpWait = time.Second
)

// Within returns the freshness with these two bounds on the age of the state. outageAge must be at least maxAge.
func Within(maxAge, outageAge time.Duration) Freshness {
	if outageAge == 0 {
		return Latest
	}
	return Freshness{Consistency: Bounded, MaxAge: maxAge, OutageAge: outageAge}
}

// The usual values of Freshness for Store.Ask.
var (
	// Latest sees every write that was acknowledged before the read.
	Latest = Freshness{}
	// CaughtUp needs no quorum, only a learner that has caught up at least once.
	CaughtUp = Within(KnownAge, KnownAge)
	// PreferCaughtUp is like CaughtUp, but accepts any state in an outage, so that the data of a last surviving learner
	// can be rescued.
	PreferCaughtUp = Within(KnownAge, unknownAge)
	// Serializable accepts any state.
	Serializable = Within(unknownAge, unknownAge)
)

// Age returns the age of the answer's state, which is 0 for a linearizable answer.
func (a *Answer) Age() time.Duration {
	switch {
	case a.Source.Consistency == Linearizable:
		return 0
	case a.Source.Age < 0:
		return unknownAge
	}
	return time.Duration(a.Source.Age+1) * time.Millisecond // the learner has rounded down
}

// queryFresh makes one attempt to answer a query from a state that is fresh enough. For Bounded, it first reads the
// nearest learner's state as it is. If that is too old, it tries a linearizable read, and if that fails, it falls back
// on OutageAge. Whatever the bounds are, that state is at least as new as any that this node has served.
func (s *Store) queryFresh(ctx context.Context, read Read, fresh Freshness, q *Query) (Answer, error) {
	if fresh.Consistency != Bounded {
		read.Freshness = fresh
		return s.Query(ctx, read, q)
	}
	seen, begun := paxos.Slot(s.seenSlot.Load()), time.Now()
	read.Freshness = Freshness{Consistency: Session, Seen: seen}
	local, localErr := s.Query(ctx, read, q)
	// A denial has no age, and the right may have been granted after that state. So treat the age as unknown.
	if serve.CodeOf(localErr) == kv.FailDenied {
		local.Source = Source{Age: -1}
	} else if localErr != nil {
		return local, localErr
	}
	if local.Age() <= fresh.MaxAge {
		return local, localErr
	}
	// A linearizable read makes the learner catch up, or goes to another one.
	a, err := s.Query(ctx, Read{Caller: read.Caller, Timeout: min(read.Timeout, catchUpWait)}, q)
	if e, failed := errors.AsType[*serve.Error](err); !failed || !isTemporary(e) {
		return a, err
	}
	if local.Source.Age >= 0 {
		local.Source.Age += time.Since(begun).Milliseconds()
	}
	if local.Age() <= fresh.OutageAge {
		return local, localErr
	}
	// Another learner may have caught up before the outage.
	read.Freshness = Freshness{Consistency: Bounded, MaxAge: min(fresh.OutageAge, LongestMaxAge)}
	if read.MaxAge < time.Millisecond { // the shortest that a learner accepts
		read.Freshness = Freshness{}
	}
	if a, err = s.Query(ctx, read, q); err == nil && a.Applied <= seen {
		return Answer{}, &serve.Error{Code: serve.NotAppliedYet,
			Detail: fmt.Sprintf("slot %d is not applied at %s yet", seen, a.Source.Learner)}
	}
	return a, err
}
