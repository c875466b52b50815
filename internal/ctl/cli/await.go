package cli

import (
	"cmp"
	"context"
	"time"

	"paxos/internal/base/exit"
	"paxos/internal/base/sleep"
)

// startPause is the pause between two attempts to reach nodes that may be starting.
const startPause = 200 * time.Millisecond

// AwaitNodes repeats try while it fails because nodes do not answer, until --timeout or FormTimeout. It returns the
// last error that was not caused by the end of ctx. try must change nothing.
func (env *Env) AwaitNodes(ctx context.Context, try func() error) error {
	waiting, cancel := context.WithTimeout(ctx, cmp.Or(env.Timeout, FormTimeout))
	defer cancel()
	var last error
	for range sleep.Every(waiting, startPause) {
		err := try()
		if err != nil && ctx.Err() != nil {
			return cmp.Or(last, err)
		} else if ExitCode(err) != exit.Unavailable || env.tlsHint(err) != "" {
			return err
		}
		if last == nil {
			env.Note("waiting for the nodes to start (%s)", Sentence(err))
		}
		last = err
	}
	return last
}

// AwaitCluster is FindCluster for nodes that may be starting.
func (env *Env) AwaitCluster(ctx context.Context) (p *Cluster, err error) {
	if env.Kube.Enabled {
		return env.FindCluster(ctx) // it asks only Kubernetes
	}
	err = env.AwaitNodes(ctx, func() error {
		p, err = env.FindCluster(ctx)
		return err
	})
	return p, err
}
