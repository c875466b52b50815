package store

import (
	"context"
	"sync"
	"time"

	"paxos/client/api"
	"paxos/internal/base/budget"
	"paxos/internal/kv"
	"paxos/internal/node/serve"
)

const (
	// shrinkFactor divides the limit of a range whose answer is too large.
	shrinkFactor = 4
	// A read that can never be answered is reported for reportDuration, and logged at most once per logEvery.
	reportDuration = time.Hour
	logEvery       = time.Minute
)

// askWithinMemory is like ask, but lowers the limit of a range until its answer fits into the memory of both this node
// and the learner. If the query is not a single range, or one key is still too large, it records the read and fails.
func (s *Store) askWithinMemory(ctx context.Context, by Caller, fresh Freshness, q *Query) (Answer, error) {
	for {
		a, err := s.ask(ctx, by, fresh, q)
		if err == nil || !serve.IsAnswerTooLarge(err) {
			return a, err
		}
		r, only := q.OnlyRange()
		if !only || r.Limit <= 1 {
			s.noteTooLarge(budget.TicketOf(ctx).Caller(), q)
			return a, err
		}
		r.Limit = max(r.Limit/shrinkFactor, 1)
		q = RangeQuery(&r)
	}
}

// tooLargeReads records the reads that no retry can answer. The programs that send them may hang without reporting an
// error.
type tooLargeReads struct {
	mu       sync.Mutex
	report   api.RefusedReads
	loggedAt time.Time
}

// noteTooLarge records a read whose answer can never fit into memory, for RefusedReads, and logs it.
func (s *Store) noteTooLarge(caller string, q *Query) {
	t, now := &s.tooLarge, time.Now()
	t.mu.Lock()
	defer t.mu.Unlock()
	if now.Sub(t.report.Last) > reportDuration {
		t.report.Count = 0
	}
	t.report = api.RefusedReads{Count: t.report.Count + 1, Last: now, Caller: caller}
	if now.Sub(t.loggedAt) < logEvery || s.Warn == nil {
		return
	}
	var first kv.Span
	if ops := q.Txn.Then; len(ops) > 0 && ops[0].Range != nil {
		first = ops[0].Range.Span
	}
	t.loggedAt = now
	s.Warn("refused a read of %q, of the keys from %.200q on: its answer can never fit into memory. Give the "+
		"nodes more memory, or let the program read with a limit", caller, first.Key)
}

// RefusedReads returns the recent reads whose answers were too large, or nil.
func (s *Store) RefusedReads() *api.RefusedReads {
	s.tooLarge.mu.Lock()
	defer s.tooLarge.mu.Unlock()
	if report := s.tooLarge.report; time.Since(report.Last) <= reportDuration {
		return &report
	}
	return nil
}
