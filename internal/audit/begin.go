package audit

import "paxos/paxos"

// An objection is a report that a rule was violated. Comments give the name of the rule in parentheses.

// restoredStart is where the log of a restored cluster begins. All earlier slots were chosen in another cluster, which
// this judge does not know.
type restoredStart struct {
	floor paxos.Slot // 0 if the log begins at slot 1, as far as is known
	time  paxos.LogTime
	// holders has the learners that received a state before the cluster was formed, keyed by the first slot after that
	// state.
	holders map[paxos.Slot]map[paxos.NodeID]bool
}

// isLogStart reports whether a record sets the beginning of a restored log. No other floor can be the first record of a
// journal, because a truncation needs accepted slots.
func isLogStart(r paxos.Record) bool {
	f, ok := r.(paxos.FloorRecord)
	return ok && f.Position == 1 && f.Promise.IsZero()
}

// checkLogStart checks the beginning of an acceptor's log. It must be the same on all acceptors, and enough learners
// must already hold the state before it (below-floor).
func (j *Judge) checkLogStart(p *process, a *acceptor, r paxos.FloorRecord) {
	j.counts.Floors++
	if a.floor > 1 || a.highest > 0 {
		j.addObjection(BelowFloor, p, 0, "begins its log at slot %d, but already had a log", r.Floor)
	}
	a.floor = max(a.floor, r.Floor)
	if b := &j.logStart; b.floor != 0 {
		if b.floor != r.Floor || b.time != r.Time {
			j.addObjection(BelowFloor, p, 0,
				"begins its log at slot %d and log time %d, but another began at slot %d and log time %d",
				r.Floor, r.Time, b.floor, b.time)
		}
		return
	}
	if j.chosenBelow > 1 {
		j.addObjection(BelowFloor, p, 0, "begins its log at slot %d, but slot 1 is chosen", r.Floor)
	}
	if holders, needed := len(j.logStart.holders[r.Floor]),
		j.requiredCopies(j.options.Snapshots, nil); j.options.Live && holders < needed {
		j.addObjection(BelowFloor, p, 0,
			"begins its log at slot %d, but only %d of %d learners have the state before it",
			r.Floor, holders, needed)
	}
	j.logStart.floor, j.logStart.time = r.Floor, r.Time
	j.firstTracked, j.chosenBelow = max(j.firstTracked, r.Floor), max(j.chosenBelow, r.Floor)
	j.advanceWatermark()
}

// recordInitialState records a state that a learner receives before the cluster is formed. It returns false if the
// cluster exists, in which case the state must come from its log.
func (j *Judge) recordInitialState(p *process, applied paxos.Slot) bool {
	if !j.options.Live || j.firstMember != nil || applied <= j.chosenBelow {
		return false
	}
	b := &j.logStart
	if b.holders == nil {
		b.holders = map[paxos.Slot]map[paxos.NodeID]bool{}
	}
	if b.holders[applied] == nil {
		b.holders[applied] = map[paxos.NodeID]bool{}
	}
	b.holders[applied][p.node.id] = true
	return true
}
