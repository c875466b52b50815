package ctl

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"paxos/client"
	"paxos/paxos"
)

func TestExplainNamesCertificatesThatEndSoon(t *testing.T) {
	now := time.Date(2030, 1, 1, 0, 0, 0, 0, time.UTC)
	node := func(id paxos.NodeID, ends time.Time) []explained {
		return []explained{{nodeStatus: nodeStatus{target: target{ID: id},
			Health: &client.Health{CertificateEnds: ends}}}}
	}
	e := explanation{
		Proposers: node("proposer1", time.Time{}),
		Acceptors: node("acceptor1", now.Add(endsSoon)),
		Learners:  node("learner1", now.Add(endsSoon+time.Second)),
		Clients:   []explained{{}},
	}
	var got []string
	e.certificateRows(func(cells ...any) { got = append(got, fmt.Sprint(cells...)) }, now)
	want := []string{"certificates: 2030-01-31 is the last day for acceptor1; see paxosctl certs renew --help"}
	if !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}
