package backup

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"time"

	"paxos/client"
	"paxos/internal/base/exit"
	"paxos/internal/base/random"
	"paxos/internal/base/sleep"
	"paxos/internal/cluster/diagnose"
	"paxos/internal/ctl/cli"
	"paxos/internal/disk/salvage"
	"paxos/internal/disk/snapshot"
	"paxos/internal/kv"
	"paxos/paxos"
)

// run recovers the cluster. It may be interrupted after any step, because the next run plans from the nodes' current
// state. A learner keeps its old state until it has verified the new one, and the acceptors keep their journals until
// all learners have done so.
func (r *recoverCmd) run(ctx context.Context) (*recoverResult, error) {
	if err := r.leaveAll(ctx); err != nil {
		return nil, errUnfinished(err)
	}
	result, err := r.buildState(ctx)
	if err != nil {
		return nil, err
	}
	// The variable complete is the saved state that the recovery began with: up to its slot, no write is missing. The
	// variable state also has the later slots from the acceptors' journals.
	state, complete := result.State.(*kv.View), result.Complete.(*kv.View)
	out := &recoverResult{Plan: r.plan, Slot: complete.Applied() - 1, Revision: paxos.Number(complete.Revision()),
		LogTime: complete.Time(), FromDisks: r.statePlan.Entries(), Keys: state.Sizes().Keys, Skipped: result.Skipped}
	out.Missing = r.plan.Missing(out.Revision)
	if len(result.Skipped) > 0 {
		out.Missing = "the keys " + salvage.QuoteKeys(result.Skipped) + ". Apart from these: " + out.Missing
	}
	if out.Cluster = r.plan.Cluster; !r.plan.Resumes {
		out.Cluster, state = r.newClusterState(state)
	}
	out.Replaced = state.Members().Configuration.Instead
	if err := r.formCluster(ctx, out.Cluster, state); err != nil {
		return nil, errUnfinished(err)
	}
	r.RecordChange("the cluster %s is made", out.Cluster)
	if _, err := r.cluster.AwaitReads(ctx); err != nil && !errors.Is(err, client.ErrDenied) {
		return nil, err
	}
	r.RaiseNewClusterVersion(ctx, r.cluster)
	return out, nil
}

func errUnfinished(err error) error {
	hint := "repeat the command to resume"
	if errors.Is(err, client.ErrConflict) {
		_, cause := cli.Describe(err)
		hint = cause + "; " + hint
	}
	return exit.Errorf(exit.Unknown, hint, "the recovery is not finished: %s", cli.Sentence(err))
}

// errShrunk reports that the nodes have less data than when the recovery was planned.
func errShrunk(what string) error { return fmt.Errorf("%s has less than it had a moment ago", what) }

// leaveAll makes all acceptors and learners leave the old cluster. It must run first, or writes could be acknowledged
// after the state was fetched.
func (r *recoverCmd) leaveAll(ctx context.Context) error {
	for _, s := range slices.Concat(r.plan.WithRole(paxos.AcceptorRole), r.plan.WithRole(paxos.LearnerRole)) {
		if r.plan.HasJoined(s.ID) {
			continue
		}
		if err := r.sendStep(ctx, s.NodeStatus, client.RecoveryStep{Step: "leave"}); err != nil {
			return err
		}
		r.RecordChange("nodes have left the old cluster")
	}
	r.Note("all acceptors and learners that answer have left the old cluster")
	return nil
}

// buildState plans again, now that the nodes no longer change, and builds the state.
func (r *recoverCmd) buildState(ctx context.Context) (*salvage.Result, error) {
	plannedLast := r.statePlan.Last
	if err := r.planState(ctx); err != nil {
		return nil, errUnfinished(err)
	}
	if r.statePlan.Last < plannedLast {
		return nil, errUnfinished(errShrunk("the cluster"))
	}
	result, err := r.loader.build(ctx, r.statePlan, r.sources, r.plan.Doubt == "", r.onProgress)
	if e, ok := errors.AsType[*exit.Error](err); ok && e.Code == exit.Failure {
		return nil, err // its hint says what to change
	} else if err != nil {
		return nil, errUnfinished(err)
	}
	return result, nil
}

