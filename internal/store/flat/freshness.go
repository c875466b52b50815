package flat

import (
	"context"
	"errors"
	"fmt"
	"math"
	"time"

	"paxos/internal/kv"
	"paxos/internal/node/serve"
	"paxos/internal/store"
	"paxos/internal/store/query"
	"paxos/paxos"
)

// Freshness bounds the age of the state that answers a query. A state of age d has every write that was acknowledged
// more than d ago. Whatever the bounds are, the state is at least as new as any that this node has served.
type Freshness struct {
	MaxAge time.Duration
	// OutageAge replaces MaxAge while no learner can catch up with a quorum. It is at least MaxAge.
	OutageAge time.Duration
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

var (
	// Linearizable sees every write that was acknowledged before the read.
	Linearizable = Freshness{}
	// CaughtUp needs no quorum, only a learner that has caught up at least once.
	CaughtUp = Freshness{KnownAge, KnownAge}
	// PreferCaughtUp is like CaughtUp, but accepts any state in an outage, so that the data of a last surviving learner
	// can be rescued.
	PreferCaughtUp = Freshness{KnownAge, unknownAge}
	// Serializable accepts any state.
	Serializable = Freshness{unknownAge, unknownAge}
)

// AgeOf returns the age of an answer's state, which is 0 for a linearizable answer.
func AgeOf(a *query.Answer) time.Duration {
	switch {
	case a.Source.Consistency == store.Linearizable:
		return 0
	case a.Source.Age < 0:
		return unknownAge
	}
	return time.Duration(a.Source.Age+1) * time.Millisecond // the learner has rounded down
}

// queryFresh makes one attempt to answer a query from a state that is fresh enough. It first reads the nearest
// learner's state as it is. If that is too old, it tries a linearizable read, and if that fails, it falls back on
// OutageAge.
func (s *Store) queryFresh(ctx context.Context, read store.Read, fresh Freshness,
	q *query.Query) (query.Answer, error) {
	if fresh == Linearizable {
		return s.Source.Query(ctx, read, q)
	}
	seen, begun := paxos.Slot(s.seenSlot.Load()), time.Now()
	read.Freshness = store.Freshness{Consistency: store.Session, Seen: seen}
	local, localErr := s.Source.Query(ctx, read, q)
	// A denial has no age, and the right may have been granted after that state. So treat the age as unknown.
	if CodeOf(localErr) == kv.FailDenied {
		local.Source = store.Source{Age: -1}
	} else if localErr != nil {
		return local, localErr
	}
	if AgeOf(&local) <= fresh.MaxAge {
		return local, localErr
	}
	// A linearizable read makes the learner catch up, or goes to another one.
	a, err := s.Source.Query(ctx, store.Read{Caller: read.Caller, Timeout: min(read.Timeout, catchUpWait)}, q)
	if e, failed := errors.AsType[*serve.Error](err); !failed || !isTemporary(e) {
		return a, err
	}
	if local.Source.Age >= 0 {
		local.Source.Age += time.Since(begun).Milliseconds()
	}
	if AgeOf(&local) <= fresh.OutageAge {
		return local, localErr
	}
	// Another learner may have caught up before the outage.
	read.Freshness = store.Freshness{Consistency: store.Bounded, MaxAge: min(fresh.OutageAge, store.LongestMaxAge)}
	if read.MaxAge < time.Millisecond { // the shortest that a learner accepts
		read.Freshness = store.Freshness{}
	}
	if a, err = s.Source.Query(ctx, read, q); err == nil && a.Applied <= seen {
		return query.Answer{}, &serve.Error{Code: serve.NotAppliedYet,
			Detail: fmt.Sprintf("slot %d is not applied at %s yet", seen, a.Source.Learner)}
	}
	return a, err
}
