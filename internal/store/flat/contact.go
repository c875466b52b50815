package flat

import (
	"context"
	"time"

	"paxos/internal/base/sleep"
	"paxos/internal/kv"
	"paxos/internal/node/serve"
	"paxos/internal/store"
	"paxos/internal/store/query"
)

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
	stopwatch := s.node.Lag.Start()
	probing := time.AfterFunc(limit()/2, func() {
		for end := limit(); s.reachesQuorum(ctx, end-stopwatch.Elapsed()); {
			if stopwatch.Elapsed() >= maxBusyDelay {
				cancel(serve.ErrBusy)
				return
			}
			end = stopwatch.Elapsed() + s.node.CutOffAfter()
			sleep.For(ctx, s.node.CutOffAfter()/4)
		}
		cancel(s.node.CutOffError())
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
	ctx, cancel := s.node.Lag.WithTimeout(ctx, limit)
	defer cancel()
	probe := func() (any, error) {
		options := queryOptions{fresh: Linearizable, timeout: s.node.CutOffAfter()}
		return s.askLearners(s.node.Life, options, query.Range(&kv.Range{Span: kv.Span{Key: store.ProbeKey}}))
	}
	for ctx.Err() == nil {
		select {
		case result := <-s.probes.DoChan("", probe):
			if result.Err == nil || store.IsUnauthenticated(result.Err) {
				return true
			}
			sleep.For(ctx, retryPause)
		case <-ctx.Done():
		}
	}
	return false
}
