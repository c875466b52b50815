package assembly

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"paxos/client/api"
	"paxos/gossip"
	"paxos/internal/base/sleep"
	"paxos/internal/disk/wal"
	"paxos/internal/node/config"
	"paxos/internal/node/routes"
	"paxos/paxos"
)

// A cluster is old while its version is below paxos.OldestVersion. Every log begins at paxos.FirstVersion, so a new
// cluster is old for its first slots. So is a cluster that starts on the directories or the backup of an old release.
// Learners raise an old cluster at once, and until then client services add no data to it (package session).
//
// An earlier release may keep its cluster old on purpose, so that the operator can go back. A node of this release
// neither raises such a cluster nor runs in it.

const (
	// oldClusterGrace is how long a learner of an earlier release must keep one old version to count as holding it. Such
	// a learner raises a new cluster step by step, and reports its version up to a second late.
	oldClusterGrace = 5 * time.Second
	// learnersTimeout is how long a learner may take to report its version.
	learnersTimeout = time.Second
)

// raiseOldCluster has the learner raise an old cluster in one slot. It returns when the learner's state is not old.
// Nodes that are absent count as nodes of this release.
func (r *running) raiseOldCluster(ctx context.Context) error {
	// Only a learner that has caught up knows the cluster's version: it may be replaying the first slots of the log.
	isOld := func() bool { return r.role.Machine.Version() < paxos.OldestVersion }
	knows := func() bool { return !isOld() || r.role.Learner.Status().CaughtUp }
	for r.loop.Await(ctx, knows) == nil {
		var old, empty bool
		if r.loop.Inspect(ctx, func() { old, empty = isOld(), r.role.Machine.Empty() }) != nil {
			break
		} else if !old {
			return r.lookAtVersion(ctx)
		}
		withdraw := func() {}
		if len(r.earlierLearners(ctx)) == 0 {
			withdraw = r.learner.raiser.Request(r.firstVersion(empty))
		}
		attempt, cancel := context.WithTimeout(ctx, versionEvery)
		_, _ = r.awaitVersion(attempt, paxos.OldestVersion) // the next round looks again
		cancel()
		withdraw()
	}
	return nil // the node is stopping
}

// firstVersion returns the version to which an old cluster is raised. A cluster without data is new, and gets the
// newest version that its running nodes read.
func (r *running) firstVersion(empty bool) paxos.Number {
	if !empty {
		return paxos.OldestVersion
	}
	return slices.Min(slices.AppendSeq([]paxos.Number{paxos.Reads}, maps.Values(r.hub.Reads())))
}

// earlierLearner is a learner of an earlier release whose state is old.
type earlierLearner struct {
	id       paxos.NodeID
	version  paxos.Number
	caughtUp bool
}

// earlierLearners asks the other learners for their releases and versions.
func (r *running) earlierLearners(ctx context.Context) (found []earlierLearner) {
	ctx, cancel := context.WithTimeout(ctx, learnersTimeout)
	defer cancel()
	ids := paxos.Union(r.gossip.Of(paxos.LearnerRole), r.settings.Seeds().Learners)
	ids = slices.DeleteFunc(ids, func(id paxos.NodeID) bool { return id == r.settings.ID })
	for _, h := range routes.Healths(ctx, r.hub, paxos.LearnerRole, ids) {
		if h == nil || h.ClusterVersion == nil {
			continue
		}
		if v := h.ClusterVersion; v.Oldest < paxos.OldestVersion && v.Version < paxos.OldestVersion {
			state, _ := api.DecodeRoleState(h.State) // a state that cannot be read has not caught up
			found = append(found, earlierLearner{h.Node, v.Version, state.CaughtUp})
		}
	}
	return found
}

// checkNotHeld returns an error if a learner of an earlier release has caught up, and keeps the cluster old.
func (r *running) checkNotHeld(ctx context.Context) error {
	var holder earlierLearner
	for since := time.Now(); r.hub.Version() < paxos.OldestVersion; {
		learners := r.earlierLearners(ctx)
		i := slices.IndexFunc(learners, func(l earlierLearner) bool { return l.caughtUp })
		switch {
		case i < 0:
			return nil
		case learners[i].version != holder.version:
			holder, since = learners[i], time.Now()
		case time.Since(since) >= oldClusterGrace:
			return fmt.Errorf("the cluster has version %d, and %s runs an earlier release; this release joins only from "+
				"version %d on. Start the earlier release here again. If that is release %[3]d, run paxosctl version "+
				"--raise, and repeat the upgrade; from an older one, stop all nodes, replace them all, and start them",
				holder.version, holder.id, paxos.OldestVersion)
		}
		if !sleep.For(ctx, versionEvery) {
			break
		}
	}
	return nil
}

// refuseHeldCluster ends the node if an earlier release keeps the cluster old. It returns when the cluster is not old.
func (r *running) refuseHeldCluster(ctx context.Context) error {
	for sleep.For(ctx, versionEvery) && r.hub.Version() < paxos.OldestVersion {
		if r.lineage().IsZero() {
			continue
		}
		if err := r.checkNotHeld(ctx); err != nil {
			return err
		}
	}
	return nil
}

// hasOldDirectories reports whether the nodes of a process have data, and all of it is of an old cluster.
func (e Environment) hasOldDirectories(nodes ...*config.Settings) (found bool) {
	for _, s := range nodes {
		if !s.HasDisk() {
			continue
		}
		stored, _, err := wal.ReadIdentity(e.Disk, s.Data)
		if err != nil || stored.Version >= paxos.OldestVersion {
			return false // the node reports an error when it opens the directory
		}
		found = found || !stored.Cluster.IsZero()
	}
	return found
}

// checkBeforeOpening is checkNotHeld for a node that has not opened its directory. A refusal then changes nothing.
func (o Options) checkBeforeOpening(ctx context.Context, s *config.Settings, g *gossip.Gossip) error {
	r := newRunning(s, o)
	if err := r.buildHub(func() *paxos.Configuration { return nil }); err != nil {
		return err
	}
	defer r.hub.Close()
	r.gossip = g
	r.book.use(g)
	g.AwaitSeeds()
	return r.checkNotHeld(ctx)
}

// checkSingleNode calls checkBeforeOpening if a single node's directory is old. The node's own gossip starts only after
// the directory is open, so the check has one of its own.
func (o Options) checkSingleNode(ctx context.Context, s *config.Settings) error {
	if !o.hasOldDirectories(s) {
		return nil
	}
	g, err := o.startGossip(s, newRunning(s, o).gossipOptions(ctx))
	if err != nil {
		return nil // the start fails likewise, but first says whether another process has the directory
	}
	defer stopGossip(g)
	return o.checkBeforeOpening(ctx, s, g)
}
