package diagnose

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"paxos/internal/base/human"
	"paxos/paxos"
)

// This file handles the cuts of paxosctl local cut and of the web page. Such a cut drops only the protocol's messages.
// A node that is cut off still answers requests for its health, and a client service still sends reads to any learner.

// cuts holds the nodes from which each node is cut.
type cuts map[paxos.NodeID][]paxos.NodeID

// findCuts collects the cuts that the nodes report. A silent node's cuts are known from their other side.
func findCuts(nodes []NodeStatus) cuts {
	c := cuts{}
	for _, n := range nodes {
		if n.Health == nil {
			continue
		}
		for _, other := range n.Health.CutFrom {
			c[n.ID] = paxos.Union(c[n.ID], []paxos.NodeID{other})
			c[other] = paxos.Union(c[other], []paxos.NodeID{n.ID})
		}
	}
	return c
}

// cutSide is the smaller side of a cut.
type cutSide struct {
	nodes []paxos.NodeID
	name  string // of nodes
	other string // the name of the other side
}

// sides returns the smaller sides of the cuts between nodes. Both sides report a cut, so it begins with the nodes that
// are cut from most others, and leaves out the nodes whose cuts these explain.
func (c cuts) sides(nodes []NodeStatus) (sides []cutSide) {
	var all, named []paxos.NodeID
	for _, n := range nodes {
		all = append(all, n.ID)
	}
	slices.SortStableFunc(all, func(a, b paxos.NodeID) int { return len(c[b]) - len(c[a]) })
	for _, id := range all {
		if slices.Contains(named, id) || containsAll(named, c[id]) {
			continue
		}
		// The nodes that are cut from all others form one side, although each has another list.
		side := cutSide{nodes: slices.DeleteFunc(slices.Clone(all), func(x paxos.NodeID) bool {
			return len(c[x]) != len(c[id]) || len(c[id]) != len(all)-1 && !containsAll(c[x], c[id])
		})}
		side.name, side.other = nameNodes(side.nodes, all), nameNodes(c[id], all)
		if containsAll(slices.Concat(side.nodes, c[id]), all) {
			side.other = "all other nodes"
		}
		sides, named = append(sides, side), append(named, side.nodes...)
	}
	return sides
}

func containsAll(list, ids []paxos.NodeID) bool {
	return !slices.ContainsFunc(ids, func(id paxos.NodeID) bool { return !slices.Contains(list, id) })
}

// nameNodes lists ids. It names a machine in place of its nodes, if ids has each of them that is in all.
func nameNodes(ids, all []paxos.NodeID) string {
	var names []string
	for _, id := range ids {
		name := id.Machine()
		isLeftOut := func(x paxos.NodeID) bool { return x.Machine() == name && !slices.Contains(ids, x) }
		if name == "" || slices.ContainsFunc(all, isLeftOut) {
			name = string(id)
		}
		if !slices.Contains(names, name) {
			names = append(names, name)
		}
	}
	return human.List(names)
}

// markCuts sets Why for each node on the smaller side of a cut, unless Why is already set.
func (e *Explanation) markCuts() {
	for _, list := range [][]Node{e.Acceptors, e.Proposers, e.Learners, e.Clients} {
		for i, x := range list {
			for _, side := range e.cutSides {
				if x.Why == "" && slices.Contains(side.nodes, x.ID) {
					list[i].Why = "it is cut off from " + side.other
				}
			}
		}
	}
}

// votersOf returns the voting acceptors from which a node is not cut.
func (e *Explanation) votersOf(id paxos.NodeID) []Node {
	return slices.DeleteFunc(slices.Clone(e.Acceptors), func(x Node) bool {
		return !x.votes() || !slices.Contains(e.Quorum.Configured, x.ID) || slices.Contains(e.cuts[id], x.ID)
	})
}

// countVoting returns the most voting acceptors that one proposer or learner can hear. If none of these answers, it
// counts all voting acceptors.
func (e *Explanation) countVoting() int {
	var counts []int
	for _, x := range slices.Concat(e.Proposers, e.Learners) {
		if x.Health != nil {
			counts = append(counts, len(e.votersOf(x.ID)))
		}
	}
	if counts == nil {
		return len(e.votersOf(""))
	}
	return slices.Max(counts)
}

// learnersHearing returns the ready learners that no cut separates from a quorum of the given size.
func (e *Explanation) learnersHearing(quorum int) []Node {
	return slices.DeleteFunc(slices.Clone(e.Learners), func(x Node) bool {
		heard := len(e.votersOf(x.ID))
		return !x.ready() || heard < quorum && heard < len(e.votersOf(""))
	})
}

// areLearnersCutOff reports whether learners are ready, but cuts separate each from a quorum of the given size.
func (e *Explanation) areLearnersCutOff(quorum int) bool {
	return len(readyIDs(e.Learners)) > 0 && len(e.learnersHearing(quorum)) == 0
}

// describeCutLearners explains areLearnersCutOff.
func (e *Explanation) describeCutLearners() string {
	ids := readyIDs(e.Learners)
	return fmt.Sprintf("%s %s cut off from a quorum of acceptors", human.List(ids), human.Plural(len(ids), "is", "are"))
}

// suggestHeal suggests ending the cuts.
func (e *Explanation) suggestHeal() {
	var texts []string
	for _, side := range e.cutSides {
		texts = append(texts, fmt.Sprintf("between %s and %s", side.name, side.other))
	}
	if texts != nil {
		e.addRemedy(cmp.Or(e.platform.Heal, "paxosctl local heal"), "ends the cut "+strings.Join(texts, ", and "))
	}
}
