package members

import "fmt"

const maxLearners = 4

// snapshotModel checks that no slot is lost when members change. A change takes three steps in the log
// (docs/design/membership.md). Configure names the new members. Began marks the slot from which the old acceptors
// (disks) choose nothing. Then two learners each report with Hold that they have a snapshot of the change; they are its
// holders. The change is then complete. A Hold's Base is the slot of the change that it refers to.
//
// Slots are chosen and applied at once. The model assumes the worst: every change replaces all disks, all disks
// truncate together, and the nodes that left are deleted as soon as the change is complete. One learner loses its disk
// or dies, once. A cluster has at least two learners.
type snapshotModel struct {
	learners set // all learners; a and b are the first members
	changes  int // the most changes of the whole configuration
	swaps    int // the most changes of learners during a change, not counting dead ones
	commands int
	bug      bug
}

type snapshotState struct {
	lastChosen, floor int8 // floor is the last slot that the disks no longer have
	at, since         int8 // the slots of the last change and of Began (0 until then)
	listed, previous  set  // current and previous learners; previous is empty once the change is complete
	holders, dead     set

	snapshot    [maxLearners]int8 // the slot of each learner's snapshot
	reported    [maxLearners]int8 // the snapshot slot that the acceptors were told
	pendingHold [maxLearners]int8 // Base of a Hold that may be applied at any time, or 0

	// These count the steps that the model bounds. faultUsed is set once a learner has lost its disk or died.
	changes, swaps, commands int8
	faultUsed                bool
}

func (m *snapshotModel) start() snapshotState {
	return snapshotState{lastChosen: 1, at: 1, since: 1, listed: setOf("ab")}
}

// changeConfiguration chooses a slot that changes the configuration. Acceptors forget the learners' reports, and get
// new ones.
func (s *snapshotState) changeConfiguration() {
	s.lastChosen++
	s.at, s.reported = s.lastChosen, s.snapshot
}

// awaitsHolders reports whether the configuration has begun and is not complete.
func (s *snapshotState) awaitsHolders() bool { return s.since != 0 && s.previous != 0 }

// steps visits each successor of s. A guaranteed step is one that the nodes take sooner or later. An optional step is a
// fault, a delay or an operator's act, which progress must not need.
func (m *snapshotModel) steps(s snapshotState, visit stepFunc[snapshotState]) {
	next := func(kind stepKind, after snapshotState, format string, args ...any) {
		visit(kind, m.normalise(after), format, args...)
	}
	if t := s; int(s.commands) < m.commands {
		t.lastChosen++
		t.commands++
		next(optional, t, "slot %d: a command", t.lastChosen)
	}
	if t := s; s.since == 0 {
		t.changeConfiguration()
		t.since = t.lastChosen
		next(guaranteed, t, "slot %d: Began", t.lastChosen)
	}
	for learners := range m.learners.subsets() {
		if learners.size() >= 2 {
			m.configure(s, learners, next)
		}
	}
	for l := range (s.listed | s.previous).members() {
		m.applyHold(s, l, next)
		if !s.dead.has(l) {
			m.learnerSteps(s, l, next)
		}
	}
	m.truncate(s, next)
}

// normalise clears the fields that can have no effect any more, which makes many states equal.
func (m *snapshotModel) normalise(s snapshotState) snapshotState {
	for l := range maxLearners {
		if s.snapshot[l] < min(s.floor, s.at) {
			s.snapshot[l] = 0
		}
		if s.reported[l] <= s.floor {
			s.reported[l] = 0
		}
		if !m.holdCounts(s, s.pendingHold[l]) {
			s.pendingHold[l] = 0
		}
	}
	return s
}

// holdCounts reports whether a Hold with this Base counts. Base must equal s.at, which only rises, so a Hold that does
// not count now never will.
func (m *snapshotModel) holdCounts(s snapshotState, base int8) bool {
	return base == s.at || base != 0 && m.bug == lateHoldCounts
}

