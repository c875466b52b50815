package proposer_test

import (
	"slices"
	"strings"
	"testing"

	"paxos/paxos"
)

// These are three lives of one disk: the current one, one after a rollback, and an earlier one. A life counts the
// acceptor's starts, and the records in its journal at that start (Began) and now (Position). The rolled-back disk
// started with 6 records, although it had 9 before. The message paxos.Remembered passes on the latest life that another
// node has seen.
var (
	currentLife    = paxos.Life{Starts: 3, Run: 7, Began: 5, Position: 9}
	rolledBackLife = paxos.Life{Starts: 4, Run: 8, Began: 6, Position: 30}
	earlierLife    = paxos.Life{Starts: 2, Run: 6, Began: 1, Position: 5}
)

// rejectedClones returns the acceptors that were rejected as clones, and clears the events.
func (f *fixture) rejectedClones() (list []paxos.NodeID) {
	for _, e := range f.events {
		if e.Kind == paxos.EventRejected && e.Reason == paxos.Cloned {
			list = append(list, e.Peer)
		}
	}
	f.events = nil
	return list
}

func (f *fixture) wantRejectedClones(want ...paxos.NodeID) {
	f.t.Helper()
	if got := f.rejectedClones(); !slices.Equal(got, want) {
		f.t.Errorf("rejected clones = %v, want %v", got, want)
	}
}

func TestPromiseOfACloneDoesNotCount(t *testing.T) {
	for name, life := range map[string]paxos.Life{"a rolled-back disk": rolledBackLife,
		"an earlier start": earlierLife} {
		f := newFixture(t)
		s := f.surveyReply("a2", 0)
		s.Life = currentLife
		f.tick(1)
		f.answerSurvey(0) // the proposer knows the cluster from now on
		f.deliver("a2", paxos.Accepted{Store: 12, Life: currentLife})
		f.campaign()
		f.replyPromise("a1", paxos.Promise{})
		f.replyPromise("a2", paxos.Promise{Life: life, Time: 7, Floor: 9})
		if f.p.Status().Leading || f.p.Status().Chosen > 1 {
			t.Fatalf("%s: two promises count: %+v", name, f.p.Status())
		}
		f.replyPromise("a3", paxos.Promise{})
		f.wantLeading()
	}
}

func TestVoteOfACloneDoesNotCount(t *testing.T) {
	f := newFixture(t)
	f.elect()
	f.propose(1, 1)
	f.flush()
	f.deliver("a2", paxos.Accepted{Ballot: f.ballot, Store: 12, Life: currentLife, Slots: []paxos.Slot{9}})
	f.deliver("a2", paxos.Accepted{Ballot: f.ballot, Store: 12, Life: earlierLife, Slots: []paxos.Slot{1}})
	f.wantRejectedClones() // a late message does not prove a clone
	f.deliver("a2", paxos.Accepted{Ballot: f.ballot, Store: 12, Life: rolledBackLife, Slots: []paxos.Slot{1}})
	f.deliver("a2", paxos.Accepted{Ballot: f.ballot, Store: 12, Life: currentLife, Slots: []paxos.Slot{1}})
	f.wantRejectedClones("a2", "a2") // nobody can tell which copy is right
	f.replyAccepted("a1", 1)
	if f.p.Status().Chosen > 1 {
		t.Fatalf("one vote made a quorum: %+v", f.p.Status())
	}
	if a2 := f.acceptorStatus("a2"); !strings.Contains(a2.Cloned,
		"it had 9 records before, and 6 when start 4 began") {
		t.Errorf("the status lacks the evidence of the clone: %+v", a2)
	}
	if a1 := f.acceptorStatus("a1"); a1.Cloned != "" {
		t.Errorf("a1 is reported as a clone: %+v", a1)
	}
	f.replyAccepted("a3", 1)
	if f.p.Status().Chosen != 2 {
		t.Errorf("the others' votes do not count: %+v", f.p.Status())
	}
}

