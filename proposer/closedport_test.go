package proposer_test

import (
	"testing"

	"paxos/paxos"
	"paxos/proposer"
)

// closedPortWait returns how many ticks pass before the proposer campaigns, or -1 if it never does. The election
// timeout is 80 ticks. The acceptors in portClosedAt find the leader's port closed; the others still hear the leader.
func closedPortWait(t *testing.T, seed uint64, lostElections int, portClosedAt ...paxos.NodeID) int {
	t.Helper()
	cfg := configOf("p1", 7)
	cfg.Seed, cfg.ElectionTicks = seed, 80
	f := &fixture{t: t, p: proposer.New(cfg)}
	silence := map[paxos.NodeID]uint32{"a1": 0, "a2": 0, "a3": 0}
	f.tickWithSurveys(5, silence)
	for range lostElections {
		f.campaignAfterSilence(80)
		f.deliver("a1", paxos.Nack{Ballot: f.ballot, Reason: paxos.Preempted,
			Promise: paxos.Ballot{Number: f.ballot.Number + 1, Proposer: "p9"}})
	}
	for _, id := range portClosedAt {
		silence[id] = paxos.NobodyListens
	}
	for n := range 1000 {
		f.tickWithSurveys(1, silence)
		if f.p.Status().Phase == proposer.Preparing {
			return n
		}
	}
	return -1
}

func (f *fixture) campaignAfterSilence(silent uint32) {
	f.t.Helper()
	for range 4000 {
		f.tickWithSurveys(1, map[paxos.NodeID]uint32{"a1": silent, "a2": silent, "a3": silent})
		if f.p.Status().Phase == proposer.Preparing {
			return
		}
	}
	f.t.Fatal("the proposer never campaigns")
}

func TestClosedPortAtAQuorumShortensTheBackoff(t *testing.T) {
	waits, longest := map[int]bool{}, 0
	for seed := range uint64(60) {
		n := closedPortWait(t, seed, 0, "a1", "a3")
		if n < 0 {
			t.Fatal("a quorum finds the leader's port closed, and the proposer does not campaign")
		}
		waits[n], longest = true, max(longest, n)
	}
	if longest > 80/8+3 {
		t.Errorf("it waited up to %d ticks; an election timeout is 80", longest)
	}
	if len(waits) < 5 {
		t.Errorf("waits of %v ticks vary too little to prevent a duel", waits)
	}
}

func TestClosedPortAtOneAcceptorStartsNoCampaign(t *testing.T) {
	if n := closedPortWait(t, 1, 0, "a2"); n >= 0 {
		t.Errorf("campaigned after %d ticks, though two of three acceptors hear the leader", n)
	}
}

func TestAClosedPortDoesNotEndTheBackOff(t *testing.T) {
	longest := 0
	for seed := range uint64(20) {
		longest = max(longest, closedPortWait(t, seed, 5, "a1", "a2", "a3"))
	}
	if longest < 80 {
		t.Errorf("after five lost elections it waits %d ticks at most: duels would not end", longest)
	}
}

func TestWaitStaysRandomWithAShortTimeout(t *testing.T) {
	waits := map[int]bool{}
	for seed := range uint64(20) {
		cfg := configOf("p1", 7)
		cfg.Seed, cfg.ElectionTicks = seed, 5
		f := &fixture{t: t, p: proposer.New(cfg)}
		n := 0
		for ; f.p.Status().Phase != proposer.Preparing && n < 100; n++ {
			f.tickWithSurveys(1, map[paxos.NodeID]uint32{"a1": paxos.NobodyListens, "a2": paxos.NobodyListens})
		}
		waits[n] = true
	}
	if len(waits) < 2 {
		t.Errorf("all seeds wait the same time: %v", waits)
	}
}
