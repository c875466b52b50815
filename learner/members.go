package learner

import (
	"slices"

	"paxos/paxos"
)

// The configuration is part of the replicated state, so learners know it first. They announce it to all other nodes,
// record in the log that their snapshots include it, and survey the acceptors' disks (docs/design/membership.md,
// Learners). A node is "listed" if it is in the current configuration or, during a change of members, in the previous
// one. A configuration's At is the slot of its last change, or 0 if it is not in the log yet.

// members holds a learner's own state about its membership. The configuration itself is in Learner.known.
type members struct {
	left         bool // the learner has left its cluster for good, so that a recovery can take its state
	mustAnnounce bool // Flush must announce the configuration
}

// hasJoined reports whether the learner has found out its cluster, and so knows a configuration.
func (l *Learner) hasJoined() bool { return l.known.Done() }

// isMember reports whether this learner is listed in its cluster's configuration, and has not left the cluster.
func (l *Learner) isMember() bool { return !l.members.left && l.isLearner(l.cfg.Node) }

func (l *Learner) isLearner(id paxos.NodeID) bool {
	return l.hasJoined() && l.known.Configuration.ListsLearner(id)
}

// otherLearners returns the other listed learners, sorted. It includes learners that are being removed, because one
// of them may have the only copy of the state.
func (l *Learner) otherLearners() []paxos.NodeID {
	ids := slices.Sorted(slices.Values(l.known.Configuration.ListedLearners()))
	return slices.DeleteFunc(ids, func(id paxos.NodeID) bool { return id == l.cfg.Node })
}

// handleConfigured handles a configuration that another node has announced. If it is that of a cluster which has
// replaced this learner's cluster in a recovery, the learner leaves. Otherwise it adopts the configuration if that is
// newer.
func (l *Learner) handleConfigured(cluster paxos.ClusterID, c *paxos.Configuration) {
	switch {
	case c.Replaces(l.known.Cluster) || c.Replaces(l.cfg.Cluster):
		l.leave()
	case l.known.Take(cluster, c):
		l.noteNewConfiguration()
	}
}

// adoptApplied adopts the configuration in the applied state, if it is newer than the known one.
func (l *Learner) adoptApplied() {
	if c := l.cfg.appliedMembers().Configuration; c != nil && l.known.Take(l.known.Cluster, c) {
		l.noteNewConfiguration()
	}
}

// noteNewConfiguration arranges for a newly adopted configuration to be announced. All slots up to its At are chosen,
// so the learner also knows that it must apply them.
func (l *Learner) noteNewConfiguration() {
	c := l.known.Configuration
	l.members.mustAnnounce, l.reads.lastQuorum = true, nil
	if c.At > 0 {
		l.highestSeen = max(l.highestSeen, c.At)
		l.emit(paxos.Event{Kind: paxos.EventConfigured, Slot: c.At, Count: int(c.Number)})
	}
}

// leave takes the learner out of its cluster, and saves its final state for the recovery.
func (l *Learner) leave() {
	l.saver.CancelStagger()
	if !l.members.left && l.saver.IsBehind(l.next) {
		l.saveSnapshot()
	}
	l.members.left = true
}

// tickMembers periodically announces the configuration, and replaces lost disks.
func (l *Learner) tickMembers() {
	if l.members.left {
		return
	}
	if l.isReportDue() {
		l.members.mustAnnounce = true
		l.heal()
	}
	// Until the learner has joined a cluster, it asks the acceptors for theirs: at the first tick, then every
	// PullTicks.
	if !l.hasJoined() && l.tick%l.cfg.PullTicks == 1%l.cfg.PullTicks {
		l.announce() // must come first: a blank acceptor that gets only the survey assumes that we have no cluster
		l.sendAll(l.known.Candidates(l.cfg.Seeds, l.peers.Acceptors), paxos.Survey{})
	}
}

