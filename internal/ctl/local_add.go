package ctl

import (
	"context"
	"errors"
	"slices"

	"github.com/spf13/cobra"

	"paxos/internal/local"
	"paxos/paxos"
)

func (a *app) localAdd() *cobra.Command {
	cmd := &cobra.Command{
		Use: "add NODE...", Short: "Starts nodes that the cluster did not begin with.",
		Long: `Starts nodes that the cluster did not begin with. NODE is a role and a number, such as acceptor4; its
port follows from these. An acceptor or a learner then waits for paxosctl member add. A proposer or a
client service takes part at once.`,
		Example: "  paxosctl local add acceptor4 acceptor5\n  paxosctl member add acceptor4 acceptor5",
		Args:    someNodes,
	}
	a.dataFlag(cmd)
	a.outputFlag(cmd)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if _, err := a.existing(); err != nil {
			return err
		}
		ids := paxos.Union(idsIn(args))
		ctx, cancel := context.WithTimeout(cmd.Context(), startPatience)
		defer cancel()
		c, err := a.startNodes(ctx, ids, ids)
		if err != nil {
			return err
		}
		joining, cancel := context.WithTimeout(ctx, joinPatience)
		defer cancel()
		if err := c.WaitJoined(joining, nil, ids...); err != nil && !errors.As(err, new(*local.LateError)) {
			return err
		}
		return a.printRows(rows(cmd.Context(), c, ids))
	}
	return cmd
}

func (a *app) localRemove() *cobra.Command {
	cmd := &cobra.Command{
		Use: "remove NODE...", Short: "Stops nodes for good, and deletes their data.",
		Long: `Stops nodes for good, and deletes their data: paxosctl local up starts them no more. It refuses an
acceptor or a learner that is still a member, and the last proposer or client service.`,
		Example: "  paxosctl member remove acceptor1\n  paxosctl local remove acceptor1",
		Args:    someNodes, ValidArgsFunction: a.completeNodes(false),
	}
	a.dataFlag(cmd)
	a.outputFlag(cmd)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		c, ids, err := a.named(cmd, verb{}, args)
		if err != nil {
			return err
		}
		if err := refuseNeeded(cmd.Context(), c, ids); err != nil {
			return err
		}
		ctx, cancel := context.WithTimeout(context.WithoutCancel(cmd.Context()), stopPatience)
		defer cancel()
		if err := c.Stop(ctx, ids...); err != nil {
			return err
		}
		return errors.Join(a.printProcesses(c, ids), c.Remove(ids...))
	}
	return cmd
}

// refuseNeeded refuses to remove nodes of which the cluster may need one.
func refuseNeeded(ctx context.Context, c *local.Cluster, ids []paxos.NodeID) error {
	var newest *paxos.Configuration
	stay := map[paxos.RoleName]bool{}
	for _, n := range c.Nodes() {
		stay[n.Role] = stay[n.Role] || !slices.Contains(ids, n.ID)
		if n.Role != paxos.LearnerRole || c.State(n.ID).Status != local.Running {
			continue
		}
		if h, err := c.Health(ctx, n.ID); err == nil {
			newest = newer(newest, h.Configuration)
		}
	}
	for _, id := range ids {
		switch n, _ := c.Node(id); {
		case !stay[n.Role]:
			return failed(ExitConflict, "nothing was changed; paxosctl local add another one first",
				"no %s would be left", n.Role)
		case n.Role != paxos.AcceptorRole && n.Role != paxos.LearnerRole:
		case newest == nil:
			return failed(ExitUnavailable, "nothing was changed; paxosctl local start",
				"no learner says whether %s is a member", id)
		case (newest.ListsAcceptor(id) || newest.ListsLearner(id)) && !newest.Complete():
			return failed(ExitConflict, "nothing was changed; paxosctl member list shows who is missing",
				"%s is needed until the change of members is complete", id)
		case newest.ListsAcceptor(id) || newest.ListsLearner(id):
			return failed(ExitConflict, "nothing was changed; paxosctl member remove "+string(id), "%s is a member", id)
		}
	}
	return nil
}

func someNodes(cmd *cobra.Command, args []string) error {
	if len(args) == 0 {
		return usage("%s: which nodes?", cmd.CommandPath())
	}
	return nil
}

func idsIn(words []string) (ids []paxos.NodeID) {
	for _, word := range words {
		ids = append(ids, paxos.NodeID(word))
	}
	return ids
}

// newer gives the newer of two configurations of one cluster. Either may be nil.
func newer(a, b *paxos.Configuration) *paxos.Configuration {
	if a == nil || b != nil && b.At > a.At {
		return b
	}
	return a
}
