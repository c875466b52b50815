package learner_test

import (
	"slices"
	"testing"

	"paxos/learner"
	"paxos/paxos"
)

// newFixtureWithLinks returns a learner whose links all have the state given by link. Raising Losses reports a lost
// message. A link is busy delivering values while Calm, the time since it last did, is below the timeout Patience.
func newFixtureWithLinks(t *testing.T, link *paxos.Link) *fixture {
	return newFixtureWith(t, &machine{}, func(c *learner.Config) {
		c.Links = func(paxos.NodeID) paxos.Link { return *link }
	})
}

// wantValuesFrom checks which nodes were asked for values since the last call, and that no Finish was sent.
func (f *fixture) wantValuesFrom(want ...paxos.NodeID) {
	f.t.Helper()
	var asked []paxos.NodeID
	for _, e := range f.sent {
		if m, ok := e.Message.(paxos.CatchUp); ok && !m.Digests || e.Message.Kind() == paxos.KindFinish {
			asked = append(asked, e.To)
		}
	}
	if f.sent = nil; !slices.Equal(asked, want) {
		f.t.Fatalf("asked %v, want %v", asked, want)
	}
}

func TestLearnerFetchesEachValueFromOneNodeUntilItIsLost(t *testing.T) {
	link := paxos.Link{Losses: 1, Patience: finishTicks, Calm: 1000}
	f := newFixtureWithLinks(t, &link)
	f.tick(pullTicks)
	f.deliver("l2", paxos.Chosen{First: 1, Watermark: 3, Floor: 3})
	f.wantValuesFrom("l2")
	page := func(id paxos.NodeID, first paxos.Slot, votes ...paxos.Vote) {
		f.deliver(id, paxos.Voted{Store: paxos.StoreIn(stores, id), First: first, Votes: votes})
	}
	one, two := vote(1, ballot(1), "s1"), vote(2, ballot(1), "s2")
	for _, id := range config.Acceptors {
		page(id, 1, withoutValue(one), withoutValue(two))
	}
	link.Calm = 0
	f.tick(5 * finishTicks)
	f.wantValuesFrom("a1")
	page("a1", 1, one)
	f.wantValuesFrom("a1")
	link.Losses++
	f.tick(pullTicks)
	f.deliver("l2", paxos.Chosen{First: 2, Watermark: 3, Floor: 3})
	f.wantValuesFrom("l2", "a2")
	page("a2", 2, two)
	f.wantApplied("1:s1", "2:s2")
}

func TestLearnerWaitsForAValueWhileItsLinkMakesProgress(t *testing.T) {
	link := paxos.Link{Losses: 1, Patience: finishTicks}
	f := newFixtureWithLinks(t, &link)
	f.learn("a1", withoutValue(vote(1, ballot(1), "s1")))
	f.learn("a2", withoutValue(vote(1, ballot(1), "s1"))) // a3 sends the value of slot 1
	f.tick(3 * finishTicks)
	f.wantValuesFrom()
	link.Calm = link.Patience
	f.tick(1)
	f.wantValuesFrom("a1")
}

// A Finish of chosen slots sends their values to all acceptors again.
func TestLearnerPullsAMissingValueBeforeItAsksForAFinish(t *testing.T) {
	link := paxos.Link{Losses: 1, Patience: finishTicks}
	f := newFixtureWithLinks(t, &link)
	f.learn("a1", withoutValue(vote(2, ballot(1), "s2")))
	f.tick(9 * pullTicks)
	f.wantValuesFrom()
	link.Calm = 1000
	f.tick(pullTicks)
	for _, m := range takeSent[paxos.Finish](f)["p1"] {
		if m.First < m.Next {
			t.Errorf("the learner sent %+v before it had pulled", m)
		}
	}
	link.Losses++
	if asked := f.tickAndListPulls(3 * pullTicks); len(asked) < len(config.Acceptors) {
		t.Errorf("pulls = %v, want one to each acceptor", asked)
	}
}

