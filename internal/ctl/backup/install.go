package backup

import (
	"context"
	"errors"
	"time"

	"paxos/client"
	"paxos/internal/base/exit"
	"paxos/internal/base/sleep"
	"paxos/internal/cluster/diagnose"
	"paxos/internal/ctl/cli"
)

// A node that works on a request is asked for its health every watchEvery, and may be silent for silenceLimit.
const (
	watchEvery   = 5 * time.Second
	silenceLimit = time.Minute
)

// callWatching makes a call that may take hours, and ends it if the node restarts or falls silent. A host that loses
// its power closes no connection.
func callWatching(ctx context.Context, p *cli.Cluster, node diagnose.NodeStatus,
	call func(context.Context) error) error {
	watched, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	go func() { cancel(awaitLoss(watched, p, node)) }()
	err := call(watched)
	if err != nil && ctx.Err() == nil && watched.Err() != nil {
		return context.Cause(watched)
	}
	return err
}

func awaitLoss(ctx context.Context, p *cli.Cluster, node diagnose.NodeStatus) error {
	const hint = "repeat the command when it runs"
	for heard := time.Now(); sleep.For(ctx, watchEvery); {
		soon, cancel := context.WithTimeout(ctx, watchEvery)
		health, err := p.Health(soon, node.Address)
		switch cancel(); {
		case err == nil && health.Start != node.Health.Start:
			return exit.Errorf(exit.Unavailable, hint, "%s has restarted", node.ID)
		case err == nil || errors.As(err, new(*client.Problem)):
			heard = time.Now()
		case time.Since(heard) > silenceLimit:
			return exit.Errorf(exit.Unavailable, hint, "%s has been silent for %v", node.ID, silenceLimit)
		}
	}
	return nil
}
