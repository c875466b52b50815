package node

import (
	"maps"
	"slices"
	"sync"
	"time"

	"paxos/client/api"
	"paxos/internal/rsm"
	"paxos/paxos"
)

// recentWindow is how long a proposer or client service that has disappeared still delays raising the cluster version.
const recentWindow = time.Minute

// Raiser decides when a learner proposes to raise the cluster version, and to which version. A version is due once the
// learner should propose it. Any goroutine may call the methods.
type Raiser struct {
	newest paxos.Number  // the version that this release reads
	after  time.Duration // --raise-after

	mu        sync.Mutex
	seen      map[paxos.NodeID]time.Time // when gossip last found each proposer and client service
	since     time.Time                  // since when all nodes can read the next version; zero if some cannot
	due       paxos.Number               // the version whose delay has passed, or 0
	requested []paxos.Number             // the versions for which callers of Request wait
	// last is the result of the last call of Observe, for Status.
	last api.ClusterVersion
}

// NewRaiser returns a Raiser for a release that reads the versions up to newest. after is --raise-after.
func NewRaiser(newest paxos.Number, after time.Duration) *Raiser {
	return &Raiser{newest: newest, after: after, seen: map[paxos.NodeID]time.Time{}}
}

// Recent records the nodes that gossip finds now, and returns all nodes found within recentWindow.
func (r *Raiser) Recent(found []paxos.NodeID, now time.Time) []paxos.NodeID {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, id := range found {
		r.seen[id] = now
	}
	maps.DeleteFunc(r.seen, func(_ paxos.NodeID, at time.Time) bool { return now.Sub(at) > recentWindow })
	return slices.Collect(maps.Keys(r.seen))
}

// Observe records the learner's version, and the newest version that each node can read. The next version becomes due
// when all nodes have been able to read it for r.after, and never by itself if r.after is 0. That applies only to
// upgrades: a version below paxos.OldestVersion is raised only on request.
func (r *Raiser) Observe(version paxos.Number, maxReadable map[paxos.NodeID]paxos.Number, now time.Time) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if version < r.last.Version {
		return // another goroutine has made a newer observation
	}
	r.last, r.due = api.ClusterVersion{Version: version, Missing: []paxos.NodeID{}}, 0
	if version < r.newest {
		r.last.Next = max(version+1, paxos.OldestVersion)
	}
	if version < paxos.OldestVersion || version == r.newest {
		return
	}
	for _, id := range slices.Sorted(maps.Keys(maxReadable)) {
		if maxReadable[id] < r.last.Next {
			r.last.Missing = append(r.last.Missing, id)
		}
	}
	if len(r.last.Missing) > 0 || r.after == 0 {
		r.since = time.Time{}
		return
	}
	if r.since.IsZero() {
		r.since = now
	}
	left := r.after - now.Sub(r.since)
	if r.last.RaisedIn = max(left, time.Second).Seconds(); left <= 0 {
		r.due = r.last.Next
	}
}

// Request makes a version due at once, until the caller withdraws the request.
func (r *Raiser) Request(version paxos.Number) (withdraw func()) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.requested = append(r.requested, version)
	return func() {
		r.mu.Lock()
		defer r.mu.Unlock()
		i := slices.Index(r.requested, version)
		r.requested = slices.Delete(r.requested, i, i+1)
	}
}

// Proposal returns the raise that the learner should propose, or nil.
func (r *Raiser) Proposal() *rsm.Raise {
	r.mu.Lock()
	defer r.mu.Unlock()
	version := r.due
	for _, requested := range r.requested {
		version = max(version, requested)
	}
	if version == 0 {
		return nil
	}
	return &rsm.Raise{Version: version}
}

// Status returns the version as of the last call of Observe.
func (r *Raiser) Status() *api.ClusterVersion {
	r.mu.Lock()
	defer r.mu.Unlock()
	status := r.last
	status.Oldest = paxos.OldestVersion
	return &status
}
