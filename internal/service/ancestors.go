package service

import (
	"context"
	"time"

	"paxos/client/api"
	"paxos/internal/base/sleep"
	"paxos/internal/base/tuning"
	"paxos/internal/node/routes"
	"paxos/paxos"
)

// A client service checks every ancestorsEvery whether its cluster has changed. While it lacks that cluster's
// ancestors, it asks with a backoff that starts at ancestorsRetry.
const ancestorsEvery, ancestorsRetry = time.Second, 50 * time.Millisecond

// ancestry has the ancestors of one cluster, which never change (see kv.View.Ancestors).
type ancestry struct {
	cluster   paxos.ClusterID
	ancestors []paxos.ClusterID
}

// addAncestors adds the ancestors of h.Cluster to the answer of /health, at a learner or a client service.
func (n *storeNode) addAncestors(h *api.Health) {
	if known := n.ancestry.Load(); known != nil && known.cluster == h.Cluster {
		h.Ancestors = known.ancestors
	} else {
		h.AncestorsPending = n.Reader != nil || n.Store != nil
	}
}

// observeAncestors takes the ancestors from a learner's state. A learner that has applied nothing may still lack the
// first state of a restored cluster. It must be called in the loop.
func (n *storeNode) observeAncestors() {
	if n.ancestry.Load() != nil || n.stateMachine.Applied() == 1 {
		return
	}
	if cluster := n.Learner.Header().Cluster; !cluster.IsZero() {
		n.ancestry.Store(&ancestry{cluster, n.stateMachine.Ancestors()})
	}
}

// fetchAncestors asks the learners for the ancestors, so that a client service's /health never waits for a learner. It
// runs until ctx ends, because a recovery moves a running client service to another cluster.
func (n *storeNode) fetchAncestors(ctx context.Context, server *routes.Server) {
	for pause := ancestorsRetry; sleep.For(ctx, pause); {
		switch cluster, known := n.cluster(), n.ancestry.Load(); {
		case cluster.IsZero():
			pause = 4 * ancestorsRetry
		case known != nil && known.cluster == cluster:
			pause = tuning.UntilNext(ancestorsEvery)
		default:
			for _, h := range server.Healths(ctx, paxos.LearnerRole, n.Gossip.Of(paxos.LearnerRole)) {
				if h != nil && h.Cluster == cluster && !h.AncestorsPending {
					n.ancestry.Store(&ancestry{cluster, h.Ancestors})
				}
			}
			pause = min(2*pause, ancestorsEvery)
		}
	}
}
