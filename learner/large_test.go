package learner_test

import (
	"fmt"
	"testing"

	"github.com/google/go-cmp/cmp"

	"paxos/paxos"
)

// largeVote returns an acceptor's vote for a large value. Only the slot's valueSender attaches the value: the acceptor
// for which Configuration.Tells is true.
func largeVote(id paxos.NodeID, slot paxos.Slot) paxos.Vote {
	v := value(fmt.Sprint("s", slot))
	vote := paxos.Vote{Slot: slot, Ballot: ballot(1), Digest: v.Digest()}
	if config.Unformed().Tells(id, slot, true) {
		vote.Value = &v
	}
	return vote
}

// valueSender returns the one acceptor that sends a slot's value if it is large.
func valueSender(slot paxos.Slot) paxos.NodeID {
	for _, id := range config.Acceptors {
		if config.Unformed().Tells(id, slot, true) {
			return id
		}
	}
	return ""
}

// wantCatchUps checks the CatchUp requests sent since the last call, each as "receiver slot".
func (f *fixture) wantCatchUps(want ...string) {
	f.t.Helper()
	asked := []string{}
	for to, list := range takeSent[paxos.CatchUp](f) {
		for _, m := range list {
			asked = append(asked, fmt.Sprint(to, " ", m.First))
		}
	}
	if diff := cmp.Diff(append([]string{}, want...), asked); diff != "" {
		f.t.Fatalf("asked: %s", diff)
	}
	f.sent = nil
}

// Only one acceptor sends a large value. Learners wait for that acceptor while it keeps up, and otherwise ask
// another one at once.
func TestLargeValueIsAwaitedUnlessItsSenderIsBehind(t *testing.T) {
	f := newFixture(t)
	dead := valueSender(2)
	slot, applied := paxos.Slot(1), []string{}
	voteWithoutDead := func() (voter paxos.NodeID) {
		for _, id := range config.Acceptors {
			if id != dead {
				voter = id
				f.learn(id, largeVote(id, slot))
			}
		}
		applied = append(applied, fmt.Sprint(slot, ":s", slot))
		return voter
	}
	voteWithoutDead()
	f.learn(dead, largeVote(dead, slot))
	f.wantApplied(applied...)
	f.wantCatchUps()

	slot = 2
	voteWithoutDead()
	f.wantCatchUps() // the value may still arrive
	f.tick(1)
	fallback := config.Acceptors[0]
	if fallback == dead {
		fallback = config.Acceptors[1]
	}
	f.wantCatchUps(fmt.Sprint(fallback, " 2"))
	f.tick(1)
	f.sent = nil                   // ignore the regular pull
	answerFromFallback := func() { // More is set, but the learner must not ask for the next page
		v := value(fmt.Sprint("s", slot))
		f.deliver(fallback, paxos.Voted{Store: paxos.StoreIn(stores, fallback), First: slot, Next: slot + 1, More: true,
			Votes: []paxos.Vote{{Slot: slot, Ballot: ballot(1), Digest: v.Digest(), Value: &v}}})
		f.wantApplied(applied...)
	}
	answerFromFallback()
	for slot = 3; slot <= 11; slot++ {
		voteWithoutDead()
		if valueSender(slot) != dead {
			f.wantApplied(applied...)
			f.wantCatchUps()
			continue
		}
		f.wantCatchUps(fmt.Sprint(fallback, " ", slot)) // at once
		answerFromFallback()
	}
	for ; slot <= 100; slot++ { // the dead acceptor is back, but slow
		voteWithoutDead()
		waits := len(takeSent[paxos.CatchUp](f)) == 0
		// After it was late, a sender must send 24 votes before the learner waits for it again.
		if penaltyOver := slot > 11+24; valueSender(slot) == dead && waits != penaltyOver {
			t.Fatalf("slot %d: waits for the slow sender = %v, want %v", slot, waits, penaltyOver)
		}
		f.learn(dead, largeVote(dead, slot))
		f.wantApplied(applied...)
	}
}