// newClusterState returns the id and the first state of a new cluster. The id says, like the old one, whether the
// cluster is closed to anonymous callers. The configuration lists the clusters that the new one replaces (Instead).
func (r *recoverCmd) newClusterState(state *kv.View) (cluster paxos.ClusterID, _ *kv.View) {
	p := r.plan
	random.Fill(cluster[:])
	cluster = cluster.MarkedLike(p.Cluster)
	disks := p.NewDisks(func() paxos.StoreID { return paxos.StoreID(random.ID()) })
	instead := []paxos.ClusterID{p.Cluster}
	if c := p.Configuration; c != nil {
		instead = append(instead, c.Instead...)
	}
	now := uint64(time.Now().UnixMicro())
	return cluster, state.Recovered(now, paxos.NewSet(disks, p.Learners), paxos.InsteadOf(instead))
}

// formCluster sends the first state to the learners, and then makes each acceptor join with its new disk id.
func (r *recoverCmd) formCluster(ctx context.Context, cluster paxos.ClusterID, next *kv.View) error {
	p, c := r.plan, next.Members().Configuration
	header := snapshot.Header{Cluster: cluster, Config: c.Stamp(), Slot: next.Applied() - 1}
	for _, id := range slices.DeleteFunc(slices.Clone(p.Learners), p.HasJoined) {
		err := callWithWatchdog(ctx, r.cluster, p.Nodes[id].NodeStatus, func(ctx context.Context) error {
			return r.cluster.Nodes.InstallRecovered(ctx, p.Nodes[id].Address, func(w io.Writer) error {
				return cli.WriteState(io.MultiWriter(w, r.newProgressWriter("sent to "+string(id))), header, next)
			})
		})
		if err != nil {
			return fmt.Errorf("%s: %w", id, err)
		}
		if err := r.awaitCluster(ctx, id, cluster); err != nil {
			return err
		}
		r.Note("%s has the state", id)
	}
	for _, disk := range joinOrder(c) {
		if p.HasJoined(disk.Acceptor) {
			continue
		}
		join := client.RecoveryStep{Step: "join", Cluster: cluster, Store: disk.Store}
		if err := r.sendStep(ctx, p.Nodes[disk.Acceptor].NodeStatus, join); err != nil {
			return err
		}
		if err := r.awaitCluster(ctx, disk.Acceptor, cluster); err != nil {
			return err
		}
	}
	return nil
}

// sendStep sends one step to a node. Without a deadline, the client would give up after seconds.
func (r *recoverCmd) sendStep(ctx context.Context, node diagnose.NodeStatus, step client.RecoveryStep) error {
	ctx, cancel := context.WithTimeout(ctx, stallLimit)
	defer cancel()
	return callWithWatchdog(ctx, r.cluster, node, func(ctx context.Context) error {
		return r.cluster.Nodes.Recover(ctx, node.Address, step)
	})
}

// awaitCluster waits until a node has restarted in a cluster. A learner first loads its state.
func (r *recoverCmd) awaitCluster(ctx context.Context, id paxos.NodeID, cluster paxos.ClusterID) error {
	ctx, cancel := context.WithTimeout(ctx, restartLimit)
	defer cancel()
	for range sleep.Every(ctx, pollInterval) {
		n := cli.Examine(ctx, r.cluster, []diagnose.Target{r.plan.Nodes[id].Target}).Nodes[0]
		if n.Health != nil && n.ClusterID() == cluster {
			r.onProgress()
			return nil
		}
	}
	return fmt.Errorf("%s has not restarted in the recovered cluster; its log says why", id)
}
