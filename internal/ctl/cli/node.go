package cli

import (
	"context"
	"slices"

	"github.com/spf13/cobra"

	"paxos/internal/base/exit"
	"paxos/internal/cluster/diagnose"
	"paxos/paxos"
)

// NodeFlag adds --node, which sends the command's requests to one node.
func (env *Env) NodeFlag(cmd *cobra.Command) {
	cmd.Flags().StringVar(&env.node, "node", "", "ask only this node, such as client2 (default: any that can answer)")
	env.CompleteFlag(cmd, "node", env.CompleteNodes(false))
}

// useNode replaces p's client by one for the node of --node.
func (env *Env) useNode(ctx context.Context, p *Cluster) error {
	address, err := env.AddressOf(ctx, p, paxos.NodeID(env.node))
	if err != nil {
		return err
	}
	p.NodeAddress = address
	return p.connect([]string{address})
}

// AddressOf returns a node's address. It asks Kubernetes or the local cluster before gossip, because they need no
// running node.
func (env *Env) AddressOf(ctx context.Context, p *Cluster, id paxos.NodeID) (string, error) {
	for _, n := range p.deployed() {
		if n.ID == id {
			return n.Address, nil
		}
	}
	nodes, err := env.Nodes(ctx, p)
	if err != nil {
		return "", err
	}
	i := slices.IndexFunc(nodes, func(t diagnose.Target) bool { return t.ID == id })
	if i < 0 {
		return "", exit.Errorf(exit.Usage, "paxosctl members lists the nodes", "--node: there is no node %q", id)
	}
	return nodes[i].Address, nil
}
