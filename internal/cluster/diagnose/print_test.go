package diagnose

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"paxos/client"
	"paxos/paxos"
)

func TestExplainNamesCertificatesThatExpireSoon(t *testing.T) {
	now := time.Date(2030, 1, 1, 0, 0, 0, 0, time.UTC)
	node := func(id paxos.NodeID, ends time.Time) []Node {
		return []Node{{NodeStatus: NodeStatus{Target: Target{ID: id},
			Health: &client.Health{CertificateEnds: ends}}}}
	}
	e := Explanation{
		Proposers: node("proposer1", time.Time{}),
		Acceptors: node("acceptor1", now.Add(ExpiryWarning)),
		Learners:  node("learner1", now.Add(ExpiryWarning+time.Second)),
		Clients:   []Node{{}},
	}
	var got []string
	e.certificateRows(func(cells ...any) { got = append(got, fmt.Sprint(cells...)) }, now)
	want := []string{"certificates: 2030-01-31 is the last day for acceptor1; see paxosctl certs renew --help"}
	if !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}
