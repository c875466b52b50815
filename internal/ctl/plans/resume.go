package plans

import (
	"slices"

	"paxos/internal/cluster/diagnose"
	"paxos/paxos"
)

// isInterrupted reports whether an earlier recovery onto the same members has stopped after a learner got its state.
// A further cluster would need a third copy of the data at that learner.
//
// A cluster that has ever had a leader must be replaced instead: its disks would join again without their votes. So a
// node must show that it had none. That is a learner that has run since it got the state, or an acceptor that still has
// its old disk, or has promised nothing with its new one.
func (p *Recovery) isInterrupted() bool {
	c, source := p.Configuration, p.Nodes[p.Source]
	if !c.BeginsRecoveredAt(p.Applied) || !slices.Equal(diagnose.Sorted(c.Acceptors()), diagnose.Sorted(p.Acceptors)) ||
		!slices.Equal(diagnose.Sorted(c.Learners), diagnose.Sorted(p.Learners)) {
		return false
	}
	hadNoLeader := source.Health.Starts == 1
	for id, s := range p.Nodes {
		switch {
		case !p.hasFirstDisk(id):
			hadNoLeader = hadNoLeader || slices.Contains(p.Acceptors, id) && c.Replaces(s.ClusterID())
		case s.State.Left || s.State.CaughtUp || s.State.Promise != (paxos.Ballot{}):
			return false
		case s.Role == paxos.AcceptorRole && !s.State.HasStanding(paxos.Member, paxos.Waiting):
			return false
		case s.Role == paxos.AcceptorRole:
			hadNoLeader = true
		}
	}
	return hadNoLeader
}

// hasFirstDisk reports whether a node has the disk with which it begins in p.Cluster.
func (p *Recovery) hasFirstDisk(id paxos.NodeID) bool {
	s, c := p.Nodes[id], p.Configuration
	return s.ClusterID() == p.Cluster && (s.Role == paxos.LearnerRole && s.State.Applied == c.Since ||
		s.Role == paxos.AcceptorRole && c.Lists(paxos.StoreOf{Acceptor: id, Store: s.State.Store}))
}

// HasJoined reports whether the interrupted recovery has done all that a node needs.
func (p *Recovery) HasJoined(id paxos.NodeID) bool { return p.Resumes && p.hasFirstDisk(id) }
