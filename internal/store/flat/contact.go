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

// longestDelay is how long a read for a watch or a blocking query may take at a node that is busy, but not cut off.
const longestDelay = 30 * time.Second

// whileInContact returns a context for a read that must end soon if the node is cut off. A slow read is no proof of
// that: it may be waiting for memory or a connection. So after half of the limit, small probes decide.
//
// The context's cause is a CutOffError if the limit passes without a successful probe, or if CutOffAfter passes after
// the last one. It is serve.ErrBusy after longestDelay. The limit may shrink until the probes begin.
func (s *Store) whileInContact(parent context.Context,
	limit func() time.Duration) (context.Context, context.CancelFunc) {
	ctx, cancel := context.WithCancelCause(parent)
	watch := s.node.Lag.Start()
	probing := time.AfterFunc(limit()/2, func() {
		for end := limit(); s.reachesQuorum(ctx, end-watch.Elapsed()); {
			if watch.Elapsed() >= longestDelay {
				cancel(serve.ErrBusy)
				return
			}
			end = watch.Elapsed() + s.node.CutOffAfter()
			sleep.For(ctx, s.node.CutOffAfter()/4)
		}
		cancel(s.node.CutOffError())
	})
	return ctx, func() {
		cancel(nil)
		probing.Stop()
		watch.Stop()
	}
}

// reachesQuorum reports whether a linearizable read of one key succeeds within a limit. Such a read needs no room in
// the budget and no new connection. Concurrent callers share it.
func (s *Store) reachesQuorum(ctx context.Context, limit time.Duration) bool {
	ctx, cancel := s.node.Lag.WithTimeout(ctx, limit)
	defer cancel()
	probe := func() (any, error) {
		how := asking{fresh: Linearizable, patience: s.node.CutOffAfter()}
		return s.askLearners(s.node.Life, how, query.Range(&kv.Range{Span: kv.Span{Key: store.ProbeKey}}))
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