func TestClonedDiskDoesNotKeepALeaderLeading(t *testing.T) {
	f := newFixture(t)
	f.elect()
	f.deliver("a2", paxos.Heard{Ballot: f.ballot, Store: 12, Life: currentLife})
	for range electionTicks + 1 {
		f.deliver("a1", paxos.Heard{Ballot: f.ballot, Store: 11})
		f.deliver("a2", paxos.Heard{Ballot: f.ballot, Store: 12, Life: rolledBackLife, Full: true})
		f.tick(1)
	}
	if f.p.Status().Leading {
		t.Errorf("it still leads with one acceptor and a clone: %+v", f.p.Status())
	}
}

func TestSurveyAnswerOfACloneDoesNotCount(t *testing.T) {
	f := newFixture(t)
	f.tick(1)
	f.answerSurvey(0)
	f.deliver("a2", paxos.Accepted{Store: 12, Life: currentLife})
	for range 400 {
		for _, id := range []paxos.NodeID{"a1", "a2"} {
			s := f.surveyReply(id, electionTicks)
			if id == "a2" {
				s.Life, s.Chosen = rolledBackLife, 50
			}
			f.deliver(id, s)
		}
		if f.tick(1); !f.ballot.IsZero() || f.p.Status().Chosen > 1 {
			t.Fatalf("started an election: %+v", f.p.Status())
		}
	}
	// A mute acceptor reports no records, which must not make it a clone.
	f = newFixture(t)
	f.tick(1)
	f.answerSurvey(0)
	f.deliver("a2", paxos.Accepted{Store: 12, Life: currentLife})
	mute := f.surveyReply("a2", 0)
	mute.Standing, mute.Why, mute.Life = paxos.Mute, "damaged", paxos.Life{Starts: 4, Run: 8}
	f.deliver("a2", mute)
	f.wantRejectedClones()
	if f.deliver("a2", paxos.Accepted{Store: 12, Life: currentLife}); f.acceptorStatus("a2").Cloned != "" {
		t.Errorf("a mute acceptor counts as a clone: %+v", f.acceptorStatus("a2"))
	}
}

// A machine with an old volume has just started, so only the other machines know the latest life of its disk.
func TestProposerRefusesADiskThatAnotherMachineRemembersAsNewer(t *testing.T) {
	f := newFixture(t)
	f.tick(1)
	f.answerSurvey(0) // the cluster is known from now on
	f.deliver("", paxos.Remembered{Disk: paxos.StoreOf{Acceptor: "a2", Store: 12}, Life: currentLife})
	f.deliver("a2", paxos.Accepted{Store: 12, Life: rolledBackLife})
	f.wantRejectedClones("a2")
}

func TestRememberedLifeWithdrawsThePromiseOfARolledBackDisk(t *testing.T) {
	f := newFixture(t)
	f.campaign()
	f.replyPromise("a2", paxos.Promise{Life: rolledBackLife})
	f.deliver("", paxos.Remembered{Disk: paxos.StoreOf{Acceptor: "a2", Store: 12}, Life: currentLife})
	if f.replyPromise("a1", paxos.Promise{}); f.p.Status().Leading {
		t.Fatal("it leads with the promise of an old volume")
	}
}

// The promise of an old volume may lack a chosen value.
func TestRememberedLifeEndsALeadershipBasedOnARolledBackDisk(t *testing.T) {
	for _, life := range []paxos.Life{rolledBackLife, earlierLife, currentLife} {
		f := newFixture(t)
		f.campaign()
		f.replyPromise("a2", paxos.Promise{Life: life})
		f.replyPromise("a1", paxos.Promise{})
		f.deliver("", paxos.Remembered{Disk: paxos.StoreOf{Acceptor: "a2", Store: 12}, Life: currentLife})
		if leading := f.p.Status().Leading; leading != (life == currentLife) {
			t.Errorf("after a promise with %+v, leading is %t", life, leading)
		}
	}
}

func TestRepeatedReportOfACloneDoesNotEndALeadership(t *testing.T) {
	f := newFixture(t)
	clone := paxos.Remembered{Disk: paxos.StoreOf{Acceptor: "a2", Store: 12}, Life: currentLife,
		Why: "records are missing"}
	f.deliver("", clone)
	f.campaign()
	f.replyPromise("a1", paxos.Promise{})
	f.replyPromise("a3", paxos.Promise{})
	f.deliver("", clone)
	f.wantLeading()
}
