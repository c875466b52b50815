package members

// electionModel is a proposer during a change of acceptors (disks), from the command Configure, which adds the new
// configuration, to the command Began, after which the old disks are not needed (docs/design/membership.md). It has no
// slots. A disk is either bound or not: a bound disk has promised in the new configuration, and refuses all ballots of
// the old one. canRead, canWrite and canLead test for a quorum of phase 1, of phase 2, and of both.
//
// The proposer's rule is a function of the disks that answer it. In an optional step, any subset of the living disks
// answers; a disk that does not know the new configuration yet counts as silent. Eventually all living disks answer,
// and then the proposer's next step is determined. So a goal that can be reached will be reached.
type electionModel struct {
	old, new    quorums
	mortalDisks set // disks that may die permanently, at any moment
	claim       progressClaim
	// lastResort makes the proposer also campaign in the new configuration when the disks that are not known to be
	// bound are too few for an old quorum.
	lastResort bool
	bug        bug
}

// A progressClaim says in which states progress is required.
type progressClaim int

const (
	// whenPossible: values are chosen if any rule could have them chosen by the living disks.
	whenPossible progressClaim = iota
	// unlessEverReady: values are chosen, as long as a quorum of the new configuration has never answered.
	unlessEverReady
	// alwaysChooses: values are chosen.
	alwaysChooses
	// alwaysBegins: the new configuration begins, and values are chosen in it.
	alwaysBegins
)

// role is what the proposer is doing: it waits to campaign, leads in the old configuration, runs phase 1 in the new
// one, or leads in the new one.
type role uint8

const (
	candidate role = iota
	leadsOld
	preparesNew
	leadsNew
)

// electionState is the state of the proposer and the disks. wasReady is set once a quorum of the new configuration has
// answered the proposer, and begun once the command Began is chosen.
type electionState struct {
	role        role
	dead, bound set
	prepared    bool // a Prepare of the new configuration was sent, and may arrive at any time
	wasReady    bool
	begun       bool
}

func (m *electionModel) start() electionState           { return electionState{role: leadsOld} }
func (m *electionModel) violation(electionState) string { return "" }
func (m *electionModel) aliveDisks(s electionState) set { return (m.old.disks | m.new.disks) &^ s.dead }

func (m *electionModel) steps(s electionState, next stepFunc[electionState]) {
	alive := m.aliveDisks(s)
	for answering := range alive.subsets() {
		if t, action := m.act(s, answering); action != "" {
			t.wasReady = t.wasReady || m.new.canLead(answering)
			next(answering == alive, t, "%v answer, and the proposer %s", answering, action)
		}
	}
	for d := range alive.members() {
		if t := s; m.mortalDisks.has(d) {
			t.dead |= singleton(d)
			next(optional, t, "disk %v dies", singleton(d))
		}
		if t := s; s.prepared {
			t.bound |= singleton(d)
			next(optional, t, "disk %v promises in the new configuration", singleton(d))
		}
	}
	if t := s; m.old.canLead(s.bound) && m.new.canLead(s.bound) {
		t.begun = true
		next(optional, t, "Began of another leader is applied")
	}
	s.role = candidate
	next(optional, s, "the proposer restarts")
}

// act is the proposer's rule. It returns the next state and a description, which is "" if the proposer does nothing.
func (m *electionModel) act(s electionState, answering set) (electionState, string) {
	become := func(r role, action string) (electionState, string) {
		s.role, s.prepared = r, s.prepared || r == preparesNew
		return s, action
	}
	switch s.role {
	case candidate:
		if s.begun || m.isReady(answering) || m.isLastResort(s, answering) {
			return become(preparesNew, "campaigns in the new configuration")
		}
		if m.old.canLead(answering &^ s.bound) {
			return become(leadsOld, "leads in the old configuration")
		}
	case leadsOld:
		if m.isReady(answering) {
			return become(preparesNew, "moves to the new configuration")
		}
		if s.begun || !m.old.canWrite(answering) ||
			m.bug == oneRefusalEndsLeadership && answering&s.bound&m.old.disks != 0 {
			return become(candidate, "steps down")
		}
	case preparesNew:
		s.bound |= answering
		if m.new.canRead(answering) && (s.begun || m.old.canLead(answering)) {
			return become(leadsNew, "gets their promises, and leads in the new configuration")
		}
		return become(candidate, "gets their promises, but is not elected")
	case leadsNew:
		if !m.new.canWrite(answering) {
			return become(candidate, "steps down")
		}
		if !s.begun {
			s.begun = true
			return s, "gets Began chosen"
		}
	}
	return s, ""
}

// isReady reports whether max(Read, Write) disks of both configurations answer. Without the old disks, phase 1 would
// fail after binding disks that a leader of the old configuration could have kept using.
func (m *electionModel) isReady(answering set) bool {
	return m.bug == campaignsUnready || m.new.canLead(answering) &&
		(m.old.canLead(answering) || m.bug == movesWithoutOldDisks)
}

// isLastResort reports whether the proposer gives up the old configuration, because too few disks are left for an old
// quorum without those that answer as bound. It does so only if electionModel.lastResort is set.
func (m *electionModel) isLastResort(s electionState, answering set) bool {
	if m.bug == silenceCountsAsBound {
		return !m.old.canLead(answering &^ s.bound)
	}
	return m.lastResort && !m.old.canLead(^(answering & s.bound))
}

// chooses reports whether the proposer can get values chosen: it leads, and Write disks accept.
func (m *electionModel) chooses(s electionState) bool {
	alive := m.aliveDisks(s)
	return s.role == leadsOld && m.old.canWrite(alive&^s.bound) || s.role == leadsNew && m.new.canWrite(alive)
}

func (m *electionModel) isGoal(s electionState) bool {
	_, action := m.act(s, m.aliveDisks(s))
	return action == "" && m.chooses(s) && (s.begun || m.claim != alwaysBegins)
}

func (m *electionModel) requiresProgress(s electionState) bool {
	alive := m.aliveDisks(s)
	switch m.claim {
	case whenPossible:
		inNew := m.new.canLead(alive) && (s.begun || m.old.canLead(alive))
		inOld := m.old.canLead(alive&^s.bound) && s.role != preparesNew // a Prepare cannot be taken back
		return m.chooses(s) || inNew || inOld
	case unlessEverReady:
		return !s.wasReady
	}
	return true
}
