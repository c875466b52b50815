package learner_test

import (
	"slices"
	"strings"
	"testing"

	"paxos/paxos"
)

// These are the lives of a disk now, of a restored older image of that disk, and of an earlier process. A life counts
// the acceptor's starts, and the records in its journal at that start (Began) and now (Position). The image started
// with 6 records, although the disk had 9 before.
var (
	currentLife    = paxos.Life{Starts: 3, Run: 7, Began: 5, Position: 9}
	rolledBackLife = paxos.Life{Starts: 4, Run: 8, Began: 6, Position: 30}
	earlierLife    = paxos.Life{Starts: 2, Run: 6, Began: 1, Position: 5}
)

// wantRejectedClones checks which senders were rejected as clones since the last call.
func (f *fixture) wantRejectedClones(want ...paxos.NodeID) {
	f.t.Helper()
	var got []paxos.NodeID
	for _, e := range f.events {
		if e.Kind == paxos.EventRejected && e.Reason == paxos.Cloned {
			got = append(got, e.Peer)
		}
	}
	if f.events = nil; !slices.Equal(got, want) {
		f.t.Fatalf("rejected clones = %v, want %v", got, want)
	}
}

// learnFrom delivers votes from a2, which reports this life.
func (f *fixture) learnFrom(life paxos.Life, votes ...paxos.Vote) {
	f.deliver("a2", paxos.Learn{Store: 12, Life: life, Votes: votes})
}

func TestAClonesVotesAreNotCounted(t *testing.T) {
	f := newFixture(t)
	v := vote(1, ballot(1), "x")
	f.learn("a1", v)
	f.learnFrom(currentLife)
	f.learnFrom(earlierLife, v)
	f.wantRejectedClones() // a late message does not indicate a clone
	f.learnFrom(rolledBackLife, v)
	f.learnFrom(currentLife, v)
	f.wantRejectedClones("a2", "a2") // the learner cannot tell which copy is right
	f.wantApplied()
	list := f.l.Status().Clones
	if len(list) != 1 || list[0].Node != "a2" || !strings.Contains(list[0].Why, "it had 9 records before, and 6 when start 4 began") {
		t.Errorf("clones = %+v, want a2 with its missing records", list)
	}
	f.learn("a3", v)
	f.wantApplied("1:x")
}

// A vote that was already counted stays: it was on disk when it was sent.
func TestVotesCastBeforeADiskRollbackStillCount(t *testing.T) {
	f := newFixture(t)
	f.learnFrom(currentLife, vote(1, ballot(1), "x"))
	f.learnFrom(rolledBackLife, vote(1, ballot(2), "y"))
	f.learn("a3", vote(1, ballot(2), "y"))
	f.wantApplied()
	f.learn("a1", vote(1, ballot(1), "x"))
	f.wantApplied("1:x")
}

func TestClonesPagesAreIgnored(t *testing.T) {
	for _, life := range []paxos.Life{rolledBackLife, earlierLife} {
		f := newFixture(t)
		f.learnFrom(currentLife)
		f.learn("a1", vote(1, ballot(1), "x"))
		f.tick(2 * pullTicks)
		f.sent = nil
		page := paxos.Voted{Store: 12, Life: life, First: 1, Next: 2, Floor: 9, More: true, Votes: []paxos.Vote{vote(1, ballot(1), "x")}}
		f.deliver("a2", page)
		f.wantApplied()
		if f.l.Behind() != 0 || len(f.sent) > 0 {
			t.Errorf("the learner accepted the floor of %+v, and sent %+v", life, f.sent)
		}
		// The requested page may still arrive.
		if life == earlierLife {
			page.Life, page.Floor, page.More = currentLife, 1, false
			f.deliver("a2", page)
			f.wantApplied("1:x")
		}
	}
}

func TestClonesHighestSlotIsIgnored(t *testing.T) {
	for _, life := range []paxos.Life{rolledBackLife, earlierLife} {
		f := newFixture(t)
		f.chooseSlots(1)
		f.learnFrom(currentLife)
		f.read("r1", paxos.AskRead{At: 500})
		f.flush()
		q := f.wantQuery()
		f.replyHighest("a1", q, 1)
		f.deliver("a2", paxos.HighestIs{Question: q, Store: 12, Life: life, Slot: 1})
		if got := f.readReplies("r1"); len(got) > 0 {
			t.Fatalf("%+v made a quorum: %+v", life, got)
		}
		f.replyHighest("a3", q, 1)
		if got := f.readReplies("r1"); len(got) != 1 || !got[0].Ready {
			t.Fatalf("the other acceptors did not make a quorum: %+v", got)
		}
	}
}
