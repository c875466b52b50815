package kv

import "paxos/paxos"

// sweepWithCompact is how many compacted changes a slot with a Compact sweeps (frees) at most. That takes some
// milliseconds.
const sweepWithCompact = 128 << 10

// sweepAfter frees compacted changes at the end of a slot: twice as many as the slot made, so that it keeps up with any
// load.
func (m *Machine) sweepAfter(newChanges int) {
	n := 2 * newChanges
	if m.hasCompact {
		n += sweepWithCompact
	}
	m.hasCompact = false
	if m.Version() >= paxos.LimitVersion {
		m.sweep(n)
	}
}

// Sweeping reports whether compacted history remains to be freed. While it does, each slot frees some, whatever its
// commands are, and so shrinks the state and its snapshot.
func (m *Machine) Sweeping() bool { return m.needsSweep() }

// CompactLastRevision returns a command that frees the history of the last revision, or nil unless all earlier history
// is compacted. Compaction always keeps the last revision, with all that it deleted, and on a full disk nobody can
// write a later one. So the command makes a revision without changes, and compacts up to it. Learners propose it while
// they have no room for a snapshot. It needs paxos.OwnersVersion.
func (m *Machine) CompactLastRevision() []byte {
	if m.Version() < paxos.OwnersVersion || m.compacted < m.revision || m.oldChanges == 0 || m.needsSweep() {
		return nil
	}
	return Encode(Compact{Revision: m.revision + 1, Automatic: true})
}
