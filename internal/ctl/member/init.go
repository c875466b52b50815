package member

import (
	"cmp"
	"context"

	"github.com/spf13/cobra"

	"paxos/internal/ctl/cli"
	"paxos/internal/wire/nodeclient"
	"paxos/paxos"
)

func Init(env *cli.Env) *cobra.Command {
	var force bool
	cmd := &cobra.Command{
		Use: "init", Short: "Initialises a new cluster.", Args: cli.ExactArgs(),
		Long: `It waits for all configured acceptors and learners, which must have empty disks. A learner that stays
silent is exit code 5, because it may have the only copy of an earlier cluster (see paxosctl
recover). An initialised cluster is not changed. "local up" does this itself.`,
		Example: "  paxosctl init\n  paxosctl init --acceptors 10.0.0.11:4001,10.0.0.12:4001 --timeout 1m",
	}
	env.AcceptorsFlag(cmd)
	env.RemoteFlags(cmd)
	cmd.Flags().Lookup("timeout").Usage = "how long to wait (default: 30s)"
	cmd.Flags().BoolVar(&force, "force", false, "ignore silent learners that have never run")
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		if env.Timeout == 0 {
			env.Timeout = cli.FormTimeout
		}
		ctx, cancel := env.CommandContext(cmd)
		defer cancel()
		p, err := env.AwaitCluster(ctx)
		if err != nil {
			return err
		}
		defer p.Close()
		initialise := p.Nodes.Initialise
		if force {
			initialise = p.Nodes.ForceInitialise
		}
		result, err := formCluster(ctx, env, p, initialise)
		if err != nil {
			return err
		}
		env.RecordChange("the cluster %s is initialised", result.Cluster)
		if result.Progress == paxos.InitDone {
			env.RaiseNewClusterVersion(ctx, p)
		}
		return env.Print(result, func(row func(...any)) {
			row("CLUSTER", "INITIALISED")
			row(result.Cluster, map[bool]string{true: "now", false: "before"}[result.Progress == paxos.InitDone])
		})
	}
	return cmd
}

// formCluster asks the acceptors to form the cluster, unless they were started with different lists of acceptors.
func formCluster(ctx context.Context, env *cli.Env, p *cli.Cluster,
	initialise nodeclient.FormRequest) (result paxos.Initialised, err error) {
	var acceptors []string
	err = env.AwaitNodes(ctx, func() (err error) {
		if acceptors, err = env.AddressesOf(ctx, p, paxos.AcceptorRole); err == nil && len(acceptors) == 0 {
			return cli.ErrNoAcceptor
		}
		return err
	})
	if err != nil {
		return result, err
	}
	lists := fetchAcceptorLists(ctx, p, acceptors)
	if err := lists.check(); err != nil {
		return result, err
	}
	result, err = env.FormCluster(ctx, acceptors,
		"initialisation continues as acceptors answer; paxosctl init shows the result",
		func(callCtx context.Context, address string) (paxos.Initialised, error) {
			result, err := initialise(callCtx, address)
			if err == nil && result.Progress != paxos.InitForming {
				return result, nil
			}
			found, _ := env.AddressesOf(ctx, p, paxos.AcceptorRole) // more may have started meanwhile
			lists = fetchAcceptorLists(ctx, p, paxos.Union(acceptors, found))
			return result, cmp.Or(lists.check(), err)
		})
	if lists.differ() && lists.memberCount > 0 {
		env.Note("warning: %s; a cluster exists, so other acceptors can only join it: see paxosctl member add", lists)
	}
	return result, err
}
