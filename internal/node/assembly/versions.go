package assembly

import (
	"cmp"
	"context"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"paxos/client/api"
	"paxos/internal/base/sleep"
	"paxos/internal/base/tuning"
	"paxos/internal/disk/wal"
	"paxos/internal/rsm"
	"paxos/paxos"
)

const (
	versionEvery = time.Second
	// firstVersionEvery is the same while nothing is stored: what comes first finds the newest version then.
	firstVersionEvery = 100 * time.Millisecond
	// heardWithin is how long a node that has gone still counts.
	heardWithin = time.Minute
	// youth is the log time in which a cluster of replicas is new: see presumedReads.
	youth = time.Minute
)

// versions is what a learner knows of the cluster's version, and when it raises it.
type versions struct {
	proposed atomic.Pointer[rsm.Raise] // what the loop is to propose, nil for nothing

	mu    sync.Mutex
	seen  map[paxos.NodeID]time.Time // proposers and client services
	since time.Time                  // from then on all nodes have read the next version; zero if they do not
	asked int                        // requests that wait for the version to be raised
	now   api.ClusterVersion

	isYoung atomic.Bool
}

// keepVersion tells the disk and the other nodes which version the cluster has. A learner raises it as well.
// It fails if this release does not read that version.
func (r *running) keepVersion(ctx context.Context) error {
	for pause := time.Duration(0); sleep.For(ctx, pause); {
		first, err := r.lookAtVersion(ctx)
		if err != nil {
			return err
		}
		if pause = tuning.UntilNext(versionEvery); first {
			pause = firstVersionEvery
		}
	}
	return nil
}

// lookAtVersion reports whether the version is to be raised at once.
func (r *running) lookAtVersion(ctx context.Context) (first bool, err error) {
	if err := r.hub.Newer(); err != nil {
		return false, err
	}
	if c := r.configuration(); c != nil && c.At > 0 {
		r.hub.Raise(paxos.MembersVersion)
	}
	version := r.hub.Version()
	if r.learner != nil {
		empty := false
		if r.loop.Inspect(ctx, func() {
			version, empty = r.role.Machine.Version(), r.role.Machine.Empty()
			r.learner.versions.isYoung.Store(r.Custom && r.role.Machine.Time() < paxos.LogTime(youth.Milliseconds()))
		}) != nil {
			return false, nil // the node is stopping
		}
		r.hub.Raise(version)
		r.raise(version, empty, time.Now())
		first = (empty || r.needsMachinesVersion()) && version < paxos.Reads
	}
	return first, r.raiseDisk(ctx, version)
}

