package assembly

import (
	"context"
	"slices"
	"time"

	"paxos/internal/node/routes"
	"paxos/internal/node/serve"
	"paxos/paxos"
)

// A node is isolated if other processes answer its small packets, and yet it has no stream to any of them. Streams
// need packets of full size, so the usual cause is a wrong MTU. Unlike an election or a restart of the others, that
// will not end within a request's timeout. So the node is not ready, and refuses requests at once.
const (
	isolationEvery = 500 * time.Millisecond
	isolationPings = 6 // the count at which the node is isolated; a stream reopens in less time
)

// watchIsolation keeps r.isolated current until ctx ends. While the node lacks streams and knows no leader, it pings
// another node by gossip. Each answer raises a count, and each lost ping lowers it. The node becomes isolated when the
// count reaches isolationPings, and stays so until the count is 0.
func (r *instance) watchIsolation(ctx context.Context, server *routes.Server) error {
	partner := paxos.AcceptorRole // a role to which this node always has streams
	if r.role.Acceptor != nil || r.role.Session != nil {
		partner = paxos.ProposerRole
	}
	answeredPings := 0
	return every(ctx, isolationEvery, func() error {
		switch {
		case !r.lacksStreams() || server.Judge(ctx).Leader != "":
			answeredPings = 0
		case r.gossip.Ping(partner):
			answeredPings = min(answeredPings+1, isolationPings)
		default:
			answeredPings = max(answeredPings-1, 0)
		}
		was := r.isolated.Load()
		if r.isolated.Store(answeredPings == isolationPings || was && answeredPings > 0); !was && r.isolated.Load() {
			r.Log.Warnf("%s %s", r.settings.ID, paxos.IsIsolated)
		}
		return nil
	})
}

// lacksStreams reports whether the node should have a stream to another process, and has none. An acceptor or a learner
// that is not a member needs no stream.
func (r *instance) lacksStreams() bool {
	id, c := r.settings.ID, r.configuration()
	if r.role.Acceptor != nil && (c == nil || !c.ListsAcceptor(id)) ||
		r.learner != nil && (c != nil && !c.ListsLearner(id) || r.learner.disk.Left()) {
		return false
	}
	return !slices.ContainsFunc(r.hub.Streams(), func(peer paxos.NodeID) bool {
		return r.machine == nil || peer.Machine() != id.Machine()
	})
}

// isIsolated reports whether the node is isolated. It returns false as soon as a stream opens. Any goroutine may call
// it.
func (r *instance) isIsolated() bool { return r.isolated.Load() && r.lacksStreams() }

// withIsolationCheck wraps admit, so that an isolated node refuses writes and linearizable reads.
func (r *instance) withIsolationCheck(admit func(paxos.Envelope) error) func(paxos.Envelope) error {
	return func(e paxos.Envelope) error {
		if !r.isIsolated() || r.configuration() == nil { // without a cluster, wrong seeds are a likelier cause
			return admit(e)
		}
		switch m := e.Message.(type) {
		case paxos.Submit:
			return serve.IsolatedError(serve.NotApplied, r.settings.ID)
		case paxos.AskRead:
			if m.MaxAge == 0 {
				return serve.IsolatedError(serve.NoQuorum, r.settings.ID)
			}
		}
		return admit(e)
	}
}
