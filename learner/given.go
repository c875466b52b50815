package learner

import (
	"cmp"
	"fmt"

	"paxos/paxos"
)

// given is a state from outside, with which a new cluster is to begin, on its way to
// the disk. Nothing is of that state before it is durable: if the disk has no room
// for it, the learner is as blank as before.
type given struct {
	asker paxos.NodeID
	state paxos.State
}

// installGiven takes a state while this learner has none. If it has adopted a cluster,
// the state must be of that one: the cluster was made, and then this disk was emptied.
// Who asks again for the one that is here is told so; the digest says whether it is that
// one.
func (l *Learner) installGiven(from paxos.NodeID, m paxos.InstallState) {
	s := &l.snapshots
	last := m.State.Applied() - 1
	why := ""
	switch {
	case l.adopt.Done() && l.adopt.Cluster != m.Cluster:
		why = fmt.Sprintf("%s belongs to cluster %s", l.cfg.Node, l.adopt.Cluster)
	case l.cfg.Store == 0:
		why = "this learner keeps no snapshots"
	case s.kept.Slot == last && last > 0:
		l.send(from, paxos.StateInstalled{Slot: s.kept.Slot, Digest: s.kept.Digest})
		return
	case s.given != nil:
		why = "another state is being written here"
	case l.next > 1 || s.kept.Slot > 0:
		why = fmt.Sprintf("this learner has a state already, of slot %d", l.next-1)
	case l.adopt.Done() && m.NamesMembers:
		why = "the cluster is there, and only its log may change its members"
	case last == 0 || m.Cluster.IsZero():
		why = "a cluster begins from a state of a slot, and has an id"
	}
	if why != "" {
		l.send(from, paxos.StateInstalled{Why: why})
		return
	}
	s.given = &given{from, m.State}
	l.send(paxos.Keeper, paxos.SaveSnapshot{Cluster: m.Cluster, Config: cmp.Or(m.Config, l.stamp), State: m.State})
}

// givenSaved goes on from the given state, if it is what was saved.
func (l *Learner) givenSaved(m paxos.SnapshotSaved) {
	g := l.snapshots.given
	if g == nil {
		return
	}
	l.snapshots.given = nil
	if m.NoRoom {
		l.send(g.asker, paxos.StateInstalled{Why: "this learner's disk has no room for the state"})
		return
	}
	l.install(paxos.Keeper, g.state)
	l.send(g.asker, paxos.StateInstalled{Slot: m.Slot, Digest: m.Digest})
}
