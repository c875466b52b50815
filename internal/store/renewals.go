package store

import (
	"context"
	"sync"
	"time"

	"paxos/internal/base/budget"
	"paxos/internal/base/sleep"
	"paxos/internal/base/timing"
	"paxos/internal/kv"
	"paxos/internal/node/serve"
)

// renewals queues lease renewals per user, because a command has one user. A user has an entry while a command is in
// flight; renewals that arrive meanwhile go into the next command.
type renewals struct {
	mu     sync.Mutex
	queues map[kv.Identity][]*renewal
}

type renewal struct {
	by     Caller
	ids    []kv.LeaseID
	done   chan struct{}
	result kv.Result
	err    error
}

// Renew renews 1 to kv.MaxRenewals leases, in one command with those of other callers. The result is that of a
// kv.Renew of these leases alone.
func (s *Store) Renew(ctx context.Context, by Caller, ids []kv.LeaseID) (kv.Result, error) {
	defer budget.TimingOf(ctx).Begin().End(timing.Quorum)
	r := &renewal{by: by, ids: ids, done: make(chan struct{})}
	s.renewals.mu.Lock()
	queue, running := s.renewals.queues[by.Identity]
	s.renewals.queues[by.Identity] = append(queue, r)
	s.renewals.mu.Unlock()
	if !running {
		go s.renewAll(by.Identity)
	}
	select {
	case <-r.done:
		return r.result, r.err
	case <-ctx.Done():
		return kv.Result{}, &serve.Error{Code: serve.Unknown, Detail: "the caller stopped waiting for the renewal"}
	}
}

// renewAll sends a user's renewals until the queue is empty. A renewal that overlaps with no other is sent at once.
func (s *Store) renewAll(who kv.Identity) {
	for {
		list, ids := s.renewals.take(who)
		if len(list) == 0 {
			return
		}
		begun := time.Now()
		result, err := s.DoWithRetries(s.Life, list[0].by, kv.Renew{IDs: ids})
		for _, r := range list {
			if r.err = err; err == nil {
				r.result = kv.Result{Revision: result.Revision, Responses: result.Responses[:len(r.ids)]}
				result.Responses = result.Responses[len(r.ids):]
			}
			close(r.done)
		}
		// Pause if renewals overlap, to collect more of them, unless this command was already at least half full.
		if len(ids) < kv.MaxRenewals/2 && (len(list) > 1 || s.renewals.hasQueued(who)) {
			sleep.For(s.Life, RenewalsEvery-time.Since(begun))
		}
	}
}

func (r *renewals) hasQueued(who kv.Identity) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return len(r.queues[who]) > 0
}

// take returns the renewals of the next command, and their leases. If there are none, it removes the user's entry.
func (r *renewals) take(who kv.Identity) (list []*renewal, ids []kv.LeaseID) {
	r.mu.Lock()
	defer r.mu.Unlock()
	queue := r.queues[who]
	if len(queue) == 0 {
		delete(r.queues, who)
		return nil, nil
	}
	n := 0
	for ; n < len(queue) && (n == 0 || len(ids)+len(queue[n].ids) <= kv.MaxRenewals); n++ {
		ids = append(ids, queue[n].ids...)
	}
	r.queues[who] = queue[n:]
	return queue[:n], ids
}
