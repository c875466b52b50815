package learner_test

import (
	"testing"

	"paxos/learner"
	"paxos/paxos"
)

// A learner that gets too few votes follows the learner that last helped it, here l2: it asks l2 for each new slot at
// once, without waiting for the next regular pull.
func TestFollowAsksAnotherLearnerWhileVotesAreMissing(t *testing.T) {
	f := newFixtureWith(t, &machine{}, func(c *learner.Config) { c.FollowTicks = pullTicks })
	wantRequests := func(when string, want int) {
		t.Helper()
		f.collect(f.l.Flush())
		if got := takeSent[paxos.CatchUp](f); len(got["l2"]) != want || len(got) > want {
			t.Fatalf("%s: the requests are %v, want %d to l2", when, got, want)
		}
	}
	answer := func(slot paxos.Slot) {
		entry := paxos.Entry{Slot: slot, Ballot: ballot(1), Value: value("x")}
		f.deliver("l2", paxos.Chosen{First: slot, Watermark: slot + 1, Entries: []paxos.Entry{entry}})
	}
	f.learn("a1", vote(1, ballot(1), "x"))
	wantRequests("at the first vote", 0)
	f.tick(pullTicks)
	wantRequests("at the first pull", 1)
	answer(1)
	wantRequests("while idle", 0)

	f.learn("a1", vote(2, ballot(1), "x"))
	wantRequests("at the next vote", 1)
	wantRequests("before the answer", 0)
	f.deliver("l2", paxos.Chosen{First: 2, Watermark: 2})
	wantRequests("after an empty answer", 0)
	f.tick(1)
	wantRequests("a tick after an empty answer", 1)
	answer(2)

	f.chooseSlots(3)
	f.learn("a1", vote(4, ballot(1), "x"))
	wantRequests("after a quorum of votes", 0)
	f.wantApplied("1:x", "2:x", "3:s3")
}