func TestLearnerAwaitsTheFirstVotesBeforeItAsksForAFinish(t *testing.T) {
	link := paxos.Link{Losses: 1, Patience: finishTicks}
	f := newFixtureWithLinks(t, &link)
	finishesChosenSlots := func() bool {
		sent := takeSent[paxos.Finish](f)["p1"]
		return slices.ContainsFunc(sent, func(m paxos.Finish) bool { return m.First < m.Next })
	}
	f.learn("a1", withoutValue(vote(2, ballot(1), "s2")))
	f.tick(4*finishTicks - pullTicks)
	link.Calm = 1000
	f.tick(pullTicks - 1)
	f.wantValuesFrom("l2")
	f.deliver("l2", paxos.Chosen{First: 1, Watermark: 3, Floor: 3})
	if f.tick(1); finishesChosenSlots() {
		t.Error("the learner asked for a Finish one tick after it had asked for the votes")
	}
	if f.tick(9 * finishTicks); !finishesChosenSlots() {
		t.Error("the learner asks for no Finish, although the acceptors do not answer")
	}
}

func TestLearnerAsksALaterVoterForAValueWhoseFirstVotersRestarted(t *testing.T) {
	f := newFixture(t)
	first, later := vote(1, ballot(1), "s1"), vote(1, ballot(2), "s1")
	f.learn("a1", withoutValue(first))
	f.learn("a2", withoutValue(first))
	for _, disk := range stores[:2] {
		f.deliver("", paxos.Remembered{Disk: disk, Life: currentLife})
	}
	f.learn("a3", withoutValue(later))
	f.tick(1)
	f.wantValuesFrom("a3")
	f.deliver("a3", paxos.Voted{Store: stores[2].Store, First: 1, Votes: []paxos.Vote{later}})
	f.wantApplied("1:s1")
}

// As in the product, each tick at which a Finish is due also has a pull.
func TestLearnerAsksForAFinishWhileOtherLearnersLackTheSlot(t *testing.T) {
	f := newFixtureWith(t, &machine{}, func(c *learner.Config) {
		c.FinishTicks = 5 * pullTicks
		c.Links = func(paxos.NodeID) paxos.Link { return paxos.Link{Losses: 1, Patience: finishTicks, Calm: 1000} }
	})
	one := withoutValue(vote(1, ballot(1), "s1")) // the other voter, a1, is down
	for range 10 {
		f.tick(pullTicks)
		f.deliver("l2", paxos.Chosen{First: 1, Watermark: 3, Floor: 3})
		f.deliver("a2", paxos.Voted{Store: stores[1].Store, First: 1, Votes: []paxos.Vote{one}})
		f.deliver("a3", paxos.Voted{Store: stores[2].Store, First: 1})
	}
	if sent := takeSent[paxos.Finish](f)["p1"]; !slices.Contains(sent, paxos.Finish{First: 1, Next: 3}) {
		t.Errorf("the learner sent %+v, and no Finish of its missing slots", sent)
	}
}

func TestPullsOfAnIdleLearnerDoNotCountBeforeAFinish(t *testing.T) {
	link := paxos.Link{Losses: 1, Patience: finishTicks, Calm: 1000}
	f := newFixtureWithLinks(t, &link)
	f.tick(9 * finishTicks)
	link.Calm = 0
	f.learn("a1", withoutValue(vote(2, ballot(1), "s2")))
	f.tick(2*finishTicks - 1) // it waits for the value on the thin link, and does not pull
	link.Calm = 1000
	f.tick(1)
	want := []paxos.Finish{{First: 3, Next: 3}}
	if sent := takeSent[paxos.Finish](f)["p1"]; !slices.Equal(sent, want) {
		t.Errorf("the learner sent %+v before it had pulled, want %+v", sent, want)
	}
}

func TestLearnerAwaitsTheFirstVotesAfterAnIdleTime(t *testing.T) {
	f := newFixtureWithLinks(t, &paxos.Link{Losses: 1, Patience: finishTicks, Calm: 1000})
	f.tick(6 * finishTicks) // four idle pulls
	f.learn("a1", withoutValue(vote(2, ballot(1), "s2")))
	f.tick(finishTicks - 1)
	f.deliver("l2", paxos.Chosen{First: 1, Watermark: 3, Floor: 3}) // the learner now asks the acceptors
	f.tick(1)
	want := []paxos.Finish{{First: 3, Next: 3}}
	if sent := takeSent[paxos.Finish](f)["p1"]; !slices.Equal(sent, want) {
		t.Errorf("the learner sent %+v one tick after it had asked for the votes, want %+v", sent, want)
	}
}
