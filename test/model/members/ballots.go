package members

import (
	"cmp"
	"fmt"
)

const (
	maxDisks   = 8
	maxBallots = 5
	maxSlots   = 6
)

// ballotModel is Multi-Paxos whose ballots belong to configurations (docs/design/membership.md). The command Configure
// adds a configuration. The command Began marks the slot from which the old disks are not needed; the configuration has
// then begun. Read and Write are the quorum sizes of phases 1 and 2. A disk is an acceptor.
//
// The model has no messages, like Lamport's specification Voting. A proposal may be accepted at any later time or
// never. A disk that promised a ballot or a higher one can answer its Prepare, since its votes in lower ballots are
// final. A node may know the configuration of any prefix of the chosen slots.
type ballotModel struct {
	configs          []config // configs[0] is the initial configuration
	ballots          []int    // each ballot's index in configs, by rising ballot number
	slots            int
	startsConfigured bool // at the start, ballot 0 has chosen Configure(1) in slot 1
	sameID           set  // disks that share one acceptor id
	finishes         bool // leaders may finish slots below their first prepared one: see finish
	// slowRead adds one read whose replies are checked in later states. All other reads take no time.
	slowRead bool
	// bug is the wrong rule to follow, if any (bugs.go).
	bug bug
}

// config is a configuration: its disks, its quorum sizes, and its place in the order of configurations.
type config struct {
	quorums
	number      int
	predecessor int // index of the configuration that it may follow
}

// ballotState is one state of ballotModel. proposals and votes are indexed by ballot and slot.
type ballotState struct {
	promised      [maxDisks]int8   // each disk's promised ballot, or -1
	nextFree      [maxBallots]int8 // each ballot's next free slot; 0 if it does not lead
	firstPrepared [maxBallots]int8 // the first slot of its phase 1, if leaders finish slots
	proposals     [maxBallots][maxSlots + 1]value
	votes         [maxBallots][maxSlots + 1]set
	slowRead      readReplies
}

// A value is what a slot holds. The high four bits are its kind. The low four are the index of the proposing ballot
// (for command) or of a configuration (for configure and began).
type value uint8

const (
	none value = iota << 4
	noop
	command
	configure
	began
)

func (v value) kind() value { return v &^ 15 }
func (v value) index() int  { return int(v & 15) }

func (v value) String() string {
	if v == noop {
		return "no-op"
	}
	names := map[value]string{command: "command", configure: "Configure", began: "Began"}
	return fmt.Sprintf("%s(%d)", names[v.kind()], v.index())
}

// A view is a node's knowledge after a prefix of the log: the configuration's index in configs, the slot that last
// changed it (at), and the slot in which it began (since).
type view struct {
	config        int
	at, since     int
	begun         bool
	previousSince int // the previous configuration's since
}

func (m *ballotModel) start() ballotState {
	var s ballotState
	for d := range s.promised {
		s.promised[d] = -1
	}
	if m.startsConfigured {
		s.nextFree[0] = 2
		s.proposals[0][1], s.votes[0][1] = configure+1, m.configs[0].disks
		for d := range m.configs[0].disks.members() {
			s.promised[d] = 0
		}
	}
	return s
}

func (m *ballotModel) configOf(b int) config { return m.configs[m.ballots[b]] }

// listed returns the disks of a configuration and of the one before.
func (m *ballotModel) listed(c config) set { return c.disks | m.configs[c.predecessor].disks }

// isLower compares ballots, by configuration first. Ballot -1 is lower than all.
func (m *ballotModel) isLower(a, b int) bool {
	if a < 0 || b < 0 || m.bug == numberBeforeConfig {
		return a < b
	}
	return cmp.Or(m.configOf(a).number-m.configOf(b).number, a-b) < 0
}

// creditedDisks returns the disks that are counted as the senders of these disks' messages. Only the bug
// disksCountedByID makes them differ: it also counts the other disk of the same acceptor id.
func (m *ballotModel) creditedDisks(disks set) set {
	if m.bug == disksCountedByID && disks&m.sameID != 0 {
		return disks | m.sameID
	}
	return disks
}

// isChosen reports whether Write disks of ballot b's configuration have voted in the slot.
func (m *ballotModel) isChosen(s *ballotState, b, slot int, newest view) bool {
	votes := m.creditedDisks(s.votes[b][slot])
	return m.configOf(b).canWrite(votes) || m.bug == votesByNewest && m.configs[newest.config].canWrite(votes)
}

