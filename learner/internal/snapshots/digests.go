package snapshots

import (
	"maps"
	"slices"

	"paxos/paxos"
)

const (
	digestTimeout  = 3000 // ticks to wait for the other learners' digests
	maxDigestSlots = 8    // undisputed slots for which digests are kept
)

// Digests compares the learners' states. Equal logs must produce equal digests.
type Digests struct {
	node  paxos.NodeID
	slots map[paxos.Slot]*digestSet
}

// digestSet holds the learners' digests for one slot.
type digestSet struct {
	byLearner map[paxos.NodeID]paxos.StateIs
	disputed  bool // digests differ, and at most half of the learners share this learner's
	since     int  // the tick at which the dispute began
}

// NewDigests returns an empty Digests for the learner node.
func NewDigests(node paxos.NodeID) Digests { return Digests{node, map[paxos.Slot]*digestSet{}} }

// Add records a learner's digest.
func (d *Digests) Add(id paxos.NodeID, m paxos.StateIs) {
	all := d.slots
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
}

// Participants says whose digests are compared.
type Participants struct {
	Learners int                                    // the number of learners in the configuration
	Counts   func(paxos.NodeID, paxos.StateIs) bool // reports whether another learner's digest counts
}

// Dispute describes a slot at which at most half of the learners share this learner's digest.
type Dispute struct {
	Own paxos.StateIs
	// If more than half of the learners share a digest, Majority is that digest and MajoritySize is their number.
	// Otherwise MajoritySize is 0.
	Majority     paxos.Digest
	MajoritySize int
	// States is the number of different digests, and IsComplete says that all learners have reported.
	States     int
	IsComplete bool
}

// Compare returns the dispute about a slot, or nil if there is none.
func (d *Digests) Compare(slot paxos.Slot, participants Participants, now int) *Dispute {
	s := d.slots[slot]
	if s == nil || s.byLearner[d.node].Slot == 0 {
		return nil
	}
	own := s.byLearner[d.node].Digest
	count, reported := map[paxos.Digest]int{}, 0
	for id, m := range s.byLearner {
		if id == d.node || participants.Counts(id, m) {
			count[m.Digest]++
			reported++
		}
	}
	agreed := count[own] > participants.Learners/2
	if !s.disputed {
		s.since = now
	}
	// An agreement settles earlier disputes. The learner that could decide them may have skipped their slots.
	maps.DeleteFunc(d.slots, func(at paxos.Slot, _ *digestSet) bool { return agreed && at < slot })
	if s.disputed = !agreed && len(count) > 1; !s.disputed {
		return nil
	}
	dispute := &Dispute{Own: paxos.StateIs{Slot: slot, Digest: own}, States: len(count),
		IsComplete: reported == participants.Learners}
	for digest, same := range count {
		if same > participants.Learners/2 {
			dispute.Majority, dispute.MajoritySize = digest, same
		}
	}
	return dispute
}

// FirstDisputed returns the first slot whose dispute is not settled, or 0.
func (d *Digests) FirstDisputed() (first paxos.Slot) {
	for slot, s := range d.slots {
		if s.disputed && (first == 0 || slot < first) {
			first = slot
		}
	}
	return first
}

// Overdue returns the slots whose disputes have waited too long for further digests, in order.
func (d *Digests) Overdue(now int) (slots []paxos.Slot) {
	for slot, s := range d.slots {
		if s.disputed && now-s.since >= digestTimeout {
			slots = append(slots, slot)
		}
	}
	slices.Sort(slots)
	return slots
}
