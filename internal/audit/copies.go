package audit

import (
	"slices"
	"strings"

	"paxos/paxos"
)

// copies returns how many learners must hold a state that no log can rebuild. If a learner shares a machine with an
// acceptor, that is one more than the number of machines that may fail. A nil c stands for the seeds. copies does not
// call paxos.Set.Copies, because it is meant to check that function.
func (j *Judge) copies(least int, c *paxos.Configuration) int {
	acceptors, learners, quorum := j.config.Acceptors, j.config.Learners, len(j.config.Acceptors)/2+1
	if c != nil {
		acceptors, learners, quorum = nil, c.Learners, int(max(c.Read, c.Write))
		for _, disk := range c.Disks {
			acceptors = append(acceptors, disk.Acceptor)
		}
	}
	if least > 1 && slices.ContainsFunc(learners, func(id paxos.NodeID) bool {
		machine, ok := strings.CutSuffix(string(id), "-learner")
		return ok && slices.Contains(acceptors, paxos.NodeID(machine+"-acceptor"))
	}) {
		least = max(least, len(acceptors)-quorum+1)
	}
	return min(least, len(learners))
}
