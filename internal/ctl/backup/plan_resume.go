package backup

import (
	"cmp"
	"slices"

	"paxos/internal/cluster/diagnose"
	"paxos/paxos"
)

// This file lets paxosctl recover resume an interrupted run. A recovery first sends its state to all learners. Then the
// acceptors join the new cluster, in the order of their store ids, which identify their disks. So the nodes that still
// have their old disks show how far an interrupted recovery got.

// NewDisks assigns a random store id to each acceptor of the new cluster. Acceptors that still have their old disks get
// the lowest ids, so they join first.
func (p *recoveryPlan) NewDisks(randomID func() paxos.StoreID) (disks []paxos.StoreOf) {
	var stores []paxos.StoreID
	for range p.Acceptors {
		stores = append(stores, randomID())
	}
	slices.Sort(stores)
	isLeftOut := func(id paxos.NodeID) bool { return !slices.Contains(p.Acceptors, id) }
	for i, id := range paxos.Union(slices.DeleteFunc(slices.Clone(p.Remaining), isLeftOut), p.Acceptors) {
		disks = append(disks, paxos.StoreOf{Acceptor: id, Store: stores[i]})
	}
	return disks
}

// joinOrder returns the disks of a recovered cluster in the order in which they must join.
func joinOrder(c *paxos.Configuration) []paxos.StoreOf {
	byStore := func(a, b paxos.StoreOf) int { return cmp.Compare(a.Store, b.Store) }
	return slices.SortedFunc(slices.Values(c.Disks), byStore)
}

// isInterrupted reports whether an earlier recovery with the same members stopped after it had sent a learner the
// state, and can be completed. Starting over with another cluster would need a third copy of the data on that learner.
// A recovery can be completed only if its cluster has not begun to work: no node has left it, caught up in it or
// promised a ballot in it, and it has never had a leader.
func (p *recoveryPlan) isInterrupted() bool {
	c := p.Configuration
	if !c.BeginsRecoveredAt(p.Applied) || !slices.Equal(diagnose.Sorted(c.Acceptors()), diagnose.Sorted(p.Acceptors)) ||
		!slices.Equal(diagnose.Sorted(c.Learners), diagnose.Sorted(p.Learners)) {
		return false
	}
	for id, s := range p.Nodes {
		if p.hasRecoveredDisk(id) && (s.State.Left || s.State.CaughtUp || s.State.Promise != paxos.Ballot{} ||
			s.Role == paxos.AcceptorRole && !s.State.HasStanding(paxos.Member, paxos.Waiting)) {
			return false
		}
	}
	return p.hadNoLeader()
}

// hadNoLeader reports whether the nodes prove that no quorum of the recovered cluster has ever promised a ballot.
// Without that proof, acceptors must not join again under the same store ids, because they would have forgotten their
// votes. There are two proofs. Either a learner or the first acceptor to join still has its old disk, so no acceptor
// has joined. Or fewer acceptors than a leader needs (c.Lead) may have promised. A blank disk proves nothing.
func (p *recoveryPlan) hadNoLeader() bool {
	c := p.Configuration
	hasOldDisk := func(id paxos.NodeID) bool {
		s := p.Nodes[id] // the cluster id is not enough: a blank disk may have adopted it from an old node
		return c.Replaces(s.ClusterID()) && (s.State.Applied > 1 || s.State.Highest > 0)
	}
	mayHavePromised := func(d paxos.StoreOf) bool { return !hasOldDisk(d.Acceptor) && !p.hasRecoveredDisk(d.Acceptor) }
	return slices.ContainsFunc(c.Learners, hasOldDisk) || hasOldDisk(joinOrder(c)[0].Acceptor) ||
		c.Count(mayHavePromised) < c.Lead()
}

// hasRecoveredDisk reports whether a node has the disk that the recovery gave it in p.Cluster. A learner must still be
// at the cluster's first slot, and an acceptor must have the store id that the configuration lists.
func (p *recoveryPlan) hasRecoveredDisk(id paxos.NodeID) bool {
	s, c := p.Nodes[id], p.Configuration
	return s.ClusterID() == p.Cluster && (s.Role == paxos.LearnerRole && s.State.Applied == c.Since ||
		s.Role == paxos.AcceptorRole && c.Lists(paxos.StoreOf{Acceptor: id, Store: s.State.Store}))
}

// HasJoined reports whether the plan resumes an interrupted recovery that has already finished with this node.
func (p *recoveryPlan) HasJoined(id paxos.NodeID) bool { return p.Resumes && p.hasRecoveredDisk(id) }
