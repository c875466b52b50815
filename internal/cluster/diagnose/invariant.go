package diagnose

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"paxos/paxos"
)

// BrokenInvariant returns the broken invariant that made a learner stop permanently, or "" if none is known.
func (n NodeStatus) BrokenInvariant() string {
	_, what, _ := strings.Cut(n.Problem, fmt.Sprintf("%s %s: ", paxos.BrokenInvariant, n.ID))
	return what
}

// suggestInspection warns of learners that have stopped at a broken invariant, or that doubt whether they have the same
// history as the acceptors. Their directories may hold the only correct state, so it suggests no command that starts or
// replaces them.
func (e *Explanation) suggestInspection() {
	for _, x := range e.Learners {
		if what := x.BrokenInvariant(); strings.HasPrefix(what, paxos.OtherHistory) {
			e.addRemedy("", fmt.Sprintf("keep the directory of %s, which has stopped: %s", x.ID, what))
			e.addRemedy("", e.historyRemedy(x))
		} else if what != "" {
			e.addRemedy("",
				fmt.Sprintf("do not restart or empty %s, which has seen a broken invariant: %s", x.ID, what))
		}
		if x.roleState.Doubt != "" {
			e.addRemedy("",
				fmt.Sprintf("start and connect all acceptors, and delete nothing: %s. Old copies of disks were "+
					"put back, and a quorum must agree on one history (%s)", x.roleState.Doubt, historyPage))
		}
	}
}

const historyPage = "docs/operate/troubleshooting.md, Old copies of disks were put back"

// historyRemedy returns the operator's options for a learner whose history differs from the quorum's.
func (e *Explanation) historyRemedy(x Node) string {
	text := fmt.Sprintf("broken.backup in the directory of %s may be the only copy of writes that the acceptors have "+
		"lost; paxosctl backup show describes it. To go on with it, stop all nodes, keep their directories, start "+
		"them with new ones, and run paxosctl restore with that file", x.ID)
	if machine := x.ID.Machine(); machine != "" {
		text += fmt.Sprintf(" and with the directory of %s, whose journal may have later writes", machine)
	}
	if slices.ContainsFunc(e.Learners, Node.ready) {
		text += fmt.Sprintf("; run paxosctl backup first, because that drops the others' later writes. To go on with "+
			"the others' history instead, keep the directory of %s, and start it with a new one",
			cmp.Or(string(x.ID.Machine()), string(x.ID)))
	}
	return fmt.Sprintf("%s (%s)", text, historyPage)
}

// historyDispute returns a sentence if diverged histories keep the acceptors from forming a quorum, and "" otherwise.
func (e *Explanation) historyDispute() string {
	hasQuorum := func(x Node) bool { return x.Health != nil && x.countAnswering() >= e.Quorum.Needed }
	i := slices.IndexFunc(e.Learners, func(x Node) bool { return x.roleState.Doubt != "" })
	if i < 0 || e.partlyUnreachable || slices.ContainsFunc(e.Proposers, hasQuorum) {
		return ""
	}
	return "no quorum agrees on one history: " + e.Learners[i].roleState.Doubt
}