// needsMachinesVersion reports whether this node's machine votes in a cluster below paxos.MachinesVersion.
// No release of such a version runs machines, so there is no way back to wait for, and machines need the newer rules.
func (r *running) needsMachinesVersion() bool {
	c := r.configuration()
	return r.machine != nil && r.hub.Version() < paxos.MachinesVersion && c != nil &&
		paxos.StoreIn(c.Disks, r.settings.ID.Neighbour(paxos.AcceptorRole)) != 0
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

// raise has the next version proposed while all nodes have read it for --raise-after. A store that is empty is raised
// at once, because nobody needs a way back.
func (r *running) raise(version paxos.Number, empty bool, now time.Time) {
	v := &r.learner.versions
	v.mu.Lock()
	defer v.mu.Unlock()
	missing := r.missing(version+1, now)
	if version == paxos.Reads {
		v.now = api.ClusterVersion{Version: version, Missing: []paxos.NodeID{}}
		v.proposed.Store(nil)
		return
	}
	v.now = api.ClusterVersion{Version: version, Next: version + 1, Missing: missing}
	switch {
	case len(missing) > 0:
		v.since = time.Time{}
		v.proposed.Store(nil)
		return
	case v.since.IsZero():
		v.since = now
	}
	after := r.settings.RaiseAfter
	if r.service.HoldsRaise(version + 1) {
		after = 0
	}
	left := after - now.Sub(v.since)
	switch {
	case v.asked > 0, after > 0 && (left <= 0 || r.needsMachinesVersion()):
		v.proposed.Store(&rsm.Raise{Version: version + 1})
	case after > 0 && empty:
		v.proposed.Store(&rsm.Raise{Version: version + 1, IfEmpty: true})
	default:
		v.proposed.Store(nil)
	}
	if after > 0 {
		v.now.RaisedIn = max(left, time.Second).Seconds()
	}
}

func (l *learning) clusterVersion() *api.ClusterVersion {
	l.versions.mu.Lock()
	defer l.versions.mu.Unlock()
	now := l.versions.now
	return &now
}

// raiseNow raises the version to the highest that all nodes read, without waiting for --raise-after. If a node does not
// read the next version, the result names it, and nothing is proposed.
func (r *running) raiseNow(ctx context.Context) (api.ClusterVersion, error) {
	for {
		now, err := r.raiseOneStep(ctx)
		if err != nil || len(now.Missing) > 0 || now.Version == paxos.Reads {
			return now, err
		}
		if r.raise(now.Version, false, time.Now()); len(r.learner.clusterVersion().Missing) > 0 {
			return now, nil
		}
	}
}

// raiseOneStep has the next version proposed, until it is the cluster's or ctx ends.
func (r *running) raiseOneStep(ctx context.Context) (api.ClusterVersion, error) {
	v := &r.learner.versions
	v.mu.Lock()
	now := v.now
	if now.Next == 0 || len(now.Missing) > 0 {
		v.mu.Unlock()
		return now, nil
	}
	v.asked++
	v.proposed.Store(&rsm.Raise{Version: now.Next})
	v.mu.Unlock()
	err := r.loop.Await(ctx, func() bool { return r.role.Machine.Version() >= now.Next })
	v.mu.Lock()
	defer v.mu.Unlock()
	if v.asked--; v.asked == 0 {
		v.proposed.Store(nil)
	}
	if err != nil {
		return now, err
	}
	return api.ClusterVersion{Version: now.Next, Missing: []paxos.NodeID{}}, nil
}

// missing lists the nodes that do not read a version, or have not said so. It is called with the versions' mu.
func (r *running) missing(version paxos.Number, now time.Time) []paxos.NodeID {
	missing := []paxos.NodeID{}
	v := &r.learner.versions
	for _, role := range []paxos.RoleName{paxos.ProposerRole, paxos.ClientRole} {
		for _, id := range r.gossip.Of(role) {
			v.seen[id] = now
		}
	}
	c := cmp.Or(r.configuration(), r.settings.Seeds().Unformed())
	nodes := slices.Concat(c.ListedAcceptors(), c.ListedLearners())
	for id, at := range v.seen {
		if now.Sub(at) > heardWithin {
			delete(v.seen, id)
			continue
		}
		nodes = append(nodes, id)
	}
	reads := r.hub.Reads()
	reads[r.settings.ID] = paxos.Reads
	for _, id := range nodes {
		if cmp.Or(reads[id], r.presumedReads(id)) < version {
			missing = append(missing, id)
		}
		if id != r.settings.ID {
			r.hub.Greet(id)
		}
	}
	slices.Sort(missing)
	return missing
}

// presumedReads returns the version that a node reads although it does not answer, or 0.
//
// Every release that runs machines reads paxos.MachinesVersion, so a dead machine can always be removed. A new cluster
// of replicas has no earlier release to go back to. There a dead replica counts with the release that it last stated to
// any node of this machine, or its death just after init would keep everybody from leading.
func (r *running) presumedReads(id paxos.NodeID) (reads paxos.Number) {
	if r.machine == nil || id.Machine() == "" {
		return 0
	}
	for _, role := range paxos.Roles() {
		if n, serves := r.machine.node(role); serves && r.learner.versions.isYoung.Load() {
			for peer, stated := range n.hub.LastReads() {
				if peer.Machine() == id.Machine() {
					reads = max(reads, stated)
				}
			}
		}
	}
	return max(reads, paxos.MachinesVersion)
}
