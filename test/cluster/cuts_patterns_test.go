//go:build full

package cluster

import (
	"cmp"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"paxos/paxos"
)

// directedLink is one direction between two hosts.
type directedLink struct{ From, To string }

// hostOf returns the name of the host that runs a node.
func hostOf(id paxos.NodeID) string { return cmp.Or(id.Machine(), string(id)) }

// cutPattern is a set of broken links. Patterns for three machines use the placeholder hosts "leader", "a" and "b",
// which withHostNames replaces.
type cutPattern []directedLink

func (p cutPattern) String() string {
	var list []string
	for _, l := range p {
		list = append(list, l.From+">"+l.To)
	}
	return "[" + strings.Join(list, " ") + "]"
}

// withHostNames returns p with the real names of three machines.
func (p cutPattern) withHostNames(leader string, hosts []string) (named cutPattern) {
	others := slices.DeleteFunc(slices.Clone(hosts), func(host string) bool { return host == leader })
	names := map[string]string{"leader": leader, "a": others[0], "b": others[1]}
	for _, l := range p {
		l.From, l.To = names[l.From], names[l.To]
		named = append(named, l)
	}
	return named
}

func bothWays(a, b string) cutPattern { return cutPattern{{From: a, To: b}, {From: b, To: a}} }

// threeLinks lists the six links between three machines. Swapping a and b swaps the two halves of the list.
var threeLinks = cutPattern{
	{From: "leader", To: "a"}, {From: "a", To: "leader"}, {From: "a", To: "b"},
	{From: "leader", To: "b"}, {From: "b", To: "leader"}, {From: "b", To: "a"},
}

// linkPatterns returns every non-empty set of the six links. Of two sets that differ only by swapping a and b, it
// returns one. A set is a bit mask over threeLinks, so swapping its two groups of three bits mirrors it.
func linkPatterns() (patterns []cutPattern) {
	for set := 1; set < 1<<6; set++ {
		if mirror := set>>3 | set&7<<3; mirror < set {
			continue
		}
		var p cutPattern
		for i, l := range threeLinks {
			if set>>i&1 == 1 {
				p = append(p, l)
			}
		}
		patterns = append(patterns, p)
	}
	return patterns
}

// randomPattern cuts each one-way link with the given probability, such that some proposer still has a quorum.
func (s *cutTest) randomPattern(rng *rand.Rand, probability float64) cutPattern {
	for {
		var p cutPattern
		for _, from := range s.names {
			for _, to := range s.names {
				if from != to && rng.Float64() < probability {
					p = append(p, directedLink{From: from, To: to})
				}
			}
		}
		hasQuorum := func(id paxos.NodeID) bool {
			return s.isQuorum(p.directlyLinked(s.api.IDs(paxos.AcceptorRole), id))
		}
		if len(p) > 0 && slices.ContainsFunc(s.api.IDs(paxos.ProposerRole), hasQuorum) {
			return p
		}
	}
}

// directlyLinked returns the nodes among ids that have a two-way link to one of the given nodes.
func (p cutPattern) directlyLinked(ids []paxos.NodeID, to ...paxos.NodeID) []paxos.NodeID {
	return slices.DeleteFunc(slices.Clone(ids), func(id paxos.NodeID) bool {
		return !slices.ContainsFunc(to, func(other paxos.NodeID) bool {
			a, b := hostOf(id), hostOf(other)
			return !slices.Contains(p, directedLink{a, b}) && !slices.Contains(p, directedLink{b, a})
		})
	})
}

// connected returns the nodes among ids that reach one of the given nodes, directly or through others among ids.
func (p cutPattern) connected(ids []paxos.NodeID, to ...paxos.NodeID) []paxos.NodeID {
	for range ids {
		to = p.directlyLinked(ids, to...)
	}
	return to
}

func (s *cutTest) isQuorum(machinesOrAcceptors []paxos.NodeID) bool {
	return 2*len(machinesOrAcceptors) > len(s.api.IDs(paxos.AcceptorRole))
}

// mustServe returns the client services that must serve puts, and those that must serve linearizable gets
// (docs/design/protocol.md, Broken links).
func (s *cutTest) mustServe(p cutPattern, leader paxos.NodeID) (puts, gets []paxos.NodeID) {
	clients := s.api.IDs(paxos.ClientRole)
	if clients[0].Machine() != "" {
		puts = slices.DeleteFunc(slices.Clone(clients), func(id paxos.NodeID) bool {
			return !s.isQuorum(p.connected(clients, id))
		})
		return puts, puts
	}
	acceptors, learners := s.api.IDs(paxos.AcceptorRole), s.api.IDs(paxos.LearnerRole)
	linkedToQuorum := func(ids, acceptors []paxos.NodeID) []paxos.NodeID {
		return slices.DeleteFunc(slices.Clone(ids), func(id paxos.NodeID) bool {
			return !s.isQuorum(p.directlyLinked(acceptors, id))
		})
	}
	upToDate := p.connected(learners, linkedToQuorum(learners, p.directlyLinked(acceptors, leader))...)
	puts = p.directlyLinked(p.directlyLinked(clients, p.connected(s.api.IDs(paxos.ProposerRole), leader)...),
		upToDate...)
	return puts, p.directlyLinked(clients, linkedToQuorum(upToDate, acceptors)...)
}

func TestLinkPatternsAreAllUpToSymmetry(t *testing.T) {
	seen := map[string]bool{}
	for _, p := range linkPatterns() {
		for _, hosts := range [][]string{{"m1", "m2", "m3"}, {"m1", "m3", "m2"}} {
			links := strings.Fields(strings.Trim(p.withHostNames("m1", hosts).String(), "[]"))
			seen[fmt.Sprint(slices.Sorted(slices.Values(links)))] = true
		}
	}
	if n := len(linkPatterns()); n != 35 || len(seen) != 63 {
		t.Errorf("%d patterns stand for %d sets of links, want 35 for 63", n, len(seen))
	}
}