// configure calls next with each Configure that names these learners: one that starts a change, or one that swaps only
// learners while a change awaits its holders.
func (m *snapshotModel) configure(s snapshotState, learners set, next stepFunc[snapshotState]) {
	t := s
	t.changeConfiguration()
	t.listed = learners
	if s.previous == 0 && int(s.changes) < m.changes {
		t.changes++
		t.previous, t.since = s.listed, 0
		next(optional, t, "slot %d: Configure with the learners %v", t.lastChosen, learners)
	}
	if !s.awaitsHolders() || learners == s.listed || m.bug == learnersFixed {
		return
	}
	t.previous |= s.listed &^ learners
	if m.bug != holdersKept {
		t.holders = 0
	}
	if (s.listed&^s.dead).size() < 2 && learners&s.dead == 0 {
		next(guaranteed, t, "slot %d: Configure replaces the dead learner: %v", t.lastChosen, learners)
	} else if int(s.swaps) < m.swaps {
		t.swaps++
		next(optional, t, "slot %d: Configure changes only the learners, to %v", t.lastChosen, learners)
	}
}

// learnerSteps calls next with the steps of a living learner.
func (m *snapshotModel) learnerSteps(s snapshotState, l int, next stepFunc[snapshotState]) {
	t := s
	t.snapshot[l], t.reported[l] = s.lastChosen, s.lastChosen
	next(guaranteed, t, "learner %v writes a snapshot of slot %d", singleton(l), s.lastChosen)
	if t := s; s.awaitsHolders() && s.listed.has(l) && s.snapshot[l] >= s.at {
		t.pendingHold[l] = s.at
		next(guaranteed, t, "learner %v proposes Hold with Base %d", singleton(l), s.at)
	}
	if t := s; !s.faultUsed {
		t.faultUsed, t.snapshot[l] = true, 0
		next(optional, t, "learner %v loses its disk", singleton(l))
		t.dead = singleton(l)
		next(optional, t, "learner %v dies", singleton(l))
	}
}

// applyHold applies learner l's pending Hold, if it counts. The second holder completes the change.
func (m *snapshotModel) applyHold(s snapshotState, l int, next stepFunc[snapshotState]) {
	base := s.pendingHold[l]
	if !m.holdCounts(s, base) || !s.awaitsHolders() || !s.listed.has(l) {
		return
	}
	s.holders |= singleton(l)
	if s.holders.size() < 2 {
		next(guaranteed, s, "Hold of %v with Base %d is applied", singleton(l), base)
		return
	}
	for leaver := range (s.previous &^ s.listed).members() {
		s.snapshot[leaver] = 0
	}
	s.changeConfiguration()
	s.previous, s.holders, s.floor = 0, 0, max(s.floor, s.since-1)
	next(guaranteed, s, "slot %d: Hold of %v with Base %d completes the change; removed nodes are deleted",
		s.lastChosen,
		singleton(l), base)
}

// truncate raises the floor to a slot that two listed learners have reported.
func (m *snapshotModel) truncate(s snapshotState, next stepFunc[snapshotState]) {
	counted := s.listed
	if m.bug == leaversSnapshotCounts {
		counted |= s.previous
	}
	for pair := range counted.subsets() {
		t := s
		t.floor = s.lastChosen
		for l := range pair.members() {
			t.floor = min(t.floor, s.reported[l])
		}
		if pair.size() == 2 && t.floor > s.floor {
			next(optional, t, "disks truncate up to slot %d for the snapshots of %v", t.floor, pair)
		}
	}
}

// violation checks that the truncated slots are not lost: a learner that others would ask must have a snapshot that
// covers them.
func (m *snapshotModel) violation(s snapshotState) string {
	asked := s.listed | s.previous
	if m.bug == leavingLearnersNotAsked {
		asked = s.listed
	}
	for l := range asked.members() {
		if s.snapshot[l] >= s.floor {
			return ""
		}
	}
	return fmt.Sprintf("no node can supply slot %d", s.floor)
}

func (m *snapshotModel) requiresProgress(snapshotState) bool { return true }

// isGoal reports whether the configuration is complete.
func (m *snapshotModel) isGoal(s snapshotState) bool { return s.previous == 0 }
