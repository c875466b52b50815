package learner

import "paxos/paxos"

// Learners have the state, and so they know the configuration first. They tell it to all other nodes, say when they
// have saved it, and see which disks there are (docs/membership.md, Learners).

type members struct {
	left     bool // for a recovery
	untold   bool // the configuration is to be told at the end of this turn
	disks    map[paxos.StoreOf]*surveyed
	question paxos.Number // of the last survey
}

// own are the members by this learner's state.
func (l *Learner) own() paxos.Members {
	if l.cfg.Members == nil {
		return paxos.Members{}
	}
	return l.cfg.Members()
}

// listed reports whether this learner takes part in a cluster.
func (l *Learner) listed() bool { return !l.members.left && l.isLearner(l.cfg.Node) }

func (l *Learner) isLearner(id paxos.NodeID) bool {
	return l.adopt.Done() && l.adopt.Configuration.ListsLearner(id)
}

// otherLearners serve this one, and are served by it. Those that are leaving may be the only ones that have the state.
func (l *Learner) otherLearners() []paxos.NodeID {
	return others(l.adopt.Configuration.ListedLearners(), l.cfg.Node)
}

func (l *Learner) configured(cluster paxos.ClusterID, c *paxos.Configuration) {
	switch {
	case c.Replaces(l.adopt.Cluster) || c.Replaces(l.cfg.Cluster):
		l.leave()
	case l.adopt.Take(cluster, c):
		l.reconfigured()
	}
}

// takeOwnConfiguration makes known what the state says.
func (l *Learner) takeOwnConfiguration() {
	if c := l.own().Configuration; c != nil && l.adopt.Take(l.adopt.Cluster, c) {
		l.reconfigured()
	}
}

func (l *Learner) reconfigured() {
	c := l.adopt.Configuration
	l.members.untold, l.reads.calm = true, nil
	if c.At > 0 {
		l.horizon = max(l.horizon, c.At)
		l.event(paxos.Event{Kind: paxos.EventConfigured, Slot: c.At, Count: int(c.Number)})
	}
}

// leave ends all part in the cluster. The state stays as it is, for the recovery, and is saved.
func (l *Learner) leave() {
	if !l.members.left && l.next-1 > l.snapshots.kept.Slot {
		l.saveSnapshot()
	}
	l.members.left = true
}

func (l *Learner) tickMembers() {
	switch {
	case l.members.left:
	case l.tick%max(1, l.cfg.ReportTicks) == 0:
		l.members.untold = true
		l.heal()
	}
	if !l.members.left && !l.adopt.Done() && l.tick%l.cfg.PullTicks == 1%l.cfg.PullTicks {
		l.tellConfiguration() // first: a blank acceptor takes a survey for the word of a learner without a cluster
		for _, id := range l.adopt.Candidates(l.cfg.Seeds, l.peers.Acceptors) {
			l.send(id, paxos.Survey{})
		}
	}
}

// tellConfiguration tells every node that is listed or that discovery shows. Until the learner has adopted a cluster it
// tells what its disk says: that keeps blank acceptors from making a second cluster, and begins a recovered one.
func (l *Learner) tellConfiguration() {
	l.members.untold = false
	header, c := l.Header(), l.adopt.Configuration
	if c == nil {
		header.Cluster, c = l.cfg.Cluster, l.own().Configuration
	}
	if c == nil || c.At == 0 || header.Cluster.IsZero() || l.members.left {
		return
	}
	header.At = c.At
	d := &l.peers
	acceptors := paxos.Union(c.ListedAcceptors(), d.Acceptors)
	if !l.adopt.Done() {
		acceptors = paxos.Union(acceptors, l.cfg.Seeds.Acceptors)
	}
	for _, id := range paxos.Union(acceptors, d.Proposers, c.ListedLearners(), d.Learners, d.Clients) {
		if id != l.cfg.Node {
			l.out.Send = append(l.out.Send, header.Envelope(id, paxos.Configured{Configuration: c}))
		}
	}
	if l.listed() {
		l.Survey()
	}
}

// firstConfiguration gives the command that brings the configuration which init made into the log, if that is due.
func (l *Learner) firstConfiguration() [][]byte {
	if l.adopt.At() > 0 || l.cfg.WantsMembers == nil || !l.cfg.WantsMembers() {
		return nil
	}
	return [][]byte{l.cfg.Encode(paxos.Configure{Set: l.adopt.Configuration.Set})}
}

// hold says in the log that this learner has saved the state with the configuration. A sole learner waits while it
// saves its second snapshot, or it would make a third one due.
func (l *Learner) hold() {
	m, s := l.own(), &l.snapshots
	if !m.Awaits(l.cfg.Node) || s.kept.Slot < m.Configuration.At {
		return
	}
	if len(m.Configuration.Learners) == 1 && s.kept.Previous < m.Configuration.At && s.saving != 0 {
		return
	}
	l.bring(l.chore(l.cfg.Encode(paxos.Hold{Base: m.Configuration.At, Learner: l.cfg.Node, Previous: s.kept.Previous})))
}

// Change proposes a configuration. It is in the log when the state's At is another than change.Base. The caller repeats
// it until then.
func (l *Learner) Change(change paxos.Configure) {
	if l.listed() {
		l.propose([][]byte{l.cfg.Encode(change)})
	}
}
