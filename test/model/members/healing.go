package members

// healingModel is three acceptor ids, each with two processes that have a disk each. A replacement is one step;
// ballotModel shows that it is safe, and why votes must be counted by disk.
type healingModel struct {
	// emptiesLeft lets something, such as a pod's volume that does not outlive it, empty each disk that has left.
	emptiesLeft bool
	bug         bug
}

type standing uint8

const (
	waiting standing = iota
	member
	left
)

type process struct {
	standing standing
	runs     bool
}

type acceptorID struct {
	processes [2]process
	stream    uint8 // the process that gets all messages, if an id has one stream
}

type healingState [3]acceptorID

func (m *healingModel) start() healingState {
	id := acceptorID{processes: [2]process{{member, true}, {waiting, false}}}
	return healingState{id, id, id}
}

func (m *healingModel) violation(healingState) string { return "" }

// heard returns the ids of which a process with this standing answers.
func (m *healingModel) heard(s healingState, as standing) set {
	var ids set
	for i, id := range s {
		for p, proc := range id.processes {
			hasStream := m.bug != oneStreamForAnID || int(id.stream) == p || !id.processes[1-p].runs
			if proc == (process{as, true}) && hasStream {
				ids |= only(i)
			}
		}
	}
	return ids
}

// replaceable returns the ids whose listed disk is silent, whose other disk waits, and for which two others answer.
func (m *healingModel) replaceable(s healingState) set {
	members := m.heard(s, member)
	switch {
	case members.size() < 2:
		return 0
	case m.bug == healsAVotingDisk:
		return m.heard(s, waiting)
	}
	return m.heard(s, waiting) &^ members
}

func (m *healingModel) steps(s healingState, next stepFunc[healingState]) {
	replaceable := m.replaceable(s)
	for i, id := range s {
		for p, proc := range id.processes {
			t := s
			t[i].processes[p].runs = !proc.runs
			next(chance, t, "process %d of %v runs: %v", p, only(i), !proc.runs)
			if t := s; m.bug == oneStreamForAnID && proc.runs {
				t[i].stream = uint8(p)
				next(chance, t, "the stream of %v goes to process %d", only(i), p)
			}
			if t := s; proc.standing == waiting && replaceable.has(i) {
				t[i].processes[p].standing, t[i].processes[1-p].standing = member, left
				next(rule, t, "Configure lists the disk of process %d of %v", p, only(i))
			}
			if t := s; proc.standing == left {
				t[i].processes[p].standing = waiting
				next(stepKind(m.emptiesLeft), t, "the disk of process %d of %v is emptied, and waits", p, only(i))
			}
		}
	}
}

// owesProgress reports whether two listed disks run.
func (m *healingModel) owesProgress(s healingState) bool {
	return (&healingModel{}).heard(s, member).size() >= 2
}

// isGoal reports whether a quorum answers, and the rules change nothing any more.
func (m *healingModel) isGoal(s healingState) bool {
	settled := true
	m.steps(s, func(kind stepKind, _ healingState, _ string, _ ...any) { settled = settled && kind != rule })
	return settled && m.heard(s, member).size() >= 2
}
