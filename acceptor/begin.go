package acceptor

import (
	"fmt"

	"paxos/paxos"
)

// A cluster may begin from a state that learners hold already (docs/protocol.md,
// Initialisation). Begin takes the place of Init and Form then, and each acceptor
// has a floor above that state before it says that it has formed.
//
// The identity and the floor are two writes, and a crash may come between them. So
// the identity says that a floor belongs to it: while forming, it lists its own
// disk. An acceptor that finds such an identity and no floor has not formed yet,
// and waits for the floor to be told again.

// maxBegin bounds the slot and the log time that a log may begin with: far above any
// that was reached, and so far below the highest number that the log can go on.
const maxBegin = 1 << 62

// begin takes a Begin: from the first acceptor, which has formed, or from a person.
func (a *Acceptor) begin(from paxos.NodeID, m paxos.Begin) {
	why := a.whyNoBegin(m)
	switch {
	case from == a.first() && a.cfg.Node != a.first():
		if why == "" && !a.Silenced() {
			a.formFrom(m)
		}
		a.sendStand(from)
	case why != "":
		a.send(from, paxos.Initialised{Progress: paxos.InitRefused, Cluster: a.identity.Cluster, Why: why})
	default:
		a.initialise(from, m)
	}
}

// whyNoBegin says what is wrong with the beginning itself, "" if nothing is.
func (a *Acceptor) whyNoBegin(m paxos.Begin) string {
	switch {
	case m.NewCluster.IsZero():
		return "a cluster that begins from a state needs an id"
	case m.NewConfig.Stamp() != a.cfg.Seeds.Stamp():
		return fmt.Sprintf("the cluster would have the acceptors %v, the configuration says %v",
			m.NewConfig.Acceptors, a.cfg.Seeds.Acceptors)
	case m.First < 2 || m.First > maxBegin || m.Time > maxBegin:
		return fmt.Sprintf("no log begins at slot %d and log time %d", m.First, m.Time)
	case a.identity.Standing == paxos.Forming && m.NewCluster != a.identity.Cluster:
		return fmt.Sprintf("cluster %s is being formed already", a.identity.Cluster)
	}
	return ""
}

// formFrom makes a blank acceptor a forming one with its floor, or ends that where a
// crash came between the two.
func (a *Acceptor) formFrom(m paxos.Begin) {
	if a.identity.Standing == paxos.Blank {
		a.become(paxos.Identity{Standing: paxos.Forming, Cluster: m.NewCluster, Node: a.cfg.Node,
			Store:  a.cfg.FreshStore,
			Config: a.cfg.Seeds, Stores: []paxos.StoreOf{{Acceptor: a.cfg.Node, Store: a.cfg.FreshStore}}})
	}
	if a.lacksFloor() {
		a.truncate(m.First, m.Time)
		a.chosen = a.floor
		a.persist(paxos.FloorRecord{Floor: a.floor, Time: a.time, Promise: a.promise, Position: a.position + 1})
		a.event(paxos.Event{Kind: paxos.EventTruncated, Slot: a.floor})
	}
}

// lacksFloor reports whether the log is to begin from a state, and this disk does
// not know yet where.
func (a *Acceptor) lacksFloor() bool {
	return a.identity.Standing == paxos.Forming && len(a.identity.Stores) > 0 && a.floor == 1
}

// takePart is how the first acceptor asks another one to form, as it has itself.
func (a *Acceptor) takePart() paxos.Message {
	if len(a.identity.Stores) > 0 {
		return paxos.Begin{NewCluster: a.identity.Cluster, NewConfig: a.identity.Config, First: a.floor, Time: a.time}
	}
	return paxos.Form{NewCluster: a.identity.Cluster, NewConfig: a.identity.Config}
}
