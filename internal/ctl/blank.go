package ctl

import (
	"context"
	"slices"
	"time"

	"paxos/client"
	"paxos/internal/local"
	"paxos/paxos"
)

const (
	blankSentence = "the cluster is blank"
	blankHint     = "paxosctl init makes an empty one, paxosctl restore FILE one of a backup"
	// blankLimit is how long a command that has failed already may ask whether the cluster is blank.
	blankLimit = time.Second
)

// allBlank reports whether every node answers and none belongs to a cluster. One that is silent may hold the state of
// a cluster, and then init would be the wrong advice.
func allBlank(nodes []target, health func(target) (client.Health, error)) bool {
	hasAcceptor := slices.ContainsFunc(nodes, func(n target) bool { return n.Role == paxos.AcceptorRole })
	return hasAcceptor && !slices.ContainsFunc(nodes, func(n target) bool {
		h, err := health(n)
		return err != nil || h.Status == "mute" || !(&nodeStatus{Health: &h}).belongsTo().IsZero()
	})
}

// failedAsBlank reports whether a command found no quorum because the cluster is blank. It asks no nodes on
// Kubernetes, whose ports are not forwarded any more when the command has ended.
func (a *app) failedAsBlank(ctx context.Context, err error) bool {
	p := a.spokenTo
	if p == nil || p.kube != nil || exitCode(err) != ExitUnavailable || !lacksQuorum(err) {
		return false
	}
	ctx, cancel := context.WithTimeout(ctx, blankLimit)
	defer cancel()
	defer p.Close()
	nodes, err := a.nodes(ctx, p)
	return err == nil && allBlank(nodes, func(n target) (client.Health, error) { return p.Health(ctx, n.Address) })
}

// isBlank reports whether a local cluster is blank.
func isBlank(ctx context.Context, c *local.Cluster) bool {
	ctx, cancel := context.WithTimeout(ctx, blankLimit)
	defer cancel()
	var nodes []target
	for _, n := range c.Nodes() {
		nodes = append(nodes, target{ID: n.ID, Role: n.Role})
	}
	return allBlank(nodes, func(n target) (client.Health, error) { return c.Health(ctx, n.ID) })
}
