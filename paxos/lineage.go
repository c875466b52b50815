package paxos

import (
	"fmt"
	"strings"
)

// Lineage says which cluster a process belongs to. The zero Lineage means that it belongs to none yet.
//
// A recovery or a restore gives a running cluster a new id, and for a while nodes with both ids must find each other.
// So a process keeps the id of its first cluster as its origin.
//
// Acceptors and learners keep the origin and the members' gossip addresses in the file peers.json of their data
// directory, so that they find their cluster after a restart.
//
// A process may be started with a directory of the wrong cluster. Two rules keep it from serving that cluster's data.
// First, if its seeds, the addresses that it is configured to join, belong to another cluster, it accepts no message
// and answers no read until it has met a process of its own cluster. Second, if the directory was last used at another
// address, the process ignores the addresses in peers.json, and only a meeting at one of its seeds counts.
type Lineage struct {
	Cluster ClusterID `json:"cluster"`
	Origin  ClusterID `json:"origin"` // equals Cluster unless the id has changed
}

// IsZero reports whether l names no cluster.
func (l Lineage) IsZero() bool { return l.Cluster.IsZero() }

// Excludes reports whether l and other both name a cluster, and have no id in common. Processes whose lineages exclude
// each other are strangers, and exchange nothing.
func (l Lineage) Excludes(other Lineage) bool {
	return !l.IsZero() && !other.IsZero() && !l.has(other.Cluster) && !l.has(other.Origin)
}

func (l Lineage) has(id ClusterID) bool { return !id.IsZero() && (id == l.Cluster || id == l.Origin) }

// String returns the cluster's id, followed by a slash and the origin if that is another id.
func (l Lineage) String() string {
	if l.Origin == l.Cluster || l.Origin.IsZero() {
		return l.Cluster.String()
	}
	return l.Cluster.String() + "/" + l.Origin.String()
}

// ParseLineage reads the form of Lineage.String.
func ParseLineage(text string) (l Lineage, err error) {
	cluster, origin, changed := strings.Cut(text, "/")
	if !changed {
		origin = cluster
	}
	if l.Cluster.UnmarshalText([]byte(cluster)) != nil || l.Origin.UnmarshalText([]byte(origin)) != nil {
		return Lineage{}, fmt.Errorf("%.80q is not a cluster id: 32 hexadecimal digits are needed", text)
	}
	return l, nil
}