// announce sends the configuration to every listed or discovered node. A learner that has not joined a cluster since
// it started sends the configuration from its saved state. This tells acceptors with blank disks that a cluster
// exists, so they do not create a second cluster. After a recovery, the same announcement starts the new cluster.
func (l *Learner) announce() {
	l.members.mustAnnounce = false
	header, c := l.Header(), l.known.Configuration
	if c == nil {
		header.Cluster, c = l.cfg.Cluster, l.cfg.appliedMembers().Configuration
	}
	if c == nil || c.At == 0 || header.Cluster.IsZero() || l.members.left {
		return
	}
	header.At = c.At
	d := &l.peers
	acceptors := paxos.Union(c.ListedAcceptors(), d.Acceptors)
	if !l.hasJoined() {
		acceptors = paxos.Union(acceptors, l.cfg.Seeds.Acceptors)
	}
	for _, id := range paxos.Union(acceptors, d.Proposers, c.ListedLearners(), d.Learners, d.Clients) {
		if id != l.cfg.Node {
			l.out.Send = append(l.out.Send, header.Envelope(id, paxos.Configured{Configuration: c}))
		}
	}
	if l.isMember() {
		l.Survey()
	}
}

// firstConfiguration returns the command that writes the initial configuration to the log, or nil if that is not due.
func (l *Learner) firstConfiguration() [][]byte {
	if l.known.At() > 0 || l.cfg.WantsMembers == nil || !l.cfg.WantsMembers() {
		return nil
	}
	return [][]byte{l.cfg.Encode(paxos.Configure{Set: l.known.Configuration.Set})}
}

// proposeHold proposes a Hold: a command that says that this learner has a snapshot with the current configuration.
// If the cluster has only one learner, a change of members needs two such snapshots. Applying the first Hold then makes
// the learner save the second snapshot. During that save proposeHold does nothing, because another Hold would trigger
// a third snapshot.
func (l *Learner) proposeHold() {
	m, kept := l.cfg.appliedMembers(), l.saver.Kept()
	// A Hold is useful only if the change waits for this learner, and its snapshot includes the change.
	if !m.Awaits(l.cfg.Node) || kept.Slot < m.Configuration.At {
		return
	}
	if l.cfg.FreezePartial != nil && waitsForNewLearner(m, l.cfg.Node, l.peers.Learners) {
		return
	}
	if len(m.Configuration.Learners) == 1 && kept.Previous < m.Configuration.At && l.saver.IsSaving() {
		return
	}
	hold := paxos.Hold{Base: m.Configuration.At, Learner: l.cfg.Node, Previous: kept.Previous}
	l.propose(newChore(l.cfg.Encode(hold), l.next))
}

// waitsForNewLearner reports whether the learner self must withhold its Hold, because a new learner runs and has not
// sent its own Hold yet. A learner is new if the change adds it, or its machine has a new disk. It may be fetching a
// state from before the change, and a complete change would make the slots after that state unavailable (see
// snapshots.Offer.Expire). This matters only with Config.FreezePartial, because only then do learners fetch offers.
func waitsForNewLearner(m paxos.Members, self paxos.NodeID, running []paxos.NodeID) bool {
	c := m.Configuration
	isNew := func(id paxos.NodeID) bool {
		acceptor := id.Neighbour(paxos.AcceptorRole)
		return !slices.Contains(c.Before.Learners, id) ||
			paxos.StoreIn(c.Disks, acceptor) != paxos.StoreIn(c.Before.Disks, acceptor)
	}
	return !isNew(self) && slices.ContainsFunc(running, func(id paxos.NodeID) bool { return m.Awaits(id) && isNew(id) })
}

// Change proposes a configuration. The proposal may be lost, so repeat the call until the applied configuration
// changes. It has changed once its At (the slot of its last change) differs from change.Base.
func (l *Learner) Change(change paxos.Configure) {
	if l.isMember() {
		l.proposeChores(l.cfg.Encode(change))
	}
}