// views applies the chosen slots up to the first gap. It returns the view before slot 1, and after each slot.
func (m *ballotModel) views(s *ballotState) []view {
	v := view{begun: true}
	views := append(make([]view, 0, maxSlots+1), v)
	for slot := 1; slot <= m.slots; slot++ {
		chosenBy := -1
		for b := range m.ballots {
			if m.isChosen(s, b, slot, v) {
				chosenBy = b
			}
		}
		if chosenBy < 0 {
			break
		}
		x := s.proposals[chosenBy][slot]
		switch {
		case x.kind() == configure && m.configs[x.index()].predecessor == v.config &&
			(v.begun || m.bug == nextBeforeBegun):
			v = view{config: x.index(), at: slot, previousSince: v.since}
		case !v.begun && (x == began+value(v.config) || m.bug == begunByAnyValue && m.ballots[chosenBy] == v.config):
			v.at, v.since, v.begun = slot, slot, true
		}
		views = append(views, v)
	}
	return views
}

// steps calls next with every state that is one step away from s. For each ballot whose configuration is decided, a
// disk may promise or accept, and the leader may complete phase 1, finish a slot or propose (see leader.go).
func (m *ballotModel) steps(s ballotState, next stepFunc[ballotState]) {
	views := m.views(&s)
	for b := range m.ballots {
		known := m.leaderViews(&s, b, views)
		if len(known) == 0 {
			continue
		}
		m.promise(s, b, next)
		if m.acceptingDisks(&s, b) == 0 {
			continue
		}
		for _, v := range known {
			if s.nextFree[b] == 0 {
				m.lead(s, leader{b, v}, len(views), next)
			} else {
				m.finish(s, leader{b, v}, next)
			}
		}
		m.propose(s, b, views, next)
		for slot, x := range s.proposals[b] {
			if x != none {
				m.accept(s, b, slot, next)
			}
		}
	}
	if m.slowRead && s.slowRead.chosen == 0 {
		s.slowRead = m.readRepliesAt(&s)
		next(guaranteed, s, "all disks answer a read")
	}
}

// leaderViews returns the views that the leader of a ballot may have. There are none until its configuration is
// decided.
func (m *ballotModel) leaderViews(s *ballotState, b int, views []view) []view {
	var known []view
	for slot, v := range views {
		if v.config == m.ballots[b] && v.at == slot {
			known = append(known, v)
		}
	}
	if m.bug == usedBeforeChosen {
		for _, x := range s.proposals[0] {
			if x == configure+value(m.ballots[b]) {
				known = append(known, view{config: m.ballots[b]})
			}
		}
	}
	return known
}

func (m *ballotModel) promise(s ballotState, b int, next stepFunc[ballotState]) {
	for d := range m.listed(m.configOf(b)).members() {
		if m.isLower(int(s.promised[d]), b) {
			t := s
			m.raisePromise(&t, d, b)
			next(guaranteed, t, "disk %v promises ballot %d, of configuration %d", singleton(d), b, m.ballots[b])
		}
	}
}

// acceptingDisks returns the disks that would accept a proposal of the ballot.
func (m *ballotModel) acceptingDisks(s *ballotState, b int) set {
	var disks set
	for d := range m.configOf(b).disks.members() {
		if !m.isLower(b, int(s.promised[d])) {
			disks |= singleton(d)
		}
	}
	return disks
}

func (m *ballotModel) accept(s ballotState, b, slot int, next stepFunc[ballotState]) {
	for d := range (m.acceptingDisks(&s, b) &^ s.votes[b][slot]).members() {
		t := s
		t.votes[b][slot] |= singleton(d)
		m.raisePromise(&t, d, b)
		next(guaranteed, t, "disk %v accepts %v in slot %d, ballot %d", singleton(d), s.proposals[b][slot], slot, b)
	}
}

// raisePromise raises a disk's promise. Once no disk accepts a ballot, only its votes matter, so the ballot's other
// state is cleared. That makes many states equal.
func (m *ballotModel) raisePromise(s *ballotState, d, promise int) {
	s.promised[d] = int8(promise)
	for b := range m.ballots {
		if s.nextFree[b] == 0 || m.acceptingDisks(s, b) != 0 {
			continue
		}
		s.nextFree[b], s.firstPrepared[b] = 0, 0
		for slot, votes := range s.votes[b] {
			if votes == 0 {
				s.proposals[b][slot] = none
			}
		}
	}
}

// violation describes what is wrong in a state, or returns "". Two different values must not be chosen in one slot, and
// no read may be stale.
func (m *ballotModel) violation(s ballotState) string {
	views := m.views(&s)
	for slot := 1; slot <= m.slots; slot++ {
		chosen := none
		for b := range m.ballots {
			if !m.isChosen(&s, b, slot, views[min(slot, len(views))-1]) {
				continue
			}
			if x := s.proposals[b][slot]; chosen != none && x != chosen {
				return fmt.Sprintf("%v and %v are chosen in slot %d", chosen, x, slot)
			}
			chosen = s.proposals[b][slot]
		}
	}
	return cmp.Or(m.staleRead(m.readRepliesAt(&s), views), m.staleRead(s.slowRead, views))
}
