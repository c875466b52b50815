package store

import (
	"context"
	"sync/atomic"
	"time"

	"paxos/internal/kv"
	"paxos/internal/node/serve"
	"paxos/internal/security/auditlog"
	"paxos/paxos"
)

// Ask queries a learner, and records the query in the audit log. A range with a limit returns fewer keys if they do not
// fit into memory.
func (s *Store) Ask(ctx context.Context, by Caller, fresh Freshness, q *Query) (Answer, error) {
	a, err := s.askWithinMemory(ctx, by, fresh, q)
	if err != nil && fresh != Latest && serve.CodeOf(err) == kv.FailFuture { // another node may have that revision
		a, err = s.askWithinMemory(ctx, by, Latest, q)
	}
	if s.Audit != nil && !by.Unaudited {
		s.AuditRequest(auditEntryOf(by, q, a.Revision), err)
	}
	return a, err
}

func auditEntryOf(by Caller, q *Query, revision kv.Revision) auditlog.Entry {
	e := by.AuditEntry(q.Kind.String())
	if q.Kind == QueryRead {
		e = commandEntry(by, kv.Encode(q.Txn))
	} else {
		e.Subject = q.Name
	}
	if q.Span != (kv.Span{}) {
		e.Verb, e.Keys = QueryHistory.String(), []auditlog.Key{auditlog.KeyOf(q.Span)}
	}
	e.Revision = paxos.Number(revision)
	return e
}

// askLearners queries learners until one answers, ctx ends, or the timeout passes.
func (s *Store) askLearners(ctx context.Context, options queryOptions, q *Query) (a Answer, _ error) {
	// Start with a short timeout, so that a silent learner does not use up all the time. Double it after a slow
	// failure, because a large answer may need longer.
	timeout := s.Timeout(0)
	err := s.retryFor(ctx, options.timeout, isTemporaryOrBusy, func(left time.Duration) (err error) {
		read := Read{Caller: options.by, Timeout: min(timeout, left)}
		begun := time.Now()
		if a, err = s.queryFresh(ctx, read, options.fresh, q); err != nil && time.Since(begun) > timeout/2 {
			timeout *= 2
		}
		if options.lackedSlot != nil && serve.CodeOf(err) == serve.NotAppliedYet {
			options.lackedSlot.Store(true)
		}
		return err
	})
	if err == nil {
		s.noteServed(a.Applied-1, a.Revision)
	} else if IsUnauthenticated(err) {
		s.UsersSeen.Store(true)
	}
	return a, err
}

// Probe returns the error with which a read would fail now, or nil. It is not audited.
func (s *Store) Probe(ctx context.Context, fresh Freshness) error {
	if _, err := s.ask(ctx, Caller{}, fresh, &Query{}); !IsUnauthenticated(err) {
		return err
	}
	return nil
}

// Revision returns the newest revision that this node has served, at least 1.
func (s *Store) Revision() kv.Revision { return kv.Revision(max(s.seenRevision.Load(), 1)) }

func (s *Store) noteServed(slot paxos.Slot, revision kv.Revision) {
	storeMax(&s.seenSlot, uint64(slot))
	storeMax(&s.seenRevision, uint64(revision))
}

func storeMax(n *atomic.Uint64, to uint64) {
	for old := n.Load(); old < to && !n.CompareAndSwap(old, to); old = n.Load() {
	}
}
