package store

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"paxos/internal/base/budget"
	"paxos/internal/kv"
	"paxos/internal/node/serve"
)

// readHistory asks a learner for a watcher's next events, when the node's feed of recent events cannot supply them. It
// advances the watcher, and queues it again. A compacted revision or a lack of rights concerns only this watcher, so
// that error is returned in the Delivery.
//
// A learner may split a large revision into parts; the answer's Position is then the offset of the next part. A watcher
// that accepts parts goes to the front of the queue for the next part. For any other watcher, readHistory asks again
// for the whole revision.
func (s *WatchSet) readHistory(ctx context.Context, by Caller, w *Watcher) (Delivery, error) {
	ctx, cancel := s.contextUntilFeedEnds(ctx)
	defer cancel()
	q := s.historyQuery(w)
	a, err := s.store.askHistory(ctx, by, q)
	if err == nil && a.Position > 0 && !w.InParts {
		q.Revision, a.Events = a.Next, nil
		a, err = s.store.readWholeRevision(ctx, by, q)
	}
	events := slices.DeleteFunc(a.Events, func(e kv.Event) bool { return w.excludes(&e) })
	s.feed.mu.Lock()
	defer s.feed.mu.Unlock()
	if code := serve.CodeOf(err); code == kv.FailCompacted || code == kv.FailDenied {
		return Delivery{Watcher: w, Err: err}, nil
	} else if err != nil {
		return Delivery{}, cmp.Or(s.feed.err, err)
	}
	w.next, w.deliveredInRevision, w.usersRevision, w.lacksValues = a.Next, a.Position, a.UsersRevision, false
	more := a.Position > 0
	if more {
		s.queue = slices.Insert(s.queue, 0, w)
	} else {
		s.queue = append(s.queue, w)
	}
	return Delivery{Watcher: w, Events: events, Revision: a.Next - 1, FromHistory: true,
		IsPart: more || q.Position > 0, More: more}, nil
}

// historyQuery returns the query for a watcher's next events. If values are on disk, the query says which values the
// watcher needs, so that the learner reads no others.
func (s *WatchSet) historyQuery(w *Watcher) Query {
	s.feed.mu.Lock()
	defer s.feed.mu.Unlock()
	q := Query{Kind: QueryHistory, Span: w.Span, Revision: w.next, Position: w.deliveredInRevision, Prev: w.Prev,
		HiddenKeys: s.forStream}
	if s.feed.onDisk {
		q.Wanted = addWanted(Wanted{NoPuts: w.NoPuts, NoDeletes: w.NoDeletes}, &w.Watch)
	}
	return q
}

// HintInParts is the hint of the error kv.FailCompacted for a revision that is too large for a Watch without InParts.
const HintInParts = "read the keys again, and watch with fragment or without prev_kv"

// readWholeRevision asks for all events of a revision that a learner has split into parts. It allows the answer 7/8 of
// the memory budget, or less if the copies that the front end makes of the answer would not fit too.
func (s *Store) readWholeRevision(ctx context.Context, by Caller, q Query) (Answer, error) {
	capacity, _ := s.Budget.Memory.Room()
	size := capacity / 8 * 7
	for t := budget.TicketOf(ctx); t != nil && t.Copies != nil && size > 0 && size+t.Copies(size) > capacity; {
		size = size / 8 * 7
	}
	q.WholeBytes = int(max(size, 1))
	a, err := s.askHistory(ctx, by, q)
	if err == nil && a.Gap {
		err = &serve.Error{Code: kv.FailCompacted, Extra: q.Revision + 1, Hint: HintInParts,
			Detail: fmt.Sprintf("the values of revision %d exceed the memory for one response", q.Revision)}
	}
	return a, err
}

// askHistory sends a QueryHistory. It returns a copy of the list of events, which the caller may change.
func (s *Store) askHistory(ctx context.Context, by Caller, q Query) (Answer, error) {
	a, err := s.ask(ctx, by, Serializable, &q)
	a.Events = slices.Clone(a.Events)
	return a, err
}
