//go:build e2e

package e2e

import (
	"fmt"
	"strings"

	"paxos/paxos"
	"paxos/test/support/harness"
)

// drillManualRound runs the lesson of docs/guides/course.md in which a person sends the messages of a Paxos round by
// hand. It reaches the nodes through their NodePorts.
func drillManualRound(w *testEnv) {
	nodes := map[paxos.RoleName][]paxos.NodeID{
		paxos.ProposerRole: {"proposer1", "proposer2", "proposer3"},
		paxos.AcceptorRole: {"acceptor1", "acceptor2", "acceptor3"},
		paxos.LearnerRole:  {"learner1", "learner2"},
		paxos.ClientRole:   {"client1", "client2"},
	}
	address := func(id paxos.NodeID) string { return strings.TrimPrefix(nodeURL(id), "http://") }
	kubectl := fmt.Sprintf("kubectl --kubeconfig %q --context %s", kubeconfig, kubectx)
	harness.CourseLessons{Root: root, Nodes: nodes, Address: address, Kubectl: kubectl}.Run(w.t)
}
