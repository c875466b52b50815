package assembly

import (
	"context"
	"time"

	"paxos/internal/base/sleep"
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
		var own paxos.Header
		blank := false
		a, loop := acceptor.role.Acceptor, acceptor.loop
		if loop.Inspect(ctx, func() { own, blank = a.Header(), a.Status().Standing == paxos.Blank }) != nil {
			continue
		}
		if cluster := learner.learner.disk.Cluster(); !cluster.IsZero() {
			if blank {
				m.options.Log.Warnf("the acceptor's directory is empty, but the learner has the state of cluster %s: "+
					"paxosctl recover builds a cluster from it", cluster)
			}
			return
		}
		got, err := loop.Do(ctx, own.Envelope(own.Node, paxos.Init{}))
		if made, ok := got.Message.(paxos.Initialised); err == nil && ok && made.Progress != paxos.InitForming {
			if made.Progress == paxos.InitRefused {
				m.options.Log.Warnf("the cluster was not initialised: %s", made.Why)
			}
			return
		}
	}
}
