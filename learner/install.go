package learner

import (
	"cmp"
	"fmt"

	"paxos/paxos"
)

// pendingInstall is the initial state of a restored cluster, while it is being saved. The learner does not use
// the state until it is durable. So if the disk is full, the learner stays without a state.
type pendingInstall struct {
	requester paxos.NodeID
	state     paxos.State
}

// handleInstallState saves an initial state if the learner has none. It passes the state to the keeper, the part of the
// node that writes snapshots. A learner that has lost its state but knows its cluster accepts only a state of that
// cluster. A repeated request is answered with the saved snapshot's digest, so that the caller can check it.
func (l *Learner) handleInstallState(from paxos.NodeID, m paxos.InstallState) {
	kept, last := l.saver.Kept(), m.State.Applied()-1 // the snapshots on disk, and the new state's last slot
	why := ""
	switch {
	case l.hasJoined() && l.known.Cluster != m.Cluster:
		why = fmt.Sprintf("%s belongs to cluster %s", l.cfg.Node, l.known.Cluster)
	case !l.keepsSnapshots():
		why = "this learner keeps no snapshots"
	case kept.Slot == last && last > 0:
		l.send(from, paxos.StateInstalled{Slot: kept.Slot, Digest: kept.Digest})
		return
	case l.install != nil:
		why = "this learner is saving another state"
	case l.next > 1 || kept.Slot > 0:
		why = fmt.Sprintf("this learner already has a state, up to slot %d", l.next-1)
	case l.hasJoined() && m.NamesMembers:
		why = "the cluster already exists, and only its log may change its members"
	case last == 0 || m.Cluster.IsZero():
		why = "the state needs a cluster id and at least one slot"
	}
	if why != "" {
		l.send(from, paxos.StateInstalled{Why: why})
		return
	}
	l.install = &pendingInstall{from, m.State}
	l.send(paxos.Keeper, paxos.SaveSnapshot{Cluster: m.Cluster, Config: cmp.Or(m.Config, l.stamp), State: m.State})
}

// finishInstall handles the keeper's reply, and adopts the state if it was saved.
func (l *Learner) finishInstall(m paxos.SnapshotSaved) {
	p := l.install
	if p == nil {
		return
	}
	l.install = nil
	if m.NoRoom {
		l.send(p.requester, paxos.StateInstalled{Why: "this learner's disk has no room for the state"})
		return
	}
	l.restore(paxos.Keeper, p.state)
	l.send(p.requester, paxos.StateInstalled{Slot: m.Slot, Digest: m.Digest})
}
