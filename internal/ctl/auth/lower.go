package auth

import (
	"context"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"paxos/internal/base/exit"
	"paxos/internal/base/sleep"
	"paxos/internal/cluster/diagnose"
	"paxos/internal/ctl/cli"
)

// propagationTime is enough for the nodes to reopen their streams, and so to learn each other's TLS requirement.
const propagationTime = time.Second

// LowerTLS returns the command lower-tls.
func LowerTLS(env *cli.Env) *cobra.Command {
	cmd := &cobra.Command{
		Use: "lower-tls", Short: "Lowers the cluster's TLS requirement.", Args: cli.ExactArgs(),
		Long:    "First restart all nodes with the lower --tls-require. Exit code 4: their values differ.",
		Example: "  paxosctl lower-tls",
	}
	env.RemoteFlags(cmd)
	cmd.RunE = env.RunWithCluster(func(ctx context.Context, p *cli.Cluster, _ []string) error {
		return lowerTLS(ctx, env, p)
	})
	return cmd
}

// lowerTLS lowers the TLS requirement that the cluster enforces to the nodes' --tls-require. Nodes pass the strictest
// requirement on to each other, so a restart with a lower flag is not enough.
func lowerTLS(ctx context.Context, env *cli.Env, p *cli.Cluster) error {
	const hint = "restart all nodes with the lower --tls-require, and try again"
	targets, err := env.Nodes(ctx, p)
	if err != nil {
		return err
	}
	var nodes []diagnose.NodeStatus
	for _, n := range cli.Examine(ctx, p, targets).Nodes {
		if n.Health != nil {
			nodes = append(nodes, n)
		} else {
			env.Note("%s does not answer; if its --tls-require is stricter, it will raise the requirement again", n.ID)
		}
	}
	switch difference := diagnose.TLSDifference(nodes); {
	case len(nodes) == 0:
		return exit.Errorf(exit.Unavailable, "paxosctl explain", "no node answers")
	case difference != "":
		return exit.Errorf(exit.Conflict, hint, "%s", difference)
	case nodes[0].Health.TLSRequire == "":
		return exit.Errorf(exit.Conflict, "nothing was changed", "the nodes have no TLS")
	}
	wanted := nodes[0].Health.TLSRequire
	nodes = slices.DeleteFunc(nodes, func(n diagnose.NodeStatus) bool { return !n.EnforcesMoreTLS() })
	for _, n := range nodes { // one node is enough, unless the network is split
		if err := p.Nodes.LowerTLS(ctx, n.Address); err != nil {
			return err
		}
	}
	if len(nodes) > 0 {
		sleep.For(ctx, propagationTime)
		health, err := p.Nodes.Health(ctx, nodes[0].Address)
		if err != nil {
			return err
		} else if health.TLSEnforced != wanted {
			return exit.Errorf(exit.Conflict, hint, "a node has raised the requirement to %s again", health.TLSEnforced)
		}
		env.RecordChange("the cluster enforces --tls-require %s", wanted)
	}
	return env.Print(map[string]string{"tls_enforced": wanted}, func(row func(...any)) {
		row("the cluster enforces --tls-require " + wanted)
	})
}
