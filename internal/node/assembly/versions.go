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

// keepVersion tells the disk and the other nodes which version the cluster has. A learner also raises the version after
// an upgrade. keepVersion fails if this release does not read the cluster's version.
func (r *running) keepVersion(ctx context.Context) error {
	for pause := time.Duration(0); sleep.For(ctx, pause); pause = tuning.UntilNext(versionEvery) {
		if err := r.lookAtVersion(ctx); err != nil {
			return err
		}
	}
	return nil
}

func (r *running) lookAtVersion(ctx context.Context) error {
	if err := r.hub.Newer(); err != nil {
		return err
	}
	version := r.hub.Version()
	if r.learner != nil {
		if r.loop.Inspect(ctx, func() { version = r.role.Machine.Version() }) != nil {
			return nil // the node is stopping
		}
		r.hub.Raise(version)
		r.learner.raiser.Observe(version, r.readsOfNodes(), time.Now())
	}
	return r.raiseDisk(ctx, version)
}

// versionOnDisk returns the cluster version in the node's directory, or 0. It must be called before the loop runs.
func (r *running) versionOnDisk() paxos.Number {
	switch {
	case r.disk != nil:
		return r.disk.Version()
	case r.learner != nil:
		return r.learner.disk.Version()
	}
	return 0
}

// raiseDisk makes the cluster's version durable, where there is a disk with room.
func (r *running) raiseDisk(ctx context.Context, version paxos.Number) (err error) {
	switch {
	case r.disk != nil:
		var raised error // the loop may still set it after this function has returned
		if r.loop.Inspect(ctx, func() { raised = r.disk.Raise(version) }) != nil {
			return nil // the node is stopping
		}
		err = raised
	case r.learner != nil:
		err = r.learner.disk.Raise(version)
	}
	if wal.NoSpace(err) {
		return nil // it is tried again
	}
	return err
}

// readsOfNodes returns the newest version that each member, proposer and client service reads, or 0 for a node that has
// no stream to this one. It opens the missing streams, whose handshakes also tell the nodes the cluster's version.
func (r *running) readsOfNodes() map[paxos.NodeID]paxos.Number {
	c := cmp.Or(r.configuration(), r.settings.Seeds().Unformed())
	found := slices.Concat(r.gossip.Of(paxos.ProposerRole), r.gossip.Of(paxos.ClientRole))
	stated, reads := r.hub.Reads(), map[paxos.NodeID]paxos.Number{r.settings.ID: paxos.Reads}
	recent := r.learner.raiser.Recent(found, time.Now())
	for _, id := range slices.Concat(c.ListedAcceptors(), c.ListedLearners(), recent) {
		if id != r.settings.ID {
			reads[id] = stated[id]
			r.hub.Greet(id)
		}
	}
	return reads
}

// raiseNow raises the version to the newest that all nodes read, without waiting for --raise-after. If a node does not
// read the next version, the result names it, and nothing is proposed.
func (r *running) raiseNow(ctx context.Context) (api.ClusterVersion, error) {
	raiser := r.learner.raiser
	version, err := r.awaitVersion(ctx, paxos.OldestVersion) // see raiseOldCluster
	if err != nil {
		return *raiser.Status(), err
	}
	reads := r.readsOfNodes()
	if target := slices.Min(slices.Collect(maps.Values(reads))); target > version {
		defer raiser.Request(target)()
		if version, err = r.awaitVersion(ctx, target); err != nil {
			return *raiser.Status(), err
		}
	}
	r.hub.Raise(version)
	raiser.Observe(version, reads, time.Now())
	return *raiser.Status(), nil
}

// awaitVersion waits until the learner's state has at least the given version, and returns its version.
func (r *running) awaitVersion(ctx context.Context, least paxos.Number) (paxos.Number, error) {
	reached := make(chan paxos.Number, 1)
	err := r.loop.Await(ctx, func() bool {
		version := r.role.Machine.Version()
		if version >= least {
			reached <- version
		}
		return version >= least
	})
	if err != nil {
		return 0, err
	}
	return <-reached, nil
}
