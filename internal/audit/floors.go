package audit

import (
	"slices"

	"paxos/paxos"
)

// An acceptor's floor is the slot below which it has truncated its log. This file checks floors, and the messages that
// depend on them.
//
// An objection is a report that a rule was violated. Comments give the name of the rule in parentheses. A turn is one
// iteration of the loop of a node: it writes its records, and then sends its messages. The fields floorBefore and
// highestBefore of an acceptor are from before the current turn, and promises[0] is its oldest promise in that turn.

// checkWrittenFloor checks a written floor. It must increase, all slots below it must be chosen, and enough learners
// must have those slots in their second newest snapshot (below-floor).
func (j *Judge) checkWrittenFloor(p *process, a *acceptor, floor paxos.Slot) {
	j.counts.Floors++
	if floor <= a.floor {
		j.addObjection(BelowFloor, p, 0, "writes the floor %d after the floor %d", floor, a.floor)
	}
	a.floor = max(a.floor, floor)
	j.checkClaim(p, floorClaim, floor)
	if !j.options.Live || j.options.Snapshots == 0 {
		return
	}
	learners := j.seeds.Learners
	if c := a.identity.Configuration; c != nil {
		learners = c.Learners
	}
	holders, needed := 0, j.requiredCopies(j.options.Snapshots, a.identity.Configuration)
	for id, k := range j.snapshotReports {
		if slices.Contains(learners, id) && min(k.Last, k.Previous)+1 >= floor {
			holders++
		}
	}
	if holders < needed {
		j.addObjection(BelowFloor, p, 0,
			"truncates below slot %d, which only %d of %d learners reported in their second "+
				"newest snapshot", floor, holders, needed)
	}
}

// checkSentFloor checks that a floor in a message was on disk at some moment of the turn.
func (j *Judge) checkSentFloor(p *process, a *acceptor, floor paxos.Slot) {
	if floor < a.floorBefore {
		j.addObjection(BelowFloor, p, 0, "reports the floor %d after the floor %d", floor, a.floorBefore)
	}
	if floor > a.floor {
		j.addObjection(WrittenBeforeSaid, p, 0, "reports the floor %d, but %d is on its disk", floor, a.floor)
	}
	j.checkClaim(p, floorClaim, floor)
}

// checkAboveFloor checks that an acceptor reports no vote in a slot that it truncated in an earlier turn.
func (j *Judge) checkAboveFloor(p *process, a *acceptor, at paxos.Slot) {
	if at < a.floorBefore {
		j.addObjection(BelowFloor, p, at, "says that it accepted below its floor %d", a.floorBefore)
	}
}

// checkHighest checks an acceptor's answer to a read. The answer must not be below any slot in which the acceptor has
// voted (highest).
func (j *Judge) checkHighest(p *process, a *acceptor, m paxos.HighestIs) {
	if m.Bound < a.promises[0].Config {
		j.addObjection(Highest, p, m.Slot, "says that it is bound by configuration %d, but it promised %v",
			m.Bound, a.promises[0])
	}
	if m.Slot < a.highestBefore {
		j.addObjection(Highest, p, m.Slot, "says that its highest slot is %d, but it voted in slot %d",
			m.Slot, a.highestBefore)
	}
}

// checkSnapshotReport records the highest snapshot slots that a learner has reported. The slots in a snapshot must be
// chosen.
func (j *Judge) checkSnapshotReport(p *process, m paxos.Kept) {
	k := j.snapshotReports[p.node.id]
	j.snapshotReports[p.node.id] = paxos.Kept{Last: max(k.Last, m.Last), Previous: max(k.Previous, m.Previous)}
	if m.Last > 0 {
		j.checkClaim(p, learnerClaim, m.Last+1)
	}
}
