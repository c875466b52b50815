package audit

import (
	"slices"
	"strings"

	"paxos/paxos"
)

// requiredCopies returns how many learners must have a state in a snapshot before the log that rebuilds it may be lost.
// That is normally minimum. If minimum is above 1 and a learner shares a machine with an acceptor, it is at least one
// more than the number of machines that may fail. It never exceeds the number of learners. A nil c stands for the
// initial members. The function does not call paxos.Set.Copies, because it is meant to check that function.
func (j *Judge) requiredCopies(minimum int, c *paxos.Configuration) int {
	acceptors, learners, quorum := j.seeds.Acceptors, j.seeds.Learners, len(j.seeds.Acceptors)/2+1
	if c != nil {
		acceptors, learners, quorum = nil, c.Learners, int(max(c.Read, c.Write))
		for _, disk := range c.Disks {
			acceptors = append(acceptors, disk.Acceptor)
		}
	}
	if minimum > 1 && slices.ContainsFunc(learners, func(id paxos.NodeID) bool {
		machine, ok := strings.CutSuffix(string(id), "-learner")
		return ok && slices.Contains(acceptors, paxos.NodeID(machine+"-acceptor"))
	}) {
		minimum = max(minimum, len(acceptors)-quorum+1)
	}
	return min(minimum, len(learners))
}
