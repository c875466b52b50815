package audit

import "paxos/paxos"

// beginning is where the log of a restored cluster begins. All earlier slots were chosen in another cluster, which this
// judge does not know.
type beginning struct {
	floor paxos.Slot // 0 if the log begins at slot 1, as far as is known
	time  paxos.LogTime
	// given holds the learners that received a state before the cluster was formed, by the first slot after that state.
	given map[paxos.Slot]map[paxos.NodeID]bool
}

// begins reports whether a record sets the beginning of a restored log. No other floor can be the first record of a
// journal, because a truncation needs accepted slots.
func begins(r paxos.Record) bool {
	f, ok := r.(paxos.FloorRecord)
	return ok && f.Position == 1 && f.Promise.IsZero()
}

// wroteBeginning checks the beginning of an acceptor's log. It must be the same on all acceptors, and enough learners
// must already hold the state before it (below-floor).
func (j *Judge) wroteBeginning(p *process, a *acceptor, r paxos.FloorRecord) {
	j.counts.Floors++
	if a.floor > 1 || a.highest > 0 {
		j.addObjection(BelowFloor, p, 0, "begins its log at slot %d, but already had a log", r.Floor)
	}
	a.floor = max(a.floor, r.Floor)
	if b := &j.begin; b.floor != 0 {
		if b.floor != r.Floor || b.time != r.Time {
			j.addObjection(BelowFloor, p, 0,
				"begins its log at slot %d and log time %d, but another began at slot %d and log time %d",
				r.Floor, r.Time, b.floor, b.time)
		}
		return
	}
	if j.below > 1 {
		j.addObjection(BelowFloor, p, 0, "begins its log at slot %d, but slot 1 is chosen", r.Floor)
	}
	if holders, needed := len(j.begin.given[r.Floor]),
		j.copies(j.options.Snapshots, nil); j.options.Live && holders < needed {
		j.addObjection(BelowFloor, p, 0,
			"begins its log at slot %d, but only %d of %d learners have the state before it",
			r.Floor, holders, needed)
	}
	j.begin.floor, j.begin.time = r.Floor, r.Time
	j.base, j.below = max(j.base, r.Floor), max(j.below, r.Floor)
	j.raiseBelow()
}

// recordInitialState records a state that a learner receives before the cluster is formed. It returns false if the
// cluster exists, in which case the state must come from its log.
func (j *Judge) recordInitialState(p *process, applied paxos.Slot) bool {
	if !j.options.Live || j.member != nil || applied <= j.below {
		return false
	}
	b := &j.begin
	if b.given == nil {
		b.given = map[paxos.Slot]map[paxos.NodeID]bool{}
	}
	if b.given[applied] == nil {
		b.given[applied] = map[paxos.NodeID]bool{}
	}
	b.given[applied][p.node.id] = true
	return true
}
