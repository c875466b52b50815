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

// During a long request, the node's health is polled every watchInterval. It may be silent for up to silenceLimit.
const (
	watchInterval = 5 * time.Second
	silenceLimit  = time.Minute
)

// callWithWatchdog makes a call that may take hours, and cancels it if the node restarts or stops answering. The call
// alone would not notice: a host that loses power closes no connection.
func callWithWatchdog(ctx context.Context, p *cli.Cluster, node diagnose.NodeStatus,
	call func(context.Context) error) error {
	watched, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	go func() { cancel(awaitNodeFailure(watched, p, node)) }()
	err := call(watched)
	if err != nil && ctx.Err() == nil && watched.Err() != nil {
		return context.Cause(watched)
	}
	return err
}

// awaitNodeFailure returns an error when the node has restarted or been silent for too long, or nil when ctx ends.
func awaitNodeFailure(ctx context.Context, p *cli.Cluster, node diagnose.NodeStatus) error {
	const hint = "repeat the command when it runs"
	for lastAnswer := time.Now(); sleep.For(ctx, watchInterval); {
		shortCtx, cancel := context.WithTimeout(ctx, watchInterval)
		health, err := p.Nodes.Health(shortCtx, node.Address)
		switch cancel(); {
		case err == nil && health.Start != node.Health.Start:
			return exit.Errorf(exit.Unavailable, hint, "%s has restarted", node.ID)
		case err == nil || errors.As(err, new(*client.Problem)):
			lastAnswer = time.Now()
		case time.Since(lastAnswer) > silenceLimit:
			return exit.Errorf(exit.Unavailable, hint, "%s has been silent for %v", node.ID, silenceLimit)
		}
	}
	return nil
}
