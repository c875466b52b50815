package learner

import (
	"paxos/learner/internal/snapshots"
	"paxos/paxos"
)

// Learners send each other the digests of their states, in StateIs messages. These handlers stop a learner whose state
// snapshots.Digests finds to be wrong.
//
// States are comparable only if they come from the same log. A log is identified by its history: the list of its eras,
// each a run of slots whose values come from one leader. An era's Sum is a hash of the history up to that era.
// vouching.checked means that the acceptors have confirmed that this learner's state comes from their log.

func (l *Learner) handleStateIs(from paxos.NodeID, m paxos.StateIs) {
	if !l.isLearner(from) || from == l.cfg.Node || m.Slot == 0 || !l.vouching.checked {
		return
	}
	// If the state is on disk, the message also says whether its sender is short of space.
	if l.noteDigest(from, m); l.cfg.isOnDisk() {
		l.room.RecordReport(from, m, l.tick)
	}
}

func (l *Learner) noteDigest(id paxos.NodeID, m paxos.StateIs) {
	l.digests.Add(id, m)
	l.compareDigests(m.Slot, false)
}

// compareDigests stops this learner if more than half of the learners have another digest for slot. If no digest is
// shared by more than half of them, this learner also stops, but only after all learners have reported or the wait has
// timed out.
func (l *Learner) compareDigests(slot paxos.Slot, timedOut bool) {
	if !l.isMember() {
		return
	}
	participants := snapshots.Participants{Learners: len(l.known.Configuration.ListedLearners()),
		Counts: l.isComparable}
	switch d := l.digests.Compare(slot, participants, l.tick); {
	case d == nil:
	case d.MajoritySize > 0:
		l.fatalf("the state at slot %d is %v here and %v at %d of %d learners: this one is wrong",
			slot, d.Own.Digest, d.Majority, d.MajoritySize, participants.Learners)
	case timedOut || d.IsComplete:
		l.failTie(l.withEra(d.Own), d.States)
	}
}

// isComparable reports whether a digest comes from a member with the same history. After acceptors were restored from
// old disks, a learner with a newer disk may legitimately have a different state.
func (l *Learner) isComparable(id paxos.NodeID, m paxos.StateIs) bool {
	era, _ := l.history().At(m.Slot)
	return l.isLearner(id) && m.Era == era.Sum
}

// withEra adds the hash of the history up to m's slot, so that receivers can tell which log the digest belongs to.
func (l *Learner) withEra(m paxos.StateIs) paxos.StateIs {
	era, _ := l.history().At(m.Slot)
	m.Era = era.Sum
	return m
}

// Disputed returns the first slot for which learners have different digests, while that is not settled, or 0.
func (l *Learner) Disputed() paxos.Slot { return l.digests.FirstDisputed() }
