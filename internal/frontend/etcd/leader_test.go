package etcd

import (
	"testing"

	"paxos/internal/frontend/edge"
	"paxos/paxos"
)

// countingProposers counts how often the running proposers are listed.
type countingProposers struct {
	Proposers
	leader paxos.NodeID
	calls  int
}

func (p *countingProposers) Running() (paxos.NodeID, []paxos.NodeID) {
	p.calls++
	return p.leader, []paxos.NodeID{"proposer1", "proposer2"}
}

func TestLeaderIDIsComputedOnceForEachStatus(t *testing.T) {
	var status *edge.Status
	p := &countingProposers{}
	s := &Server{Parts: &edge.Parts{Status: func() *edge.Status { return status }}, Proposers: p}
	for leader, member := range map[paxos.NodeID]paxos.NodeID{"proposer1": "client1", "proposer2": "client2"} {
		p.leader, p.calls = leader, 0
		status = &edge.Status{Leader: "127.0.0.1:3001", Members: []edge.Member{{ID: "client1"}, {ID: "client2"}}}
		for range 2 {
			if got, want := s.leaderID(), memberID(member); got != want || p.calls != 1 {
				t.Errorf("%s leads: leaderID = %x after %d listings, want %x after one", leader, got, p.calls, want)
			}
		}
	}
}
