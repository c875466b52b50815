package members

import "cmp"

// This file models a leader while the acceptors (disks) change, by the rules of docs/design/membership.md. The command
// Configure adds a configuration. The command Began marks the slot (since) from which the old disks are not needed; the
// configuration has then begun. Read and Write are the quorum sizes of phases 1 and 2. Each test of m.bug switches to a
// wrong rule that the search must detect.
//
// A leader is a ballot of ballotModel, with its proposer's view of the configuration.
type leader struct {
	ballot int
	view
}

// promisers returns the disks that can answer the ballot's Prepare.
func (m *ballotModel) promisers(s *ballotState, b int) set {
	var disks set
	for d := range m.listed(m.configOf(b)).members() {
		if !m.isLower(int(s.promised[d]), b) {
			disks |= singleton(d)
		}
	}
	return disks
}

// hasPhase1Quorum reports whether the disks suffice for a phase 1 that covers the slots from first on. It needs Read
// disks of the ballot's configuration. Unless that configuration has begun at or below first, it also needs max(Read,
// Write) disks of the previous one.
func (m *ballotModel) hasPhase1Quorum(l leader, first int, disks set) bool {
	c := m.configs[l.config]
	old, disks := m.configs[c.predecessor], m.creditedDisks(disks)
	switch {
	case !c.canRead(disks):
		return false
	case l.begun && (l.since <= first || m.bug == leadsBelowSince), m.bug == oldDisksNotAsked:
		return true
	case m.bug == boundByReadOnly:
		return old.canRead(disks)
	}
	return old.canLead(disks)
}

// highestReported returns the value of the highest ballot below b that the disks accepted in the slot, or none.
func (m *ballotModel) highestReported(s *ballotState, b, slot int, disks set) value {
	highest, x := -1, none
	for c := range m.ballots {
		if s.votes[c][slot]&disks != 0 && m.isLower(c, b) && m.isLower(highest, c) {
			highest, x = c, s.proposals[c][slot]
		}
	}
	return x
}

// lead completes phase 1, for every possible first slot and quorum. The first slot is above l.at, the slot of the last
// change of members that the leader knows. It is no later than gap, the first slot that is not chosen.
func (m *ballotModel) lead(s ballotState, l leader, gap int, next stepFunc[ballotState]) {
	lowest := l.at + 1
	if m.bug == leadsBelowSince {
		lowest = 1
	}
	for first := lowest; first <= min(gap, m.slots+1); first++ {
		for disks := range m.promisers(&s, l.ballot).subsets() {
			if m.hasPhase1Quorum(l, first, disks) {
				t := m.proposeAgain(s, l, first, disks)
				next(guaranteed, t, "ballot %d leads from slot %d with the promises of %v", l.ballot, first, disks)
			}
		}
	}
}

// proposeAgain proposes the values that phase 1 reported, with no-ops in the gaps. Unless the configuration is known to
// have begun, it then proposes Began in the next slot.
func (m *ballotModel) proposeAgain(s ballotState, l leader, first int, disks set) ballotState {
	b, free := l.ballot, first
	for slot := first; slot <= m.slots; slot++ {
		if x := m.highestReported(&s, b, slot, disks); x != none {
			s.proposals[b][slot], free = x, slot+1
		}
	}
	filler := noop
	if m.bug == beganTooLow && !l.begun {
		filler = began + value(l.config)
	}
	for slot := first; slot < free; slot++ {
		s.proposals[b][slot] = cmp.Or(s.proposals[b][slot], filler)
	}
	if !l.begun && free <= m.slots {
		s.proposals[b][free] = began + value(l.config)
		free++
	}
	s.nextFree[b] = int8(free)
	if m.finishes {
		s.firstPrepared[b] = int8(first)
	}
	return s
}

// finish repeats phase 1 for a slot below the leader's first, and proposes in it, as a leader does for a learner that
// cannot tell what was chosen there.
func (m *ballotModel) finish(s ballotState, l leader, next stepFunc[ballotState]) {
	b := l.ballot
	for slot := max(1, l.previousSince); slot < int(s.firstPrepared[b]); slot++ {
		if s.proposals[b][slot] != none {
			continue
		}
		for disks := range m.promisers(&s, b).subsets() {
			if m.hasPhase1Quorum(l, slot, disks) || m.bug == finishAsksNewOnly && m.configOf(b).canRead(disks) {
				t := s
				t.proposals[b][slot] = cmp.Or(m.highestReported(&s, b, slot, disks), noop)
				next(guaranteed, t, "ballot %d finishes slot %d with the promises of %v", b, slot, disks)
			}
		}
	}
}

// propose puts a command, or Configure for a successor of the newest configuration, into any free slot. A proposal
// has no effect until a disk accepts it, so both are one step.
func (m *ballotModel) propose(s ballotState, b int, views []view, next stepFunc[ballotState]) {
	values := []value{command + value(b)}
	for c := 1; c < len(m.configs); c++ {
		if m.configs[c].predecessor == views[len(views)-1].config {
			values = append(values, configure+value(c))
		}
	}
	for slot := int(s.nextFree[b]); 0 < slot && slot <= m.slots; slot++ {
		for _, x := range values {
			if t := s; s.proposals[b][slot] == none {
				t.proposals[b][slot] = x
				m.accept(t, b, slot, next)
			}
		}
	}
}
