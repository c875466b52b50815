package local

import (
	"context"
	"errors"
	"slices"

	"github.com/spf13/cobra"

	"paxos/internal/base/exit"
	"paxos/internal/cluster/diagnose"
	"paxos/internal/cluster/local"
	"paxos/internal/ctl/cli"
	"paxos/paxos"
)

func localAdd(dir *cli.LocalDir) *cobra.Command {
	cmd := &cobra.Command{
		Use: "add NODE...", Short: "Starts additional nodes.",
		Long: `NODE is a role and a number, such as acceptor4, which determine its port; or a machine, such as m4.
An acceptor or learner then waits for paxosctl member add. Other nodes take part at once.`,
		Example: "  paxosctl local add acceptor4 acceptor5\n  paxosctl member add acceptor4 acceptor5",
		Args:    cli.NodeArgs,
	}
	dir.DataFlag(cmd)
	dir.OutputFlag(cmd)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if _, err := dir.RequireCluster(); err != nil {
			return err
		}
		ids := local.NodesOf(cli.NodeIDs(args)...)
		ctx, cancel := context.WithTimeout(cmd.Context(), startTimeout)
		defer cancel()
		c, err := startNodes(ctx, dir, ids, ids)
		if err != nil {
			return err
		}
		joinCtx, cancel := context.WithTimeout(ctx, joinTimeout)
		defer cancel()
		if err := c.WaitJoined(joinCtx, nil, ids...); err != nil && !errors.As(err, new(*local.WaitError)) {
			return err
		}
		return printRows(dir, queryRows(cmd.Context(), c, ids))
	}
	return cmd
}

func localRemove(dir *cli.LocalDir) *cobra.Command {
	cmd := &cobra.Command{
		Use: "remove NODE...", Short: "Stops nodes for good, and deletes their data.",
		Long:    `It refuses to remove a member, the last proposer or the last client service.`,
		Example: "  paxosctl member remove acceptor1\n  paxosctl local remove acceptor1",
		Args:    cli.NodeArgs, ValidArgsFunction: dir.CompleteNodes(false),
	}
	dir.DataFlag(cmd)
	dir.OutputFlag(cmd)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		c, ids, err := resolveNodes(dir, cmd, nodeAction{}, args)
		if err != nil {
			return err
		}
		if err := checkRemovable(cmd.Context(), c, ids); err != nil {
			return err
		}
		ctx, cancel := context.WithTimeout(context.WithoutCancel(cmd.Context()), stopTimeout)
		defer cancel()
		if err := c.Stop(ctx, ids...); err != nil {
			return err
		}
		return errors.Join(printProcesses(dir, c, ids), c.Remove(ids...))
	}
	return cmd
}

// checkRemovable returns an error if one of the nodes is the last of its role, or is still a member.
func checkRemovable(ctx context.Context, c *local.Cluster, ids []paxos.NodeID) error {
	var newest *paxos.Configuration
	roleRemains := map[paxos.RoleName]bool{}
	for _, n := range c.Nodes() {
		roleRemains[n.Role] = roleRemains[n.Role] || !slices.Contains(ids, n.ID)
		if n.Role != paxos.LearnerRole || c.State(n.ID).Status != local.Running {
			continue
		}
		if h, err := c.Health(ctx, n.ID); err == nil {
			newest = diagnose.Newer(newest, h.Configuration)
		}
	}
	for _, id := range ids {
		switch n, _ := c.Node(id); {
		case !roleRemains[n.Role]:
			return exit.Errorf(exit.Conflict, "nothing was changed; first add another one with paxosctl local add",
				"no %s would be left", n.Role)
		case n.Role != paxos.AcceptorRole && n.Role != paxos.LearnerRole:
		case newest == nil:
			return exit.Errorf(exit.Unavailable, "nothing was changed; paxosctl local start",
				"no learner says whether %s is a member", id)
		case (newest.ListsAcceptor(id) || newest.ListsLearner(id)) && !newest.Complete():
			return exit.Errorf(exit.Conflict, "nothing was changed; paxosctl member list shows which nodes are missing",
				"%s is needed until the change of members is complete", id)
		case newest.ListsAcceptor(id) || newest.ListsLearner(id):
			return exit.Errorf(exit.Conflict, "nothing was changed; paxosctl member remove "+
				string(local.ProcessOf(id)),
				"%s is a member", id)
		}
	}
	return nil
}
