package plans

import (
	"cmp"
	"slices"

	"paxos/internal/cluster/diagnose"
	"paxos/paxos"
)

// A recovery first gives its state to all learners, and then lets the acceptors join, in the order of their store ids.
// So the nodes that still have their old disks show how far an interrupted one has come.

// NewDisks gives each of the new acceptors one of some random store ids. Those with old disks get the lowest.
func (p *Recovery) NewDisks(draw func() paxos.StoreID) (disks []paxos.StoreOf) {
	var stores []paxos.StoreID
	for range p.Acceptors {
		stores = append(stores, draw())
	}
	slices.Sort(stores)
	isLeftOut := func(id paxos.NodeID) bool { return !slices.Contains(p.Acceptors, id) }
	for i, id := range paxos.Union(slices.DeleteFunc(slices.Clone(p.Remaining), isLeftOut), p.Acceptors) {
		disks = append(disks, paxos.StoreOf{Acceptor: id, Store: stores[i]})
	}
	return disks
}

// JoinOrder returns the disks of a recovered cluster in the order in which they must join.
func JoinOrder(c *paxos.Configuration) []paxos.StoreOf {
	byStore := func(a, b paxos.StoreOf) int { return cmp.Compare(a.Store, b.Store) }
	return slices.SortedFunc(slices.Values(c.Disks), byStore)
}

// isInterrupted reports whether an earlier recovery onto the same members has stopped after a learner got its state,
// and can be completed. A further cluster would need a third copy of the data at that learner.
func (p *Recovery) isInterrupted() bool {
	c, source := p.Configuration, p.Nodes[p.Source].Health
	if !c.BeginsRecoveredAt(p.Applied) || !slices.Equal(diagnose.Sorted(c.Acceptors()), diagnose.Sorted(p.Acceptors)) ||
		!slices.Equal(diagnose.Sorted(c.Learners), diagnose.Sorted(p.Learners)) {
		return false
	}
	if source.Disk == nil || source.Disk.SavesWithin == 0 {
		return false // a learner of the last release gives its state away only after it has left
	}
	for id, s := range p.Nodes {
		if p.hasFirstDisk(id) && (s.State.Left || s.State.CaughtUp || s.State.Promise != paxos.Ballot{} ||
			s.Role == paxos.AcceptorRole && !s.State.HasStanding(paxos.Member, paxos.Waiting)) {
			return false
		}
	}
	return p.hadNoLeader()
}

// hadNoLeader reports whether the nodes prove that no quorum of the recovered cluster has ever promised. Otherwise its
// disks must not join again, because they would lack their votes. A blank disk proves nothing.
func (p *Recovery) hadNoLeader() bool {
	c := p.Configuration
	hasOldDisk := func(id paxos.NodeID) bool {
		s := p.Nodes[id] // a blank disk may have adopted the old cluster from one of its nodes
		return c.Replaces(s.ClusterID()) && (s.State.Applied > 1 || s.State.Highest > 0)
	}
	mayHavePromised := func(d paxos.StoreOf) bool { return !hasOldDisk(d.Acceptor) && !p.hasFirstDisk(d.Acceptor) }
	return slices.ContainsFunc(c.Learners, hasOldDisk) || hasOldDisk(JoinOrder(c)[0].Acceptor) ||
		c.Count(mayHavePromised) < c.Lead()
}

// hasFirstDisk reports whether a node has the disk with which it begins in p.Cluster.
func (p *Recovery) hasFirstDisk(id paxos.NodeID) bool {
	s, c := p.Nodes[id], p.Configuration
	return s.ClusterID() == p.Cluster && (s.Role == paxos.LearnerRole && s.State.Applied == c.Since ||
		s.Role == paxos.AcceptorRole && c.Lists(paxos.StoreOf{Acceptor: id, Store: s.State.Store}))
}

// HasJoined reports whether the interrupted recovery has done all that a node needs.
func (p *Recovery) HasJoined(id paxos.NodeID) bool { return p.Resumes && p.hasFirstDisk(id) }
