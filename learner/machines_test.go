package learner_test

import (
	"fmt"
	"testing"

	"paxos/learner"
	"paxos/paxos"
)

// twoQueries starts a query for the read r1, and a later one for r2, and returns their numbers. A query asks the
// acceptors for their highest slots. Their replies repeat its number in the field Question.
func twoQueries(t *testing.T) (f *fixture, first, second paxos.Number) {
	f = newFixtureWith(t, &machine{}, noPulls)
	f.read("r1", paxos.AskRead{At: 1})
	f.flush()
	first = f.wantQuery()
	f.read("r2", paxos.AskRead{At: 2})
	f.flush()
	return f, first, f.wantQuery()
}

func TestReplyToAnEarlierQueryDoesNotServeALaterRead(t *testing.T) {
	f, first, second := twoQueries(t)
	f.replyHighest("a1", first, 0)
	f.replyHighest("a2", first, 0)
	f.replyHighest("a3", second, 0)
	if replies := takeSent[paxos.ReadIs](f); len(replies["r1"]) != 1 || len(replies["r2"]) != 0 {
		t.Errorf("the readers got %+v", replies)
	}
}

func TestReplyToALaterQueryServesAnEarlierRead(t *testing.T) {
	f, first, second := twoQueries(t)
	f.replyHighest("a1", first, 0)
	f.replyHighest("a2", second, 1)
	if replies := takeSent[paxos.ReadIs](f); len(replies) != 0 {
		t.Fatalf("slot 1 is not applied, and the readers got %+v", replies)
	}
	f.chooseSlots(1)
	if replies := takeSent[paxos.ReadIs](f); len(replies["r1"]) != 1 || len(replies["r2"]) != 0 {
		t.Errorf("the readers got %+v", replies)
	}
}

func TestQueriesInFlightAreBounded(t *testing.T) {
	f := newFixtureWith(t, &machine{}, noPulls)
	const reads = 40
	for i := range reads {
		f.read(paxos.NodeID(fmt.Sprint("r", i)), paxos.AskRead{At: int64(i + 1)})
		f.flush()
	}
	sent := takeSent[paxos.Highest](f)["a1"]
	last := sent[len(sent)-1].Question
	if len(sent) != 32 {
		t.Errorf("%d queries are in flight, want 32", len(sent))
	}
	f.tick(20)
	q := f.wantQuery() // a new query for all
	if q <= last {
		t.Errorf("query %d was sent before some of its reads came", q)
	}
	f.replyHighest("a1", q, 0)
	f.replyHighest("a2", q, 0)
	if replies := takeSent[paxos.ReadIs](f); len(replies) != reads {
		t.Errorf("%d of %d readers were answered", len(replies), reads)
	}
}

// paxos.Remembered passes on the latest life of a disk that another node has seen.
func TestLearnerRefusesADiskThatAnotherMachineRemembersAsNewer(t *testing.T) {
	f := newFixture(t)
	f.deliver("", paxos.Remembered{Disk: stores[0], Life: paxos.Life{Starts: 2, Run: 2, Began: 1, Position: 9}})
	f.deliver("a1", paxos.Learn{Store: stores[0].Store, Life: paxos.Life{Starts: 3, Run: 3, Began: 5, Position: 5}})
	if clones := f.l.Status().Clones; len(clones) != 1 || clones[0].Node != "a1" {
		t.Errorf("the clones are %+v", clones)
	}
}

func TestLearnerReportsAFullStateAtOnce(t *testing.T) {
	full := false
	f := newFixtureWith(t, &machine{}, func(c *learner.Config) {
		c.Store, c.ReportTicks, c.Full = 21, 1000, func() bool { return full }
	})
	for _, full = range []bool{true, false} {
		f.tick(2)
		if kept := takeSent[paxos.Kept](f)["a1"]; len(kept) != 1 || kept[0].Full != full {
			t.Errorf("full is %t, and the acceptor was told %+v", full, kept)
		}
	}
}

