package acceptor

import "paxos/paxos"

// A restored cluster begins from a state that the learners already hold (docs/design/protocol.md, Initialisation).
// Such a cluster is formed with the message Begin, instead of Init and Form. Each acceptor writes a floor: the first
// slot of its log, which follows the last slot of the restored state. Only then does the acceptor reply with Formed.
//
// An acceptor writes its identity record before its floor, and may crash in between. So in a restored cluster the
// acceptor marks the record, by listing its own disk in Stores, which is otherwise empty while a disk is forming. An
// acceptor that finds a marked record but no floor waits for another Begin.

// handleBegin handles a Begin from an operator, or from the first acceptor. The first acceptor has the lowest id and
// coordinates the others: it sends them Begin once it has written its own floor.
func (a *Acceptor) handleBegin(from paxos.NodeID, m paxos.Begin) {
	why := a.formation.whyInvalid(m, &a.identity)
	switch {
	case from == a.formation.first() && !a.formation.isFirst():
		if why == "" && !a.Barred() {
			a.formFrom(m)
		}
		a.sendStanding(from)
	case why != "":
		a.send(from, paxos.Initialised{Progress: paxos.InitRefused, Cluster: a.identity.Cluster, Why: why})
	default:
		a.initialise(from, m)
	}
}

// formFrom writes a forming identity and then the floor. After a crash it writes only the missing part.
//
// Without the floor, a leader would fill the restored slots with no-ops. Without the log time, which is written with
// it, leases would not expire.
//
// The first acceptor stays blank until all the others have answered. It forgets a Begin that waits too long, because
// the learners may no longer hold the state, so paxosctl keeps repeating the request. The cluster's id consists of the
// time of the restore and a fingerprint of the backup, so a repeated restore recognises the cluster that it began.
func (a *Acceptor) formFrom(m paxos.Begin) {
	if a.identity.Standing == paxos.Blank {
		id := a.newIdentity(paxos.Forming, m.NewCluster)
		id.Stores = []paxos.StoreOf{id.Disk()}
		a.setIdentity(id)
	}
	if lacksFloor(&a.identity, &a.log) {
		a.raiseFloor(m.First, m.Time)
	}
}
