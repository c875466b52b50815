package assembly

import (
	"context"
	"maps"
	"slices"
	"time"

	"paxos/gossip"
	"paxos/internal/base/sleep"
	"paxos/internal/disk/wal"
	"paxos/internal/node"
	"paxos/internal/node/config"
	"paxos/internal/node/routes"
	"paxos/paxos"
)

// A cluster is old while its version is below paxos.OldestVersion. Every log begins at paxos.FirstVersion, so a new
// cluster is old for its first slots. So is a cluster that starts on the directories or the backup of an old release.
// Learners raise an old cluster's version at once, and until then client services add no data to it (package session).
//
// The exception is a cluster in which learners of an earlier release still run, and keep the version low. A node of
// this release then exits instead. node.ReleaseWatch tells the two cases apart, from the health reports of the
// learners.

// learnersTimeout is how long a learner may take to report its version.
const learnersTimeout = time.Second

// raiseOldCluster makes the learner raise the version of an old cluster, in one slot. It returns once the learner's
// state is no longer old. Absent nodes are assumed to run this release.
func (r *instance) raiseOldCluster(ctx context.Context) error {
	// Only a learner that has caught up knows the cluster's version: it may be replaying the first slots of the log.
	isOld := func() bool { return r.role.Machine.Version() < paxos.OldestVersion }
	knowsVersion := func() bool { return !isOld() || r.role.Learner.Status().CaughtUp }
	var watch node.ReleaseWatch
	for r.loop.Await(ctx, knowsVersion) == nil {
		var old, empty bool
		if r.loop.Inspect(ctx, func() { old, empty = isOld(), r.role.Machine.Empty() }) != nil {
			break
		} else if !old {
			return r.syncVersion(ctx)
		}
		withdraw := func() {}
		if isClear, err := watch.Judge(r.askLearners(ctx), time.Now()); err != nil {
			return err
		} else if isClear {
			withdraw = r.learner.raiser.Request(r.firstVersion(empty))
		}
		attempt, cancel := context.WithTimeout(ctx, versionEvery)
		_, _ = r.awaitVersion(attempt, paxos.OldestVersion) // the next iteration checks again
		cancel()
		withdraw()
	}
	return nil // the node is stopping
}

// firstVersion returns the version to which an old cluster is raised. A cluster without data is new, and gets the
// newest version that all its running nodes support. paxos.Reads is this node's newest, and hub.PeerVersions has the
// peers'.
func (r *instance) firstVersion(empty bool) paxos.Number {
	if !empty {
		return paxos.OldestVersion
	}
	return slices.Min(slices.AppendSeq([]paxos.Number{paxos.Reads}, maps.Values(r.hub.PeerVersions())))
}

// askLearners asks the other learners for their health.
func (r *instance) askLearners(ctx context.Context) (reports []node.LearnerReport) {
	ctx, cancel := context.WithTimeout(ctx, learnersTimeout)
	defer cancel()
	ids := paxos.Union(r.gossip.Of(paxos.LearnerRole), r.settings.Seeds().Learners)
	ids = slices.DeleteFunc(ids, func(id paxos.NodeID) bool { return id == r.settings.ID })
	healths := routes.Healths(ctx, r.hub, paxos.LearnerRole, ids)
	streams := r.hub.Streams()
	for i, id := range ids {
		hasStream := slices.Contains(streams, id)
		reports = append(reports, node.LearnerReport{ID: id, Health: healths[i], HasStream: hasStream})
	}
	return reports
}

// checkReleases returns an error if an earlier release keeps the cluster old.
func (r *instance) checkReleases(ctx context.Context) error {
	var watch node.ReleaseWatch
	for r.hub.Version() < paxos.OldestVersion {
		if isClear, err := watch.Judge(r.askLearners(ctx), time.Now()); isClear || err != nil {
			return err
		}
		if !sleep.For(ctx, versionEvery) {
			break
		}
	}
	return nil
}

// watchReleases repeats checkReleases while the node belongs to an old cluster.
func (r *instance) watchReleases(ctx context.Context) error {
	for sleep.For(ctx, versionEvery) && r.hub.Version() < paxos.OldestVersion {
		if r.lineage().IsZero() {
			continue
		}
		if err := r.checkReleases(ctx); err != nil {
			return err
		}
	}
	return nil
}

// hasOldDirectories reports whether the nodes of a process have data, and all of it belongs to an old cluster.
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

// checkBeforeOpening is checkReleases for a node that has not opened its directory. A refusal then changes nothing.
func (o Options) checkBeforeOpening(ctx context.Context, s *config.Settings, g *gossip.Gossip) error {
	r := newInstance(s, o)
	if err := r.buildHub(func() *paxos.Configuration { return nil }); err != nil {
		return err
	}
	defer r.hub.Close()
	r.gossip = g
	r.addresses.setGossip(g)
	g.AwaitSeeds()
	return r.checkReleases(ctx)
}

// checkSingleNode calls checkBeforeOpening if a single node's directory is old. The node's own gossip starts only after
// the directory is open, so the check starts a temporary gossip.
func (o Options) checkSingleNode(ctx context.Context, s *config.Settings) error {
	if !o.hasOldDirectories(s) {
		return nil
	}
	g, err := o.startGossip(s, newInstance(s, o).gossipOptions(ctx))
	if err != nil {
		return nil // the real start fails too, but first reports whether another process has locked the directory
	}
	defer stopGossip(g)
	return o.checkBeforeOpening(ctx, s, g)
}
