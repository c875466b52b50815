package assembly

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"paxos/internal/base/sleep"
	"paxos/internal/node/config"
	"paxos/paxos"
)

const initialiseEvery = 20 * time.Millisecond

// initialiseAlone initialises a cluster of one machine, if both of its directories are empty. It returns when nothing
// is left to do, or when ctx ends.
func (m *Machine) initialiseAlone(ctx context.Context) {
	for sleep.For(ctx, initialiseEvery) {
		acceptor, hasAcceptor := m.node(paxos.AcceptorRole)
		learner, hasLearner := m.node(paxos.LearnerRole)
		if !hasAcceptor || !hasLearner {
			continue
		}
		var header paxos.Header
		blank := false
		a, loop := acceptor.role.Acceptor, acceptor.loop
		if loop.Inspect(ctx, func() { header, blank = a.Header(), a.Status().Standing == paxos.Blank }) != nil {
			continue
		}
		if cluster := learner.learner.disk.Cluster(); !cluster.IsZero() {
			if blank {
				m.options.Log.Warnf("the acceptor's directory is empty, but the learner has the state of cluster %s: "+
					"paxosctl recover builds a cluster from it", cluster)
			}
			return
		}
		got, err := loop.Do(ctx, header.Envelope(header.Node, paxos.Init{}))
		if reply, ok := got.Message.(paxos.Initialised); err == nil && ok && reply.Progress != paxos.InitForming {
			if reply.Progress == paxos.InitRefused {
				m.options.Log.Warnf("the cluster was not initialised: %s", reply.Why)
			}
			return
		}
	}
}

// checkStillAlone fails if a machine is set up to form a cluster by itself, although c shows that its cluster has other
// members now. After a lost disk, such a machine would form a second cluster and acknowledge writes in it.
func (r *instance) checkStillAlone(c *paxos.Configuration) error {
	if r.machine == nil || !r.machine.settings.Alone || c == nil {
		return nil
	}
	own := r.settings.ID.Machine()
	for _, id := range slices.Concat(c.Acceptors(), c.Learners) {
		if id.Machine() != own {
			return fmt.Errorf("%w: the cluster of %s also has %s, but with these settings it would create a second "+
				"cluster after a lost disk: start it with %s", ErrUsage, own, cmp.Or(id.Machine(), string(id)),
				config.JoinAdvice(r.Custom))
		}
	}
	return nil
}
