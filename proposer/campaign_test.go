package proposer_test

import (
	"testing"

	"paxos/paxos"
	"paxos/proposer"
)

// loseElections makes the proposer campaign and lose n times.
func (f *fixture) loseElections(n int) {
	f.t.Helper()
	for range n {
		b := f.campaign()
		f.deliver("a1", paxos.Nack{Ballot: b, Reason: paxos.Preempted,
			Promise: paxos.Ballot{Number: b.Number + 1, Proposer: "p9"}})
	}
}

// ticksToCampaign returns how many ticks of silence pass before the proposer campaigns.
func (f *fixture) ticksToCampaign() int {
	f.t.Helper()
	for n := range 2000 {
		f.tickWithSurveys(1, allSilent)
		if f.p.Status().Phase == proposer.Preparing {
			return n
		}
	}
	f.t.Fatal("the proposer never campaigns")
	return 0
}

func TestBackOffResetsAfterAStableLeader(t *testing.T) {
	longest := 0
	for seed := range uint64(20) {
		cfg := configOf("p1", 7)
		cfg.Seed = seed
		f := &fixture{t: t, p: proposer.New(cfg)}
		f.loseElections(6)
		f.tickWithSurveys(10*electionTicks, map[paxos.NodeID]uint32{"a1": 0, "a2": 0, "a3": 0})
		longest = max(longest, f.ticksToCampaign())
	}
	if longest > 3*electionTicks {
		t.Errorf("after a stable leader, the proposer waited %d ticks of silence; an election timeout is %d", longest,
			electionTicks)
	}
}

// A ballot's number may exceed an acceptor's promise by at most maxStep. One acceptor's promise is three such steps
// above the others'. The proposer climbs in steps until all three promise.
func TestFarHigherPromiseIsReachedInSteps(t *testing.T) {
	const maxStep = 1 << 32
	promises := map[paxos.NodeID]paxos.Number{"a1": 3 * maxStep, "a2": 5, "a3": 6}
	f := newFixture(t)
	used := map[paxos.Ballot]bool{}
	for range 10 {
		b := f.campaignWithPromises(promises)
		if used[b] {
			t.Fatalf("ballot %v is used twice", b)
		}
		used[b] = true
		promised := 0
		for _, id := range config.Acceptors {
			switch {
			case b.Number < promises[id]:
				f.deliver(id, paxos.Nack{Ballot: b, Reason: paxos.Preempted,
					Promise: paxos.Ballot{Number: promises[id], Proposer: "p9"}})
			case b.Number-promises[id] > maxStep:
				t.Fatalf("ballot %v is out of reach for %s with promise %d", b, id, promises[id])
			default:
				promises[id] = b.Number
				f.replyPromise(id, paxos.Promise{Ballot: b})
				promised++
			}
		}
		if promised == len(config.Acceptors) {
			f.wantLeading()
			return
		}
	}
	t.Fatalf("no leader after ten steps: %v", promises)
}

// campaignWithPromises answers surveys with the given promises until the proposer campaigns.
func (f *fixture) campaignWithPromises(promises map[paxos.NodeID]paxos.Number) paxos.Ballot {
	f.t.Helper()
	for range 4000 {
		for _, id := range config.Acceptors {
			m := f.surveyReply(id, electionTicks)
			m.Promise = paxos.Ballot{Number: promises[id], Proposer: "p9"}
			f.deliver(id, m)
		}
		f.tick(1)
		if f.p.Status().Phase == proposer.Preparing {
			return f.ballot
		}
	}
	f.t.Fatal("the proposer never campaigns")
	return paxos.Ballot{}
}

func TestCopyOfACommandInFlightIsRefusedAsUncertain(t *testing.T) {
	f := newFixture(t)
	f.elect()
	f.propose(1, 1)
	f.flush()
	var all []int
	for s := range maxWaiting {
		all = append(all, s+2)
	}
	for range 2 {
		f.propose(0, all...)
	}
	f.sent = nil
	f.propose(2, 1, maxWaiting+5)
	if got := takeSent[paxos.Refused](f); len(got) != 1 || !got[0].Uncertain {
		t.Errorf("command 1 is in flight: got %+v, want an uncertain refusal", got)
	}
	f.propose(3, maxWaiting+6)
	if got := takeSent[paxos.Refused](f); len(got) != 1 || got[0].Uncertain {
		t.Errorf("no command of this message is in flight: got %+v, want a certain refusal", got)
	}
}

func TestAnotherProcessWithTheSameIDMayLead(t *testing.T) {
	f := newFixture(t)
	leaderWithStart := func(start paxos.StartID) paxos.NodeID {
		for _, id := range config.Acceptors {
			m := f.surveyReply(id, 0)
			m.Led = paxos.Ballot{Number: 5, Proposer: "p1", Start: start}
			f.deliver(id, m)
		}
		f.tick(1)
		return f.p.Status().Leader
	}
	if got := leaderWithStart(99); got != "p1" {
		t.Errorf("the leader is %q, want p1 with another start id", got)
	}
	if got := leaderWithStart(7); got != "" {
		t.Errorf("the proposer mistakes its own lost ballot for the leader %q", got)
	}
}
