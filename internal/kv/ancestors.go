package kv

import (
	"slices"

	"paxos/internal/base/codec"
	"paxos/paxos"
)

// maxAncestors bounds the ancestors of a state. A longer line keeps its newest clusters and its first one, so that all
// clusters of one line share an id.
const maxAncestors = 16

// Ancestors returns the clusters from which this state's cluster descends by restores and recoveries, newest first. The
// list is the same for a cluster's whole life, and the caller must not change it.
func (v *View) Ancestors() []paxos.ClusterID { return v.ancestors }

// WithAncestors returns a copy of v that has further ancestors, given newest first. It is for the first state of a new
// cluster (see Successor). It ignores the zero id of a source that names no cluster, and records nothing below
// paxos.AncestorsVersion.
func (v *View) WithAncestors(newest ...paxos.ClusterID) *View {
	if v.Version() < paxos.AncestorsVersion {
		return v
	}
	next := *v
	next.ancestors = slices.DeleteFunc(paxos.Union(newest, v.ancestors), paxos.ClusterID.IsZero)
	if n := len(next.ancestors); n > maxAncestors {
		next.ancestors = slices.Delete(next.ancestors, maxAncestors-1, n-1)
	}
	return &next
}

// readAncestors reads the end of a snapshot's header, which leaves an empty list out.
func (v *View) readAncestors(r *codec.Reader) {
	if r.Len() == 0 || v.Version() < paxos.AncestorsVersion {
		return
	}
	if v.ancestors = paxos.ReadClusters(r); len(v.ancestors) == 0 || len(v.ancestors) > maxAncestors {
		r.Fail("count of ancestors")
	}
}
