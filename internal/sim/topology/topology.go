// Package topology lists partial network partitions in which some proposer still reaches a quorum, though it may not be
// the current leader. Such networks stop systems whose servers elect one another. The cluster must have a leader again
// within four election timeouts, and must then keep that leader.
//
// The package only holds data. Package sim cuts the listed links in its simulated network, and test/cluster cuts them
// between whole nodes. Only proposers and acceptors are affected: learners and clients reach every node.
//
// The topologies come from OmniPaxos (Ng, Haridi, Carbone, EuroSys 2023, section 2 and figure 1) and from the
// Cloudflare incident of 2020-11-02 ("A Byzantine failure in the real world"). In both, each server leads, votes and
// keeps the log, whereas here these are different nodes. So server k stands for proposer k and acceptor k, which always
// reach each other, and a link between two servers stands for all links between their nodes. Only acceptors decide who
// leads, so a proposer is quorum-connected if it can exchange messages with a quorum of acceptors, whether or not it
// reaches other proposers. A proposer has no log, so a server with a stale log is an acceptor with a stale log. The
// list also has topologies that servers cannot form, such as two proposers that reach different acceptors but not their
// own.
package topology

import (
	"slices"
	"strconv"

	"paxos/paxos"
)

// Leader is the proposer that leads before the first link is cut.
const Leader = paxos.NodeID("proposer1")

// Link is one direction of a connection: it carries the messages that From sends to To.
type Link struct{ From, To paxos.NodeID }

// Topology is a network that breaks in steps.
type Topology struct {
	Name string
	// About says why the topology is difficult.
	About                string
	Proposers, Acceptors int
	// Steps lists the links that are cut in each step. No link is repaired. Commands are chosen before each step.
	Steps [][]Link
}

// Cut returns the links that are cut after the last step.
func (t Topology) Cut() []Link { return slices.Concat(t.Steps...) }

// QuorumConnected returns the proposers that can exchange messages with a quorum of acceptors after the last step.
func (t Topology) QuorumConnected() []paxos.NodeID {
	cut := map[Link]bool{}
	for _, l := range t.Cut() {
		cut[l] = true
	}
	var list []paxos.NodeID
	for k := 1; k <= t.Proposers; k++ {
		n := 0
		for a := 1; a <= t.Acceptors; a++ {
			if !cut[Link{proposer(k), acceptor(a)}] && !cut[Link{acceptor(a), proposer(k)}] {
				n++
			}
		}
		if n >= t.Acceptors/2+1 {
			list = append(list, proposer(k))
		}
	}
	return list
}

// LeaderStays reports whether the leader keeps its quorum. If so, no other proposer may ever lead.
func (t Topology) LeaderStays() bool { return slices.Contains(t.QuorumConnected(), Leader) }

// LedBy returns the same topology for a cluster with another leader, by swapping that leader's server with server 1.
func (t Topology) LedBy(leader paxos.NodeID) Topology {
	k := 1
	for i := 1; i <= t.Proposers; i++ {
		if proposer(i) == leader {
			k = i
		}
	}
	swapped := map[paxos.NodeID]paxos.NodeID{proposer(1): proposer(k), proposer(k): proposer(1)}
	if k <= t.Acceptors {
		swapped[acceptor(1)], swapped[acceptor(k)] = acceptor(k), acceptor(1)
	}
	rename := func(id paxos.NodeID) paxos.NodeID {
		if to, ok := swapped[id]; ok {
			return to
		}
		return id
	}
	steps := make([][]Link, len(t.Steps))
	for i, step := range t.Steps {
		for _, l := range step {
			steps[i] = append(steps[i], Link{rename(l.From), rename(l.To)})
		}
	}
	t.Steps = steps
	return t
}

func proposer(k int) paxos.NodeID { return paxos.NodeID("proposer" + strconv.Itoa(k)) }
func acceptor(k int) paxos.NodeID { return paxos.NodeID("acceptor" + strconv.Itoa(k)) }

// linksFrom returns the links from a node to others.
func linksFrom(from paxos.NodeID, to ...paxos.NodeID) []Link {
	var links []Link
	for _, id := range to {
		links = append(links, Link{from, id})
	}
	return links
}

// linksTo returns the links to a node from others.
func linksTo(to paxos.NodeID, from ...paxos.NodeID) []Link {
	var links []Link
	for _, id := range from {
		links = append(links, Link{id, to})
	}
	return links
}

// linksBetween returns the links in both directions between a node and others.
func linksBetween(node paxos.NodeID, others ...paxos.NodeID) []Link {
	return append(linksFrom(node, others...), linksTo(node, others...)...)
}

func acceptors(numbers ...int) []paxos.NodeID {
	var list []paxos.NodeID
	for _, k := range numbers {
		list = append(list, acceptor(k))
	}
	return list
}

// serverLinks returns all links between the nodes of server a and the nodes of server b.
func serverLinks(a, b int) []Link {
	serverB := []paxos.NodeID{proposer(b), acceptor(b)}
	proposerALinks := linksBetween(proposer(a), proposer(b), acceptor(b))
	return append(proposerALinks, linksBetween(acceptor(a), serverB...)...)
}

// linksExcept returns the links in both directions between proposer k and acceptors 1 to n, except for the
// kept acceptors. Once these links are cut, the proposer reaches only the kept acceptors.
func linksExcept(k, n int, kept ...int) []Link {
	var links []Link
	for a := 1; a <= n; a++ {
		if !slices.Contains(kept, a) {
			links = append(links, linksBetween(proposer(k), acceptor(a))...)
		}
	}
	return links
}
