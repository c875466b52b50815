package rest

import (
	"fmt"

	"paxos/paxos"
)

// leadership is what the page reads of a proposer's state in /health.
type leadership struct {
	Leading   bool `json:"leading"`
	Answering int  `json:"acceptors_answering"`
}

// serviceSummary says whether writes and reads work, and if not, why, as far as
// the nodes' answers tell. A write needs a leader with a quorum of acceptors, and a
// learner that reports it; a read needs a learner, and a quorum unless it may be stale.
func serviceSummary(nodes []pageNode, c *paxos.Set) string {
	needed, voting := int(c.Write), 0
	leads, writes, learner := false, false, false
	for _, n := range nodes {
		switch {
		case n.Class != "ok":
		case n.Role == paxos.AcceptorRole:
			voting++
		case n.Role == paxos.LearnerRole:
			learner = true
		case n.Role == paxos.ProposerRole && n.Leads:
			leads, writes = true, writes || n.answering >= needed
		}
	}
	quorum := writes || voting >= needed
	few := fmt.Sprintf("%d of %d acceptors vote, %d are needed", voting, len(c.Disks), needed)
	switch {
	case !quorum && learner:
		return "Nothing can be written, and only stale reads work: " + few + "."
	case !quorum:
		return "Neither writes nor reads work: " + few + "."
	case !learner:
		return "Nothing can be read, and writes are not confirmed: no learner is ready."
	case writes:
		return "Writes and reads work."
	case leads:
		return "Reads work, but nothing can be written: the leader does not reach a quorum of acceptors."
	}
	return "Reads work, but nothing can be written: no proposer leads."
}
