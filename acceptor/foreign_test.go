package acceptor_test

import (
	"strings"
	"testing"

	"paxos/paxos"
)

// formedMessage returns another acceptor's report of its standing.
func formedMessage(standing paxos.Standing, c paxos.ClusterID) paxos.Formed {
	return paxos.Formed{Standing: standing, Current: c, Store: 5}
}

// A member regularly asks the other acceptors for their standing (paxos.Form). If a quorum of them are members of one
// other cluster, the disk is misplaced, and is barred from voting.
func TestDiskOfAnotherClusterNeverVotesAndSaysWhy(t *testing.T) {
	a, other := newMember("a1"), paxos.ClusterID{2}
	wasAsked := map[paxos.NodeID]bool{}
	for range 1000 {
		for _, e := range a.Tick().Send {
			if _, ok := e.Message.(paxos.Form); ok {
				wasAsked[e.To] = true
			}
		}
	}
	if !wasAsked["a2"] || !wasAsked["a3"] {
		t.Fatalf("the member did not ask all others for their standing: %v", wasAsked)
	}
	step(a, "a2", formedMessage(paxos.Member, other))
	step(a, "a2", formedMessage(paxos.Member, other))
	if a.Barred() {
		t.Error("barred by one acceptor of another cluster, want a quorum")
	}
	step(a, "a3", formedMessage(paxos.Member, paxos.ClusterID{3}))
	if a.Barred() {
		t.Error("barred by two acceptors of two different clusters")
	}
	out := step(a, "a3", formedMessage(paxos.Member, other))
	if !a.Barred() || !strings.Contains(a.WhyNotVoting(), other.String()) || len(out.Persist) > 0 {
		t.Fatalf("a quorum is in another cluster: reason %q, effects %+v; want barred, no write", a.WhyNotVoting(), out)
	}
	wantNack(t, step(a, "p1", paxos.Prepare{Ballot: ballot(9, "p1"), First: 1}),
		paxos.Nack{Ballot: ballot(9, "p1"), Reason: paxos.NotMember, Floor: 1})
}

func TestVotesOfALargeTurnAreSplitIntoPages(t *testing.T) {
	cfg := configOf("a1")
	cfg.PageBytes = 250
	a := newMemberWith(cfg)
	for slot := range paxos.Slot(9) {
		step(a, "p1", accept(ballot(5, "p1"), proposal(slot+1, strings.Repeat("x", 100))))
	}
	votes := map[paxos.NodeID]int{}
	for _, e := range a.Flush().Send {
		m := e.Message.(paxos.Learn)
		size := 0
		for _, v := range m.Votes {
			if v.Value != nil {
				size += v.Value.Size()
			}
		}
		if len(m.Votes) > 1 && size > cfg.PageBytes {
			t.Errorf("a Learn with %d bytes of values, a page has %d", size, cfg.PageBytes)
		}
		votes[e.To] += len(m.Votes)
	}
	if votes["l1"] != 9 || votes["l2"] != 9 {
		t.Errorf("votes per learner = %v, want 9 each", votes)
	}
	if again := a.Flush(); len(again.Send) > 0 {
		t.Errorf("votes sent again: %+v", again.Send)
	}
}
