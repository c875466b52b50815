package assembly

import (
	"slices"
	"testing"
	"time"

	"paxos/paxos"
)

const nextRelease = paxos.OldestVersion + 1

func wantProposal(t *testing.T, r *raiser, want paxos.Number) {
	t.Helper()
	var got paxos.Number
	if raise := r.proposal(); raise != nil {
		got = raise.Version
	}
	if got != want {
		t.Fatalf("version %d is proposed, want %d; status: %+v", got, want, r.status())
	}
}

func TestRaiserWaitsUntilAllNodesHaveLongReadTheNextVersion(t *testing.T) {
	r, now := newRaiser(nextRelease, time.Minute), time.Now()
	observe := func(later time.Duration, reads paxos.Number) {
		now = now.Add(later)
		r.observe(paxos.OldestVersion, map[paxos.NodeID]paxos.Number{"l1": nextRelease, "a1": reads}, now)
	}
	observe(0, nextRelease)
	for _, reads := range []paxos.Number{paxos.OldestVersion, 0} { // a1 goes back, or is silent
		observe(time.Hour, reads)
		if wantProposal(t, r, 0); !slices.Equal(r.status().Missing, []paxos.NodeID{"a1"}) {
			t.Errorf("a1 reads %d, and the status is %+v", reads, r.status())
		}
	}
	observe(0, nextRelease)
	observe(time.Minute-time.Second, nextRelease)
	wantProposal(t, r, 0)
	observe(time.Second, nextRelease)
	wantProposal(t, r, nextRelease)
	r.observe(nextRelease, nil, now)
	wantProposal(t, r, 0)
}

func TestRaiserWithoutADelayWaitsForARequest(t *testing.T) {
	r, now := newRaiser(nextRelease, 0), time.Now()
	r.observe(paxos.OldestVersion, nil, now)
	r.observe(paxos.OldestVersion, nil, now.Add(time.Hour))
	wantProposal(t, r, 0)
	first, second := r.request(nextRelease), r.request(nextRelease)
	first()
	wantProposal(t, r, nextRelease)
	second()
	wantProposal(t, r, 0)
}

// A learner that replays its log passes through the old versions, whichever version the cluster has.
func TestRaiserProposesNothingForAnOldState(t *testing.T) {
	r, now := newRaiser(nextRelease, time.Minute), time.Now()
	r.observe(paxos.FirstVersion, nil, now)
	r.observe(paxos.FirstVersion, nil, now.Add(time.Hour))
	wantProposal(t, r, 0)
}
