package store

import (
	"context"
	"errors"
	"fmt"
	"time"

	"paxos/internal/base/sleep"
	"paxos/internal/kv"
	"paxos/internal/node/serve"
)

// CutOffAfter returns how long watches, and requests that wait for a change, go on while no learner is known to keep up
// with a quorum: 3.75 s with the default settings. That is enough for an election, or to move to another learner.
func (n *Shared) CutOffAfter() time.Duration {
	return max(1500*time.Millisecond, n.Settings.RequestTimeout, 2*n.Settings.Election) * 5 / 2
}

// BehindAfter replaces CutOffAfter for a learner that reaches a quorum, but lacks a slot and gets no new revision: 2.5
// s with the default settings. It only has to outlast an election. It is shorter than CutOffAfter because a learner may
// enter that state as late as 2 s after a network cut, when a link that still delivers in one direction times out.
func (n *Shared) BehindAfter() time.Duration { return max(n.CutOffAfter()*2/3, 5*n.Settings.Election) }

// ProbeKey is the key that a node reads to test whether a learner reaches a quorum. It need not exist, and
// the reader needs no right to it: on a stream, a learner asks the acceptors before it checks rights.
const ProbeKey = "~"

// cutOffMarker is the Extra of a CutOffError. IsCutOff uses it to tell that error from others with the same code.
type cutOffMarker struct{}

// CutOffError returns the error that ends watches and waits after CutOffAfter.
func (n *Shared) CutOffError() *serve.Error {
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

// maxBusyDelay is how long a read for a watch or a blocking query may take at a node that is busy, but not cut off.
const maxBusyDelay = 30 * time.Second

// contextUntilCutOff returns a context for a read that must end soon if the node is cut off from a quorum. A slow read
// does not prove a cut, because it may be waiting for memory or a connection. So after half of the limit, the node
// starts to probe for a quorum with small reads.
//
// The context ends with a CutOffError if the limit passes without a successful probe, or if the node's CutOffAfter
// passes after the last successful one. If the probes succeed, it ends with serve.ErrBusy after maxBusyDelay. limit is
// a function because its result may shrink until the probes begin. Time in which the process waits for a CPU is not
// counted (see sleep.Lag).
func (s *Store) contextUntilCutOff(parent context.Context,
	limit func() time.Duration) (context.Context, context.CancelFunc) {
	ctx, cancel := context.WithCancelCause(parent)
	stopwatch := s.Lag.Start()
	probing := time.AfterFunc(limit()/2, func() {
		for end := limit(); s.reachesQuorum(ctx, end-stopwatch.Elapsed()); {
			if stopwatch.Elapsed() >= maxBusyDelay {
				cancel(serve.ErrBusy)
				return
			}
			end = stopwatch.Elapsed() + s.CutOffAfter()
			sleep.For(ctx, s.CutOffAfter()/4)
		}
		cancel(s.CutOffError())
	})
	return ctx, func() {
		cancel(nil)
		probing.Stop()
		stopwatch.Stop()
	}
}

// reachesQuorum reports whether a linearizable read of one key succeeds within a limit. Such a read needs no room in
// the budget and no new connection. Concurrent callers share it.
func (s *Store) reachesQuorum(ctx context.Context, limit time.Duration) bool {
	ctx, cancel := s.Lag.WithTimeout(ctx, limit)
	defer cancel()
	probe := func() (any, error) {
		options := queryOptions{fresh: Latest, timeout: s.CutOffAfter()}
		return s.askLearners(s.Life, options, RangeQuery(&kv.Range{Span: kv.Span{Key: ProbeKey}}))
	}
	for ctx.Err() == nil {
		select {
		case result := <-s.probes.DoChan("", probe):
			if result.Err == nil || IsUnauthenticated(result.Err) {
				return true
			}
			sleep.For(ctx, retryPause)
		case <-ctx.Done():
		}
	}
	return false
}
