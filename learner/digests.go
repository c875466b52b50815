package learner

import (
	"maps"
	"slices"

	"paxos/paxos"
)

// digestSet holds the learners' snapshot digests for one slot.
type digestSet struct {
	byLearner map[paxos.NodeID]paxos.StateIs
	disputed  bool // digests differ, and no more than half of the learners share this one's
	since     int  // the tick at which the dispute began
}

// digestOf returns the digest of a snapshot that learners may compare, or zero.
func digestOf(kept paxos.SnapshotSaved) paxos.StateIs {
	if kept.Incomparable {
		return paxos.StateIs{}
	}
	return paxos.StateIs{Slot: kept.Slot, Digest: kept.Digest}
}

func (l *Learner) noteDigest(id paxos.NodeID, m paxos.StateIs) {
	all := l.snapshots.digests
	s := all[m.Slot]
	if s == nil {
		s = &digestSet{byLearner: map[paxos.NodeID]paxos.StateIs{}}
		all[m.Slot] = s
		// A dispute must last until it is settled or times out, however fast new digests come.
		slots := slices.DeleteFunc(slices.Sorted(maps.Keys(all)), func(at paxos.Slot) bool { return all[at].disputed })
		for _, at := range slots[:max(0, len(slots)-maxDigestSlots)] {
			delete(all, at)
		}
	}
	s.byLearner[id] = m
	l.compareDigests(m.Slot, false)
}

// compareDigests stops this learner if more than half of the learners have another digest for slot. If no digest is
// shared by more than half of them, this learner also stops, but only after all learners have reported or the wait has
// timed out.
func (l *Learner) compareDigests(slot paxos.Slot, timedOut bool) {
	s := l.snapshots.digests[slot]
	if s == nil || !l.listed() || s.byLearner[l.cfg.Node].Slot == 0 {
		return
	}
	own := s.byLearner[l.cfg.Node].Digest
	count, reported := map[paxos.Digest]int{}, 0
	for id, m := range s.byLearner {
		if id == l.cfg.Node || l.isLearner(id) && l.sharesHistory(m) {
			count[m.Digest]++
			reported++
		}
	}
	n := len(l.known.Configuration.ListedLearners())
	agreed := count[own] > n/2
	if !s.disputed {
		s.since = l.tick
	}
	s.disputed = !agreed && len(count) > 1
	// An agreement settles earlier disputes. The learner that could decide them may have skipped their slots.
	maps.DeleteFunc(l.snapshots.digests, func(at paxos.Slot, _ *digestSet) bool { return agreed && at < slot })
	if !s.disputed {
		return
	}
	for d, same := range count {
		if same > n/2 {
			l.fatalf("the state at slot %d is %v here and %v at %d of %d learners: this one is wrong",
				slot, own, d, same, n)
			return
		}
	}
	if timedOut || reported == n {
		l.failTie(l.withEra(paxos.StateIs{Slot: slot, Digest: own}), len(count))
	}
}

// withEra adds to a digest the history that it belongs to, if the other learners can read that.
func (l *Learner) withEra(m paxos.StateIs) paxos.StateIs {
	if l.cfg.Version != nil && l.cfg.Version() >= paxos.RepairVersion {
		era, _ := l.history().At(m.Slot)
		m.Era = era.Sum
	}
	return m
}

// sharesHistory reports whether another learner's digest is that of the same log. After old disks were put back, a
// learner with a newer disk has another state for a good reason.
func (l *Learner) sharesHistory(m paxos.StateIs) bool {
	era, _ := l.history().At(m.Slot)
	return m.Era == era.Sum || m.Era == l.withEra(paxos.StateIs{Slot: m.Slot}).Era
}

// Disputed returns the first slot for which learners have different digests, while that is not settled, or 0.
func (l *Learner) Disputed() (first paxos.Slot) {
	for slot, s := range l.snapshots.digests {
		if s.disputed && (first == 0 || slot < first) {
			first = slot
		}
	}
	return first
}

func (l *Learner) tickDisputes() {
	for _, slot := range slices.Sorted(maps.Keys(l.snapshots.digests)) {
		if s := l.snapshots.digests[slot]; s.disputed && l.tick-s.since >= digestTimeout {
			l.compareDigests(slot, true)
		}
	}
}
