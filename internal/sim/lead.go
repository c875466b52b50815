package sim

import "paxos/paxos"

// lead records the acceptors' answers on which a proposer must base its actions. Sets of disks are bit sets: see
// World.bit.
type lead struct {
	// lost is a ballot that the proposer learned to be preempted in an earlier turn. losing is one for which it learns
	// that in this turn or the next.
	lost, losing paxos.Ballot
	// promised has the disks that promised each ballot to it. Two processes with one id may get each other's answers.
	promised map[paxos.Ballot]uint64
	// under is the ballot of its last proposal. reach is the first slot in which it was free to propose anything under
	// that ballot. accepted has the disks that accepted each slot.
	under    paxos.Ballot
	reach    paxos.Slot
	accepted map[paxos.Slot]uint64
	// sure is the first slot that it has not called chosen yet.
	sure paxos.Slot
	// stood is the ballot that it last prepared. answered is the tick at which each disk last answered a survey or a
	// heartbeat, and ticked the one at which this turn began.
	stood    paxos.Ballot
	answered map[paxos.StoreOf]int
	ticked   int
}

// hears notes what an acceptor says to the proposer.
func (p *process) hears(from paxos.NodeID, m paxos.Message) {
	w, l := p.world, &p.lead
	if l.answered == nil {
		l.answered, l.promised = map[paxos.StoreOf]int{}, map[paxos.Ballot]uint64{}
	}
	switch m := m.(type) {
	case paxos.Surveyed:
		l.answered[paxos.StoreOf{Acceptor: from, Store: m.Store}] = p.ticked
	case paxos.Heard:
		l.answered[paxos.StoreOf{Acceptor: from, Store: m.Store}] = p.ticked
	case paxos.Nack:
		c := p.proposer.Known().Configuration
		if m.Reason == paxos.Preempted && m.Ballot.Less(m.Promise) && m.Ballot.Config == m.Promise.Config &&
			l.losing.Less(m.Ballot) && c != nil && c.ListsAcceptor(from) {
			l.losing = m.Ballot
		}
	case paxos.Promise:
		l.promised[m.Ballot] |= w.bit(paxos.StoreOf{Acceptor: from, Store: m.Store})
	case paxos.Accepted:
		if m.Ballot != l.under {
			return
		}
		for _, slot := range m.Slots {
			l.accepted[slot] |= w.bit(paxos.StoreOf{Acceptor: from, Store: m.Store})
		}
	}
}

// checkLead checks a leader's message. A quorum must have promised its exact ballot, and it must stop when it learns of
// a higher promise. It must stay within the window, and never stamp a new slot with a time below that of the applied
// log. It may call a slot chosen only after it has heard a quorum accept it under its exact ballot.
func (w *World) checkLead(p *process, m paxos.Message) {
	switch m := m.(type) {
	case paxos.Prepare:
		w.checkReady(p, m.Ballot)
	case paxos.Heartbeat:
		w.checkBallot(p, m.Ballot, m.Chosen)
	case paxos.Accept:
		w.checkBallot(p, m.Ballot, m.Chosen)
		w.checkProposals(p, m)
	case paxos.Proposed:
		for _, at := range m.Placed {
			w.checkCounted(p, at.Slot)
		}
	}
}

// landingTicks is how long a leader may wait between finding a configuration ready and standing in it.
const landingTicks = 2

// checkReady checks a candidate in a configuration that has not begun. Enough of the new disks, and enough of the old
// ones, must have answered lately. Phase 1 binds the old disks, so a phase 1 that cannot finish stops a working
// cluster.
func (w *World) checkReady(p *process, ballot paxos.Ballot) {
	l, c := &p.lead, p.proposer.Known().Configuration
	if l.stood == ballot {
		return
	}
	if l.stood = ballot; c.Number != ballot.Config || c.Since != 0 {
		return
	}
	w.callRival(p, ballot)
	lately := func(disk paxos.StoreOf) bool {
		at, answered := l.answered[disk]
		return answered && l.ticked-at < w.scenario.ElectionTicks+landingTicks
	}
	for _, of := range []*paxos.Configuration{c, c.Before} {
		if n := of.Count(lately); n < int(max(of.Read, of.Write)) {
			w.object("ready", p.host.id, 0, "it stands with ballot %v, and %d disks of configuration %d answer it",
				ballot, n, of.Number)
		}
	}
}

func (w *World) checkCounted(p *process, slot paxos.Slot) {
	if n, voters := w.count(p.lead.under, p.lead.accepted[slot]); n < int(voters.Write) {
		w.object("counted", p.host.id, slot, "it is told to be chosen, and %d acceptors said that they accepted it under %v", n, p.lead.under)
	}
}

func (w *World) checkBallot(p *process, ballot paxos.Ballot, chosen paxos.Slot) {
	l := &p.lead
	if ballot == l.lost {
		w.object("preempted", p.host.id, 0, "it leads on under ballot %v, and was told of a higher promise", ballot)
	}
	if l.under == ballot {
		for ; l.sure < chosen; l.sure++ {
			w.checkCounted(p, l.sure)
		}
		return
	}
	l.under, l.reach, l.accepted, l.sure = ballot, p.proposer.Status().Next, map[paxos.Slot]uint64{}, chosen
	if n, voters := w.count(ballot, l.promised[ballot]); n < int(voters.Read) {
		w.object("counted", p.host.id, 0, "it leads under ballot %v, and %d acceptors promised it", ballot, n)
	}
}

func (w *World) checkProposals(p *process, m paxos.Accept) {
	if w.leading.Less(m.Ballot) {
		w.leading = m.Ballot
	}
	for i := range m.Proposals {
		slot := m.Proposals[i].Slot
		if slot >= max(p.lead.reach, m.Chosen+paxos.Slot(w.scenario.Window)) {
			w.object("window", p.host.id, slot, "it is proposed, and all is chosen only below slot %d; the window is %d", m.Chosen, w.scenario.Window)
		}
		if slot <= w.highest {
			continue // proposed before
		}
		w.highest = slot
		if m.Ballot.Less(w.leading) {
			continue // from a deposed leader that does not know it yet
		}
		if at := m.Proposals[i].Value.Time; at < w.leases.latest {
			w.object("log-time", p.host.id, slot, "it is stamped with the time %d, and %d is applied", at, w.leases.latest)
		}
	}
}

// bit returns a disk's bit in sets of disks.
func (w *World) bit(disk paxos.StoreOf) uint64 {
	if w.bits[disk] == 0 {
		w.bits[disk] = 1 << (len(w.bits) % 64)
	}
	return w.bits[disk]
}

// count counts the disks of a set that vote under a ballot.
func (w *World) count(ballot paxos.Ballot, set uint64) (int, *paxos.Set) {
	voters := w.judge.Voters(ballot.Config)
	if voters == nil {
		return 0, &paxos.Set{Read: 1, Write: 1}
	}
	return voters.Count(func(disk paxos.StoreOf) bool { return set&w.bits[disk] != 0 }), voters
}
