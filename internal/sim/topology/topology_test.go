package topology

import (
	"slices"
	"strings"
	"testing"

	"paxos/paxos"
)

// wantConnected lists, for each topology, the nodes that can lead in the end. It is written out separately from the
// lists of links, to check them.
var wantConnected = map[string]string{
	"quorum-loss":          "proposer2",
	"constrained-election": "proposer2",
	"chain":                "proposer2 proposer3 proposer4",
	"triangle":             "proposer1 proposer2 proposer3",
	"duels":                "proposer2 proposer3 proposer4 proposer5",
	"deaf-leader":          "proposer2 proposer3",
	"mute-leader":          "proposer2 proposer3",
	"half-deaf-leader":     "proposer2 proposer3",
	"bridge":               "proposer3",
	"deaf-and-mute":        "proposer1",
}

func joinIDs(ids []paxos.NodeID) string {
	var words []string
	for _, id := range ids {
		words = append(words, string(id))
	}
	return strings.Join(words, " ")
}

func TestEachTopologyLeavesAQuorumToTheExpectedNodes(t *testing.T) {
	for _, topology := range All() {
		want, known := wantConnected[topology.Name]
		if got := joinIDs(topology.QuorumConnected()); !known || got != want {
			t.Errorf("%s: %q are quorum-connected, want %q", topology.Name, got, want)
		}
		delete(wantConnected, topology.Name)
	}
	if len(wantConnected) > 0 {
		t.Errorf("All() lacks these topologies: %v", wantConnected)
	}
}

func TestTheLeaderHasAQuorumUntilTheLastStep(t *testing.T) {
	for _, topology := range All() {
		topology.Steps = topology.Steps[:len(topology.Steps)-1]
		if !topology.LeaderStays() {
			t.Errorf("%s: the leader loses its quorum before the last step", topology.Name)
		}
	}
}

func TestLinksAreCutOnceAndBetweenExistingNodes(t *testing.T) {
	for _, topology := range All() {
		var all []paxos.NodeID
		for k := 1; k <= topology.Proposers; k++ {
			all = append(all, proposer(k))
		}
		for k := 1; k <= topology.Acceptors; k++ {
			all = append(all, acceptor(k))
		}
		seen := map[Link]bool{}
		for _, l := range topology.Cut() {
			if seen[l] || l.From == l.To || !slices.Contains(all, l.From) || !slices.Contains(all, l.To) {
				t.Errorf("%s: link %v is cut twice, is a loop, or names an unknown node", topology.Name, l)
			}
			seen[l] = true
		}
		if topology.About == "" || len(seen) == 0 {
			t.Errorf("%s: %d links are cut and About = %q, want links and a text",
				topology.Name, len(seen), topology.About)
		}
	}
}

func TestTopologyHasTheSameShapeForAnyLeader(t *testing.T) {
	for _, topology := range All() {
		for k := 1; k <= topology.Proposers; k++ {
			led := topology.LedBy(proposer(k))
			if slices.Contains(led.QuorumConnected(), proposer(k)) != topology.LeaderStays() || len(led.QuorumConnected()) != len(topology.QuorumConnected()) {
				t.Errorf("%s led by %s: wrong quorum-connected proposers %v",
					topology.Name, proposer(k), led.QuorumConnected())
			}
			if back := led.LedBy(proposer(k)); !slices.EqualFunc(back.Steps, topology.Steps, slices.Equal) {
				t.Errorf("%s: swapping the leader with %s twice does not restore the topology",
					topology.Name, proposer(k))
			}
		}
	}
}
