package store

import (
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"paxos/internal/base/budget"
	"paxos/internal/kv"
	"paxos/internal/node/serve"
	"paxos/paxos"
)

// ProgressEvery is how often a watch reports its revision while nothing changes.
const ProgressEvery = 5 * time.Second

// Watch is a request for the changes of a span. internal/store/flat serves it.
type Watch struct {
	Span    kv.Span
	From    kv.Revision // the first revision to send; 0 for changes from now on
	Resumed bool        // the watch resumes one that has delivered all revisions before From
	Prev    bool        // include the previous value in each change
	Only    string      // "put" or "delete"; "" for both
	// Initial makes the watch begin with its initial state, the current keys of Span, unless From is set. If From is
	// compacted, the watch sends the current keys again and continues.
	Initial bool
}

const resyncHint = "read the keys, then watch from that read's revision + 1"

// ResyncHint returns the hint for a watch whose next revision is compacted.
func (w *Watch) ResyncHint() string {
	if w.Initial {
		return initialHint
	}
	return resyncHint
}

// CheckFrom returns why the watch cannot begin at w.From, or nil. revision is the store's current revision, and
// compacted is the oldest revision that it still keeps.
func (w *Watch) CheckFrom(compacted, revision kv.Revision) error {
	switch {
	case w.Resumed && w.From > revision+1: // that revision came from another cluster
		return serve.NewError(kv.FailFuture,
			fmt.Sprintf("the store is at revision %d and has not reached %d", revision, w.From-1), resyncHint)
	case w.From != 0 && w.From < compacted:
		return &serve.Error{Code: kv.FailCompacted, Hint: hints[kv.FailCompacted], Extra: compacted,
			Detail: fmt.Sprintf("what was before revision %d is compacted; %d is asked for", compacted, w.From)}
	}
	return nil
}

// WatchSink receives the output of a watch. An error ends the watch.
type WatchSink interface {
	// InitialState receives one part of the initial state of a watch that has Initial set.
	InitialState(InitialPart) error
	// Changes receives all changes of one or more revisions.
	Changes([]kv.Event) error
	// Progress says that all changes up to a revision were sent, and which learner serves the watch.
	Progress(kv.Revision, paxos.NodeID) error
}

// PartSink is a WatchSink that can also take a revision that is too large for memory.
type PartSink interface {
	// Part receives some changes of one revision, perhaps none. No other method is called until the last part. If the
	// watch ends before that, its reader must not take the parts for the whole revision.
	Part(events []kv.Event, last bool) error
}

// CutOffAfter returns how long watches, and requests that wait for a change, go on while no learner is known to keep up
// with a quorum: 3.75 s with the default settings. That is enough for an election, or to move to another learner.
func (n *Node) CutOffAfter() time.Duration {
	return max(1500*time.Millisecond, n.Settings.RequestTimeout, 2*n.Settings.Election) * 5 / 2
}

// BehindAfter replaces CutOffAfter for a learner that reaches a quorum, but lacks a slot and gets no new revision: 2.5
// s with the default settings. It only has to outlast an election. It is shorter than CutOffAfter because a learner may
// enter that state as late as 2 s after a network cut, when a link that still delivers in one direction times out.
func (n *Node) BehindAfter() time.Duration { return max(n.CutOffAfter()*2/3, 5*n.Settings.Election) }

// ProbeKey is the key that a node reads to test whether a learner reaches a quorum. It need not exist, and
// the reader needs no right to it: on a stream, a learner asks the acceptors before it checks rights.
const ProbeKey = "~"

// cutOffMarker is the Extra of a CutOffError. IsCutOff uses it to tell that error from others with the same code.
type cutOffMarker struct{}

// CutOffError returns the error that ends watches and waits after CutOffAfter.
func (n *Node) CutOffError() *serve.Error {
	return &serve.Error{
		Code:   serve.NoLearner,
		Detail: fmt.Sprintf("%s may be cut off: it finds no learner that keeps up with a quorum", n.Settings.ID),
		Hint:   "continue at another node; paxosctl explain shows what is wrong",
		Extra:  cutOffMarker{},
	}
}

// IsCutOff reports whether err is a CutOffError of this node.
func IsCutOff(err error) bool {
	e, ok := errors.AsType[*serve.Error](err)
	return ok && e.Extra == cutOffMarker{}
}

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
