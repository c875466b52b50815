package store

import (
	"sync"

	"paxos/internal/base/budget"
	"paxos/paxos"
)

// Results charges the large results of one stream's commands to the memory budget until their answers are written. A
// nil *Results charges nothing.
type Results struct {
	mu     sync.Mutex
	hold   budget.Hold
	closed bool
}

// NewResults returns an empty Results, which the caller must close.
func (s *Store) NewResults(by Caller) *Results {
	return &Results{hold: budget.Hold{Account: s.Budget.Memory, Caller: by.Name(), Urgent: true}}
}

// Keep reserves memory for a result. The loop must not block, so if there is no room, Keep discards the result and
// makes the outcome unknown.
func (r *Results) Keep(settled *paxos.Settled) {
	if n := len(settled.Outcome.Result); r != nil && n > smallCommand {
		r.mu.Lock()
		defer r.mu.Unlock()
		if r.closed || !r.hold.Try(int64(n)) {
			*settled = paxos.Settled{Fate: paxos.FateUnknown, Name: settled.Name}
		}
	}
}

// Drop releases a result that was passed to Keep.
func (r *Results) Drop(settled *paxos.Settled) {
	if n := len(settled.Outcome.Result); r != nil && n > smallCommand {
		settled.Outcome.Result = nil
		r.hold.Return(int64(n))
	}
}

// Close releases all results.
func (r *Results) Close() {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.closed = true
	r.hold.Release()
}
