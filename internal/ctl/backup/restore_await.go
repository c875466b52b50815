package backup

import (
	"context"
	"slices"

	"github.com/spf13/cobra"

	"paxos/internal/base/exit"
	"paxos/internal/cluster/diagnose"
	"paxos/internal/ctl/cli"
	"paxos/internal/kv"
	"paxos/paxos"
)

// run finds the cluster's nodes, and creates the restored cluster on them.
func (r *restoreCmd) run(cmd *cobra.Command) error {
	ctx, cancel := r.CommandContext(cmd)
	defer cancel()
	p, err := r.AwaitCluster(ctx)
	if err != nil {
		return err
	}
	defer func() { cancel(); p.Close() }()
	return r.createCluster(ctx, p)
}

// awaitPlan plans the restore as soon as enough nodes answer.
func (r *restoreCmd) awaitPlan(ctx context.Context, p *cli.Cluster) (nodes []diagnose.NodeStatus, plan restorePlan,
	err error) {
	err = r.AwaitNodes(ctx, func() error {
		list, err := r.Nodes(ctx, p)
		if err != nil {
			return err
		}
		nodes = addUnseenLearners(cli.Examine(ctx, p, list).Nodes)
		if err := r.checkStateMachineKind(nodes); err != nil {
			return err
		}
		plan, err = r.newPlan(nodes)
		return err
	})
	return nodes, plan, err
}

// addUnseenLearners adds, as silent nodes, the configured learners that gossip does not know yet. Otherwise the first
// learner that starts would seem to be the only one, and would get the only copy of the state.
func addUnseenLearners(nodes []diagnose.NodeStatus) []diagnose.NodeStatus {
	for _, n := range nodes {
		if n.Health == nil || n.Role != paxos.AcceptorRole {
			continue
		}
		for _, id := range n.Health.Learners {
			if !slices.ContainsFunc(nodes, func(known diagnose.NodeStatus) bool { return known.ID == id }) {
				nodes = append(nodes, diagnose.NodeStatus{Target: diagnose.Target{ID: id, Role: paxos.LearnerRole}})
			}
		}
	}
	return nodes
}

// checkStateMachineKind returns an error if a node runs another kind of state machine than that of the backup.
func (r *restoreCmd) checkStateMachineKind(nodes []diagnose.NodeStatus) error {
	_, hasKeys := r.backup.state.(*kv.View)
	for _, n := range nodes {
		if n.Health != nil && n.Health.Custom == hasKeys {
			kinds := map[bool]string{true: "the key-value store", false: "a program's own state machine"}
			return exit.Errorf(exit.Usage, "nothing was changed", "the backup is of %s, but %s runs %s", kinds[hasKeys],
				n.ID, kinds[!hasKeys])
		}
	}
	return nil
}
