package members

import "fmt"

const maxLearners = 4

// snapshotModel is a log that is chosen and applied at once, with the learners' snapshots of it. It assumes the
// worst: every change replaces all disks, all disks truncate together, and whoever left is deleted as soon as the
// change is complete. One learner loses its disk or dies, once. A cluster has two learners at least.
type snapshotModel struct {
	learners set // all that there are; a and b are listed first
	changes  int // of the whole configuration
	swaps    int // of learners only, while a change is not complete, besides those that replace a dead learner
	commands int
	bug      bug
}

type snapshotState struct {
	top, floor     int8 // the last chosen slot; the last one that the disks have truncated or taken with them
	at, since      int8 // since is 0 until the configuration has begun
	listed, before set  // learners; before is empty when the configuration is complete
	holders, dead  set

	snapshot [maxLearners]int8 // its slot
	kept     [maxLearners]int8 // the slot that acceptors believe it to have
	hold     [maxLearners]int8 // Base of a Hold that may be applied at any time; 0: none

	changes, swaps, commands int8
	failed                   bool
}

func (m *snapshotModel) start() snapshotState {
	return snapshotState{top: 1, at: 1, since: 1, listed: setOf("ab")}
}

// advance chooses a slot that sets At. Acceptors forget what learners reported, and hear it again.
func (s *snapshotState) advance() {
	s.top++
	s.at, s.kept = s.top, s.snapshot
}

// awaitsHolders reports whether the configuration has begun and is not complete.
func (s *snapshotState) awaitsHolders() bool { return s.since != 0 && s.before != 0 }

func (m *snapshotModel) steps(s snapshotState, visit stepFunc[snapshotState]) {
	next := func(kind stepKind, after snapshotState, format string, args ...any) {
		visit(kind, m.forget(after), format, args...)
	}
	if t := s; int(s.commands) < m.commands {
		t.top++
		t.commands++
		next(chance, t, "slot %d: a command", t.top)
	}
	if t := s; s.since == 0 {
		t.advance()
		t.since = t.top
		next(rule, t, "slot %d: Began", t.top)
	}
	for learners := range m.learners.subsets() {
		if learners.size() >= 2 {
			m.configure(s, learners, next)
		}
	}
	for l := range (s.listed | s.before).members() {
		m.applyHold(s, l, next)
		if !s.dead.has(l) {
			m.learn(s, l, next)
		}
	}
	m.truncate(s, next)
}

// forget clears what can have no effect any more, which makes many states equal.
func (m *snapshotModel) forget(s snapshotState) snapshotState {
	for l := range maxLearners {
		if s.snapshot[l] < min(s.floor, s.at) {
			s.snapshot[l] = 0
		}
		if s.kept[l] <= s.floor {
			s.kept[l] = 0
		}
		if !m.counts(s, s.hold[l]) {
			s.hold[l] = 0
		}
	}
	return s
}

// counts reports whether a Hold with this Base counts. At only rises, so a Hold that does not count now never will.
func (m *snapshotModel) counts(s snapshotState, base int8) bool {
	return base == s.at || base != 0 && m.bug == lateHoldCounts
}

func (m *snapshotModel) configure(s snapshotState, learners set, next stepFunc[snapshotState]) {
	t := s
	t.advance()
	t.listed = learners
	if s.before == 0 && int(s.changes) < m.changes {
		t.changes++
		t.before, t.since = s.listed, 0
		next(chance, t, "slot %d: Configure with the learners %v", t.top, learners)
	}
	if !s.awaitsHolders() || learners == s.listed || m.bug == learnersFixed {
		return
	}
	t.before |= s.listed &^ learners
	if m.bug != holdersKept {
		t.holders = 0
	}
	if (s.listed&^s.dead).size() < 2 && learners&s.dead == 0 {
		next(rule, t, "slot %d: Configure replaces the dead learner: %v", t.top, learners)
	} else if int(s.swaps) < m.swaps {
		t.swaps++
		next(chance, t, "slot %d: Configure changes only the learners, to %v", t.top, learners)
	}
}

// learn has the steps of a living learner.
func (m *snapshotModel) learn(s snapshotState, l int, next stepFunc[snapshotState]) {
	t := s
	t.snapshot[l], t.kept[l] = s.top, s.top
	next(rule, t, "learner %v writes a snapshot of slot %d", only(l), s.top)
	if t := s; s.awaitsHolders() && s.listed.has(l) && s.snapshot[l] >= s.at {
		t.hold[l] = s.at
		next(rule, t, "learner %v proposes Hold with Base %d", only(l), s.at)
	}
	if t := s; !s.failed {
		t.failed, t.snapshot[l] = true, 0
		next(chance, t, "learner %v loses its disk", only(l))
		t.dead = only(l)
		next(chance, t, "learner %v dies", only(l))
	}
}

func (m *snapshotModel) applyHold(s snapshotState, l int, next stepFunc[snapshotState]) {
	base := s.hold[l]
	if !m.counts(s, base) || !s.awaitsHolders() || !s.listed.has(l) {
		return
	}
	s.holders |= only(l)
	if s.holders.size() < 2 {
		next(rule, s, "Hold of %v with Base %d is applied", only(l), base)
		return
	}
	for leaver := range (s.before &^ s.listed).members() {
		s.snapshot[leaver] = 0
	}
	s.advance()
	s.before, s.holders, s.floor = 0, 0, max(s.floor, s.since-1)
	next(rule, s, "slot %d: Hold of %v with Base %d completes; who left is deleted", s.top, only(l), base)
}

// truncate raises the floor to a slot that two listed learners have reported.
func (m *snapshotModel) truncate(s snapshotState, next stepFunc[snapshotState]) {
	counted := s.listed
	if m.bug == leaversSnapshotCounts {
		counted |= s.before
	}
	for pair := range counted.subsets() {
		t := s
		t.floor = s.top
		for l := range pair.members() {
			t.floor = min(t.floor, s.kept[l])
		}
		if pair.size() == 2 && t.floor > s.floor {
			next(chance, t, "disks truncate up to slot %d for the snapshots of %v", t.floor, pair)
		}
	}
}

// violation demands a learner that others ask, with a snapshot of all slots that the disks no longer serve.
func (m *snapshotModel) violation(s snapshotState) string {
	asked := s.listed | s.before
	if m.bug == leavingLearnersNotAsked {
		asked = s.listed
	}
	for l := range asked.members() {
		if s.snapshot[l] >= s.floor {
			return ""
		}
	}
	return fmt.Sprintf("slot %d can be had from nobody", s.floor)
}

func (m *snapshotModel) owesProgress(snapshotState) bool { return true }

// isGoal reports whether the configuration is complete.
func (m *snapshotModel) isGoal(s snapshotState) bool { return s.before == 0 }