func TestLearnersOfMachinesSaveSnapshotsInTurns(t *testing.T) {
	checkStaggeredSave(t, 10, 10)
	checkStaggeredSave(t, 4000, 1500) // half of the time that the others wait for a digest
}

// checkStaggeredSave checks that the second learner delays its snapshot by wait ticks, if its previous one took the
// given ticks.
func checkStaggeredSave(t *testing.T, took, wait int) {
	seeds := paxos.Seeds{Acceptors: config.Acceptors, Learners: []paxos.NodeID{"m1-learner", "m2-learner"}}
	f := newFixtureWith(t, &machine{snapshotEvery: 1}, func(c *learner.Config) {
		c.Node, c.Seeds, c.Store, c.ReportTicks = "m2-learner", seeds, 21, 1000
	})
	saves := func() int { return len(takeSent[paxos.SaveSnapshot](f)[paxos.Keeper]) }
	f.chooseSlots(1)
	f.tick(took)
	f.deliver(paxos.Keeper, paxos.SnapshotSaved{Slot: 1})
	first := saves()
	f.chooseSlots(2)
	f.tick(wait - 1)
	early := saves()
	f.tick(1)
	if inTurn := saves(); first != 1 || early != 0 || inTurn != 1 {
		t.Errorf("snapshots begun: %d at first, %d during the wait and %d after it, want 1, 0 and 1",
			first, early, inTurn)
	}
}

// The members change from a1, a2, a3 to a4, a5, a6. In decidedConfig the change is in the log, and in begunConfig the
// new disks have taken over. Bound is the configuration number of a disk's promise.
func TestReadAnsweredByNewDisksWaitsForTheSlotsOfTheOldOnes(t *testing.T) {
	m := newMemberFixture(t, decidedConfig, 5) // the old disks have also chosen slot 6
	ask := func(reader paxos.NodeID) paxos.Number {
		m.read(reader, paxos.AskRead{At: 1})
		m.flush()
		return takeSent[paxos.Highest](m.fixture)["a4"][0].Question
	}
	reply := func(n rune, q paxos.Number, s paxos.Slot) {
		m.deliver(diskOf(n).Acceptor, paxos.HighestIs{Question: q, Store: diskOf(n).Store, Slot: s, Bound: 1})
	}
	first := ask("r1")
	reply('4', first, 0)
	reply('5', first, 0)
	m.deliver("l3", paxos.Configured{Configuration: begunConfig})
	reply('4', ask("r2"), 7)
	if replies := m.readReplies("r1"); len(replies) > 0 {
		t.Errorf("slot %d is not applied, and the reader was told %+v", m.l.Applied(), replies)
	}
}

// rolledBackLives lists the lives of a rolled-back disk: one with the next start, and one with an earlier start.
var rolledBackLives = []paxos.Life{rolledBackLife, earlierLife}

func TestRememberedLifeWithdrawsTheRepliesOfARolledBackDisk(t *testing.T) {
	for _, life := range append(rolledBackLives, currentLife) {
		f, first, _ := twoQueries(t)
		f.deliver("a2", paxos.HighestIs{Question: first, Store: 12, Life: life})
		f.deliver("", paxos.Remembered{Disk: stores[1], Life: currentLife})
		f.replyHighest("a1", first, 0)
		if replies := takeSent[paxos.ReadIs](f); (len(replies) > 0) != (life == currentLife) {
			t.Errorf("after a reply with %+v the readers got %+v", life, replies)
		}
	}
}

func TestRememberedLifeWithdrawsTheVotesOfARolledBackDisk(t *testing.T) {
	for _, life := range rolledBackLives {
		f, v := newFixture(t), vote(1, ballot(1), "x")
		f.learnFrom(life, v)
		f.deliver("", paxos.Remembered{Disk: stores[1], Life: currentLife})
		f.learn("a1", v)
		f.wantApplied()
		f.learn("a3", v)
		f.wantApplied("1:x")
	}
}
