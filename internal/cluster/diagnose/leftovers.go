package diagnose

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"paxos/internal/base/human"
	"paxos/paxos"
)

// isLeftOver reports whether a node still has the data directory of an old cluster that a recovery has replaced. c is
// the new cluster's configuration.
func isLeftOver(c *paxos.Configuration, n NodeStatus) bool {
	return c != nil && n.Health != nil && (n.Role == paxos.AcceptorRole || n.Role == paxos.LearnerRole) &&
		c.Replaces(n.ClusterID())
}

// LeftOverRemedy says how the nodes that still have the directory of a replaced cluster can join the new cluster, whose
// configuration is c. It returns "" if there are no such nodes.
func LeftOverRemedy(c *paxos.Configuration, nodes []NodeStatus) string {
	var all []paxos.NodeID
	var nonMembers []string
	for _, n := range nodes {
		if !isLeftOver(c, n) {
			continue
		}
		name := cmp.Or(n.ID.Machine(), string(n.ID))
		all = paxos.Union(all, []paxos.NodeID{paxos.NodeID(name)})
		if !c.ListsAcceptor(n.ID) && !c.ListsLearner(n.ID) {
			nonMembers = append(nonMembers, name)
		}
	}
	if len(all) == 0 {
		return ""
	}
	remedy := fmt.Sprintf("%s still %s a disk of the lost cluster: start %s with a new data directory, and keep the "+
		"old one, which may have writes that the recovery lacks", human.List(Sorted(all)),
		human.Plural(len(all), "has", "have"), human.Plural(len(all), "it", "each"))
	if slices.Sort(nonMembers); len(nonMembers) > 0 {
		remedy += "; then run paxosctl member add " + strings.Join(slices.Compact(nonMembers), " ")
	}
	return remedy
}

// suggestRejoining advises on the nodes that a finished recovery has left behind. It overwrites the problem that such a
// node reports, because the node cannot know that the recovery has ended.
func (e *Explanation) suggestRejoining() {
	var nodes []NodeStatus
	for _, list := range [][]Node{e.Acceptors, e.Learners} {
		for i, x := range list {
			if nodes = append(nodes, x.NodeStatus); isLeftOver(e.Configuration, x.NodeStatus) {
				list[i].Why = "a recovery has replaced its cluster"
			}
		}
	}
	if remedy := LeftOverRemedy(e.Configuration, nodes); remedy != "" {
		e.addRemedy("", remedy)
	}
}
