package cli

import (
	"context"
	"errors"
	"time"

	"paxos/client"
	"paxos/client/api"
	"paxos/internal/base/sleep"
	"paxos/internal/cluster/diagnose"
	"paxos/paxos"
)

const raiseInterval = 100 * time.Millisecond

// RaiseNewClusterVersion raises a new cluster's version to the newest that its nodes support. It waits briefly until
// the learners have that version and, if the cluster needs logins, its users. It never fails, because the cluster
// already exists. If the version is not raised here, the learners reach paxos.OldestVersion by themselves, and a newer
// version in the same way as after an upgrade.
func (env *Env) RaiseNewClusterVersion(ctx context.Context, p *Cluster) {
	ctx, cancel := context.WithTimeout(ctx, 2*diagnose.AnswerTimeout)
	defer cancel()
	learners, _ := env.AddressesOf(ctx, p, paxos.LearnerRole) // init may know only the acceptors
	for _, address := range learners {
		// Retry while the learner refuses: it may not know its cluster yet, or not have heard from all nodes.
		for range sleep.Every(ctx, raiseInterval) {
			_, err := p.Nodes.RaiseVersion(ctx, address)
			if !errors.As(err, new(*client.Problem)) || errors.Is(err, client.ErrDenied) {
				break
			}
		}
		for range sleep.Every(ctx, raiseInterval) {
			if h, _ := p.Nodes.Health(ctx, address); h.Users != api.UsersPending {
				break
			}
		}
	}
}
