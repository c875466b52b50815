package members

// electionModel is a proposer between Configure and Began. It has no slots: a disk is bound, which means that it
// promised in the new configuration and refuses all ballots of the old, or it is not.
//
// The proposer's rule is a function of the disks that it hears. By chance it hears any subset of the living disks;
// a disk that does not know the new configuration yet is one that it does not hear. In the end it hears them all,
// and then there is one way on: so a goal that can be reached is reached.
type electionModel struct {
	old, new quorums
	mortal   set // disks that may die for good, at any moment
	claim    claim
	// lastResort also stands in the new configuration if the disks not known to be bound are no old quorum.
	lastResort bool
	bug        bug
}

// A claim says in which states progress is required.
type claim int

const (
	// whenPossible: values are chosen if any rule could have them chosen by the living disks.
	whenPossible claim = iota
	// unlessEverReady: values are chosen if the new configuration was never ready.
	unlessEverReady
	// always: values are chosen.
	always
	// alwaysBegins: the new configuration begins, and values are chosen in it.
	alwaysBegins
)

type role uint8

const (
	candidate role = iota
	leadsOld
	preparesNew
	leadsNew
)

type electionState struct {
	role        role
	dead, bound set
	prepared    bool // a Prepare of the new configuration was sent, and may arrive at any time
	wasReady    bool
	begun       bool
}

func (m *electionModel) start() electionState           { return electionState{role: leadsOld} }
func (m *electionModel) violation(electionState) string { return "" }
func (m *electionModel) living(s electionState) set     { return (m.old.disks | m.new.disks) &^ s.dead }

func (m *electionModel) steps(s electionState, next stepFunc[electionState]) {
	living := m.living(s)
	for heard := range living.subsets() {
		if t, what := m.act(s, heard); what != "" {
			t.wasReady = t.wasReady || m.new.canLead(heard)
			next(heard == living, t, "the proposer hears %v and %s", heard, what)
		}
	}
	for d := range living.members() {
		if t := s; m.mortal.has(d) {
			t.dead |= only(d)
			next(chance, t, "disk %v dies", only(d))
		}
		if t := s; s.prepared {
			t.bound |= only(d)
			next(chance, t, "disk %v promises in the new configuration", only(d))
		}
	}
	if t := s; m.old.canLead(s.bound) && m.new.canLead(s.bound) {
		t.begun = true
		next(chance, t, "Began of another leader is applied")
	}
	s.role = candidate
	next(chance, s, "the proposer restarts")
}

// act is the proposer's rule. It returns "" if the proposer stays as it is.
func (m *electionModel) act(s electionState, heard set) (electionState, string) {
	as := func(r role, what string) (electionState, string) {
		s.role, s.prepared = r, s.prepared || r == preparesNew
		return s, what
	}
	switch s.role {
	case candidate:
		if s.begun || m.isReady(heard) || m.isLastResort(s, heard) {
			return as(preparesNew, "stands in the new configuration")
		}
		if m.old.canLead(heard &^ s.bound) {
			return as(leadsOld, "leads in the old configuration")
		}
	case leadsOld:
		if m.isReady(heard) {
			return as(preparesNew, "moves to the new configuration")
		}
		if s.begun || !m.old.canWrite(heard) || m.bug == oneRefusalUnseats && heard&s.bound&m.old.disks != 0 {
			return as(candidate, "steps down")
		}
	case preparesNew:
		s.bound |= heard
		if m.new.canRead(heard) && (s.begun || m.old.canLead(heard)) {
			return as(leadsNew, "binds them, and leads in the new configuration")
		}
		return as(candidate, "binds them, and is not elected")
	case leadsNew:
		if !m.new.canWrite(heard) {
			return as(candidate, "steps down")
		}
		if !s.begun {
			s.begun = true
			return s, "has Began chosen"
		}
	}
	return s, ""
}

// isReady reports whether max(Read, Write) disks of both configurations answer. Without the old ones phase 1 fails,
// and binds the disks with which a leader of the old configuration could have gone on.
func (m *electionModel) isReady(heard set) bool {
	return m.bug == standsUnready || m.new.canLead(heard) && (m.old.canLead(heard) || m.bug == movesWithoutOldDisks)
}

func (m *electionModel) isLastResort(s electionState, heard set) bool {
	if m.bug == silenceCountsAsBound {
		return !m.old.canLead(heard &^ s.bound)
	}
	return m.lastResort && !m.old.canLead(^(heard & s.bound))
}

// chooses reports whether the proposer leads, with Write disks that accept.
func (m *electionModel) chooses(s electionState) bool {
	living := m.living(s)
	return s.role == leadsOld && m.old.canWrite(living&^s.bound) || s.role == leadsNew && m.new.canWrite(living)
}

func (m *electionModel) isGoal(s electionState) bool {
	_, what := m.act(s, m.living(s))
	return what == "" && m.chooses(s) && (s.begun || m.claim != alwaysBegins)
}

func (m *electionModel) owesProgress(s electionState) bool {
	living := m.living(s)
	switch m.claim {
	case whenPossible:
		inNew := m.new.canLead(living) && (s.begun || m.old.canLead(living))
		inOld := m.old.canLead(living&^s.bound) && s.role != preparesNew // a Prepare cannot be taken back
		return m.chooses(s) || inNew || inOld
	case unlessEverReady:
		return !s.wasReady
	}
	return true
}
