package node_test

import (
	"slices"
	"testing"
	"time"

	"paxos/internal/node"
	"paxos/paxos"
)

// nextRelease is the cluster version to which these tests upgrade.
const nextRelease = paxos.OldestVersion + 1

func wantProposal(t *testing.T, r *node.Raiser, want paxos.Number) {
	t.Helper()
	var got paxos.Number
	if raise := r.Proposal(); raise != nil {
		got = raise.Version
	}
	if got != want {
		t.Fatalf("version %d is proposed, want %d; status: %+v", got, want, r.Status())
	}
}

func TestRaiserWaitsForAllNodesAndThenForTheDelay(t *testing.T) {
	r, now := node.NewRaiser(nextRelease, time.Minute), time.Now()
	observe := func(elapsed time.Duration, maxReadable paxos.Number) {
		now = now.Add(elapsed)
		r.Observe(paxos.OldestVersion, map[paxos.NodeID]paxos.Number{"l1": nextRelease, "a1": maxReadable}, now)
	}
	observe(0, nextRelease)
	for _, maxReadable := range []paxos.Number{paxos.OldestVersion, 0} { // a1 is downgraded, or does not answer
		observe(time.Hour, maxReadable)
		if wantProposal(t, r, 0); !slices.Equal(r.Status().Missing, []paxos.NodeID{"a1"}) {
			t.Errorf("a1 supports version %d: status = %+v, want a1 in Missing", maxReadable, r.Status())
		}
	}
	observe(0, nextRelease)
	observe(time.Minute-time.Second, nextRelease)
	wantProposal(t, r, 0)
	observe(time.Second, nextRelease)
	wantProposal(t, r, nextRelease)
	r.Observe(nextRelease, nil, now)
	wantProposal(t, r, 0)
}

func TestRaiserWithoutADelayWaitsForARequest(t *testing.T) {
	r, now := node.NewRaiser(nextRelease, 0), time.Now()
	r.Observe(paxos.OldestVersion, nil, now)
	r.Observe(paxos.OldestVersion, nil, now.Add(time.Hour))
	wantProposal(t, r, 0)
	first, second := r.Request(nextRelease), r.Request(nextRelease)
	first()
	wantProposal(t, r, nextRelease)
	second()
	wantProposal(t, r, 0)
}

// A learner that replays its log passes through the old versions, whichever version the cluster has.
func TestRaiserProposesNothingForAnOldState(t *testing.T) {
	r, now := node.NewRaiser(nextRelease, time.Minute), time.Now()
	r.Observe(paxos.FirstVersion, nil, now)
	r.Observe(paxos.FirstVersion, nil, now.Add(time.Hour))
	wantProposal(t, r, 0)
}
