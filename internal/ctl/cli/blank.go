package cli

import (
	"context"
	"time"

	"paxos/client"
	"paxos/internal/base/exit"
	"paxos/internal/cluster/diagnose"
	"paxos/internal/cluster/local"
)

// BlankSentence and BlankHint report a cluster that is not initialised yet.
const (
	BlankSentence = "the cluster is blank"
	BlankHint     = "run paxosctl init to create an empty cluster, or paxosctl restore FILE to restore a backup"
	// blankTimeout limits the check whether the cluster is blank, which runs after a command has failed.
	blankTimeout = time.Second
)

// failedAsBlank reports whether a command has failed with err because the cluster is blank. It asks the nodes only if
// err is a lack of a quorum or of a learner. A blank cluster can cause the latter too, because a busy learner may
// answer too late. On Kubernetes failedAsBlank reports false, because the port-forwards are closed by now.
func (env *Env) failedAsBlank(ctx context.Context, err error) bool {
	p := env.Cluster
	if p == nil || p.IsProxied() || ExitCode(err) != exit.Unavailable || !LacksQuorum(err) && !lacksLearner(err) {
		return false
	}
	ctx, cancel := context.WithTimeout(ctx, blankTimeout)
	defer cancel()
	defer p.Close()
	nodes, err := env.Nodes(ctx, p)
	health := func(n diagnose.Target) (client.Health, error) { return p.Nodes.Health(ctx, n.Address) }
	return err == nil && diagnose.AllBlank(nodes, health)
}

// IsBlank reports whether all nodes of a local cluster answer, and none has joined a cluster.
func IsBlank(ctx context.Context, c *local.Cluster) bool {
	ctx, cancel := context.WithTimeout(ctx, blankTimeout)
	defer cancel()
	var nodes []diagnose.Target
	for _, n := range c.Nodes() {
		nodes = append(nodes, diagnose.Target{ID: n.ID, Role: n.Role})
	}
	return diagnose.AllBlank(nodes, func(n diagnose.Target) (client.Health, error) { return c.Health(ctx, n.ID) })
}
