package diagnose

import (
	"fmt"
	"strings"

	"paxos/paxos"
)

// BrokenInvariant returns what a learner saw that made it stop for good, or "" if that is not known of this node.
func (n NodeStatus) BrokenInvariant() string {
	_, what, _ := strings.Cut(n.Problem, fmt.Sprintf("%s %s: ", paxos.BrokenInvariant, n.ID))
	return what
}

// suggestInspection warns of learners that have seen a broken invariant. Their directories may hold the only right
// state, so it names no command that starts or replaces them.
func (e *Explanation) suggestInspection() {
	for _, x := range e.Learners {
		if what := x.BrokenInvariant(); what != "" {
			e.add("", fmt.Sprintf("do not restart or empty %s, which has seen a broken invariant: %s", x.ID, what))
		}
	}
}
