package backup

import (
	"strings"
	"testing"

	"paxos/paxos"
)

func TestRestoreOntoFiveMachinesNeedsThreeLearners(t *testing.T) {
	var acceptors, learners []paxos.NodeID
	for _, machine := range strings.Fields("a b c d e") {
		acceptors = append(acceptors, paxos.NodeOf(machine, paxos.AcceptorRole))
		learners = append(learners, paxos.NodeOf(machine, paxos.LearnerRole))
	}
	five, three := requiredCopies(acceptors, learners), requiredCopies(acceptors[:3], learners[:3])
	if five != 3 || three != 2 {
		t.Errorf("requiredCopies = %d for five machines and %d for three, want 3 and 2", five, three)
	}
}
