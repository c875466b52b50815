package assembly

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"time"

	"paxos/client/api"
	"paxos/internal/base/sleep"
	"paxos/internal/base/tuning"
	"paxos/internal/disk/wal"
	"paxos/paxos"
)

const versionEvery = time.Second

// trackVersion calls syncVersion periodically, until ctx ends. It fails if this release cannot read the cluster's
// version.
func (r *instance) trackVersion(ctx context.Context) error {
	for pause := time.Duration(0); sleep.For(ctx, pause); pause = tuning.UntilNext(versionEvery) {
		if err := r.syncVersion(ctx); err != nil {
			return err
		}
	}
	return nil
}

// syncVersion writes the cluster's version to the disk. A learner also passes its version to the other nodes, through
// the hub, and tells its node.Raiser which versions they can read. The Raiser decides whether to raise the version
// after an upgrade.
func (r *instance) syncVersion(ctx context.Context) error {
	if err := r.hub.NewerVersionError(); err != nil {
		return err
	}
	version := r.hub.Version()
	if r.learner != nil {
		if r.loop.Inspect(ctx, func() { version = r.role.Machine.Version() }) != nil {
			return nil // the node is stopping
		}
		r.hub.Raise(version)
		r.learner.raiser.Observe(version, r.readableVersions(), time.Now())
	}
	return r.raiseDisk(ctx, version)
}

// versionOnDisk returns the cluster version in the node's directory, or 0. It must be called before the loop runs.
func (r *instance) versionOnDisk() paxos.Number {
	switch {
	case r.disk != nil:
		return r.disk.Version()
	case r.learner != nil:
		return r.learner.disk.Version()
	}
	return 0
}

// raiseDisk makes the cluster's version durable, if the node has a disk and the disk has room.
func (r *instance) raiseDisk(ctx context.Context, version paxos.Number) (err error) {
	switch {
	case r.disk != nil:
		var raiseErr error // the loop may still set it after this function has returned
		if r.loop.Inspect(ctx, func() { raiseErr = r.disk.Raise(version) }) != nil {
			return nil // the node is stopping
		}
		err = raiseErr
	case r.learner != nil:
		err = r.learner.disk.Raise(version)
	}
	if wal.NoSpace(err) {
		return nil // the next syncVersion tries again
	}
	return err
}

// readableVersions returns the newest cluster version that each member, and each recently seen proposer and client
// service, can read. For this node that is the constant paxos.Reads. Other nodes state theirs in the handshake of a
// stream, so the version is 0 for a node that has no stream to this node. The function opens the missing streams
// (EnsureStream), whose handshakes also tell the nodes the cluster's version.
func (r *instance) readableVersions() map[paxos.NodeID]paxos.Number {
	c := cmp.Or(r.configuration(), r.settings.Seeds().Unformed())
	found := slices.Concat(r.gossip.Of(paxos.ProposerRole), r.gossip.Of(paxos.ClientRole))
	reported, readable := r.hub.PeerVersions(), map[paxos.NodeID]paxos.Number{r.settings.ID: paxos.Reads}
	recent := r.learner.raiser.Recent(found, time.Now())
	for _, id := range slices.Concat(c.ListedAcceptors(), c.ListedLearners(), recent) {
		if id != r.settings.ID {
			readable[id] = reported[id]
			r.hub.EnsureStream(id)
		}
	}
	return readable
}

// raiseNow raises the version to the newest that all nodes can read, without waiting for --raise-after. If a node
// cannot read the next version, the result names that node, and nothing is proposed.
func (r *instance) raiseNow(ctx context.Context) (api.ClusterVersion, error) {
	raiser := r.learner.raiser
	version, err := r.awaitVersion(ctx, paxos.OldestVersion) // raiseOldCluster first brings the cluster to this version
	if err != nil {
		return *raiser.Status(), err
	}
	readable := r.readableVersions()
	if target := slices.Min(slices.Collect(maps.Values(readable))); target > version {
		defer raiser.Request(target)()
		if version, err = r.awaitVersion(ctx, target); err != nil {
			return *raiser.Status(), err
		}
	}
	r.hub.Raise(version)
	raiser.Observe(version, readable, time.Now())
	return *raiser.Status(), nil
}

// awaitVersion waits until the learner's state has at least the given version, and returns its version.
func (r *instance) awaitVersion(ctx context.Context, minimum paxos.Number) (paxos.Number, error) {
	reached := make(chan paxos.Number, 1)
	err := r.loop.Await(ctx, func() bool {
		version := r.role.Machine.Version()
		if version >= minimum {
			reached <- version
		}
		return version >= minimum
	})
	if err != nil {
		return 0, err
	}
	return <-reached, nil
}
