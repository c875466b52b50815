package store

import (
	"sync/atomic"

	"paxos/internal/base/budget"
	"paxos/internal/node/serve"
)

// WatchBytes is the memory that a watch or a wait for a lock needs, not counting its connection.
const WatchBytes = 8 << 10

// ErrWatches is the error for a watch or a wait for a lock that exceeds the budget.
var ErrWatches = serve.NewError(serve.Overloaded, "too many watches and waits for locks are open here",
	"watch or wait at another node, or let many readers share one watch of a prefix")

// WatchLimit keeps a node's watches and waits for locks within its budget.
type WatchLimit struct {
	Budget *budget.Budget
	open   atomic.Int64
}

// Open reserves memory for a watch or a wait, until done is called.
func (s *WatchLimit) Open(by Caller, bytes int64) (done func(), _ error) {
	held := &budget.Hold{Caller: by.Name()}
	if !s.Budget.TryOpen(held, bytes) {
		return nil, ErrWatches
	}
	s.open.Add(1)
	return func() {
		held.Release()
		s.open.Add(-1)
	}, nil
}

// Count returns the number of open watches and waits.
func (s *WatchLimit) Count() int { return int(s.open.Load()) }
