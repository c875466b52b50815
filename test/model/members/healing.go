package members

// healingModel checks the replacement of lost disks. It has three acceptor ids, each with two processes that have a
// disk each. One disk is the member, and the other waits to replace it or has left the cluster. A replacement is one
// step, the command Configure; ballotModel shows that it is safe, and why votes must be counted by disk.
type healingModel struct {
	// emptiesRemovedDisks empties every disk that has left the cluster, as happens to a pod's temporary volume.
	emptiesRemovedDisks bool
	bug                 bug
}

type standing uint8

const (
	waiting standing = iota
	member
	hasLeft
)

type process struct {
	standing standing
	runs     bool
}

type acceptorID struct {
	processes [2]process
	stream    uint8 // for the bug oneStreamForAnID: the one process that receives the id's messages
}

type healingState [3]acceptorID

func (m *healingModel) start() healingState {
	id := acceptorID{processes: [2]process{{member, true}, {waiting, false}}}
	return healingState{id, id, id}
}

// violation finds nothing, because this model checks only progress: see requiresProgress and isGoal.
func (m *healingModel) violation(healingState) string { return "" }

// answering returns the ids for which a process with this standing answers.
func (m *healingModel) answering(s healingState, want standing) set {
	var ids set
	for i, id := range s {
		for p, proc := range id.processes {
			hasStream := m.bug != oneStreamForAnID || int(id.stream) == p || !id.processes[1-p].runs
			if proc == (process{want, true}) && hasStream {
				ids |= singleton(i)
			}
		}
	}
	return ids
}

// replaceable returns the ids whose member disk may be replaced: that disk is silent, the id's other disk is waiting,
// and two other members answer.
func (m *healingModel) replaceable(s healingState) set {
	members := m.answering(s, member)
	switch {
	case members.size() < 2:
		return 0
	case m.bug == healsAVotingDisk:
		return m.answering(s, waiting)
	}
	return m.answering(s, waiting) &^ members
}

// steps passes each possible step from s to next. A guaranteed step is one that the nodes take sooner or later. An
// optional step, such as a crash, may never happen. Emptying a disk is guaranteed only with emptiesRemovedDisks.
func (m *healingModel) steps(s healingState, next stepFunc[healingState]) {
	replaceable := m.replaceable(s)
	for i, id := range s {
		for p, proc := range id.processes {
			t := s
			t[i].processes[p].runs = !proc.runs
			next(optional, t, "process %d of %v runs: %v", p, singleton(i), !proc.runs)
			if t := s; m.bug == oneStreamForAnID && proc.runs {
				t[i].stream = uint8(p)
				next(optional, t, "the stream of %v goes to process %d", singleton(i), p)
			}
			if t := s; proc.standing == waiting && replaceable.has(i) {
				t[i].processes[p].standing, t[i].processes[1-p].standing = member, hasLeft
				next(guaranteed, t, "Configure lists the disk of process %d of %v", p, singleton(i))
			}
			if t := s; proc.standing == hasLeft {
				t[i].processes[p].standing = waiting
				next(stepKind(m.emptiesRemovedDisks), t, "the disk of process %d of %v is emptied, and waits", p,
					singleton(i))
			}
		}
	}
}

// requiresProgress reports whether two member disks are running.
func (m *healingModel) requiresProgress(s healingState) bool {
	return (&healingModel{}).answering(s, member).size() >= 2
}

// isGoal reports whether a quorum answers, and no further step is guaranteed to happen: replacements have ended.
func (m *healingModel) isGoal(s healingState) bool {
	settled := true
	m.steps(s, func(kind stepKind, _ healingState, _ string, _ ...any) { settled = settled && kind != guaranteed })
	return settled && m.answering(s, member).size() >= 2
}
