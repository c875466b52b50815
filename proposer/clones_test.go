package proposer_test

import (
	"slices"
	"strings"
	"testing"

	"paxos/paxos"
)

// Three lives of one disk: the current one, one after a rollback, and an earlier one.
var (
	lived = paxos.Life{Starts: 3, Run: 7, Began: 5, Position: 9}
	image = paxos.Life{Starts: 4, Run: 8, Began: 6, Position: 30}
	ended = paxos.Life{Starts: 2, Run: 6, Began: 1, Position: 5}
)

// refused returns the acceptors that were rejected as clones, and clears the events.
func (l *lab) refused() (list []paxos.NodeID) {
	for _, e := range l.events {
		if e.Kind == paxos.EventRejected && e.Reason == paxos.Cloned {
			list = append(list, e.Peer)
		}
	}
	l.events = nil
	return list
}

func (l *lab) mustRefuse(want ...paxos.NodeID) {
	l.t.Helper()
	if got := l.refused(); !slices.Equal(got, want) {
		l.t.Errorf("refused as clones are %v, want %v", got, want)
	}
}

func TestPromiseOfACloneDoesNotCount(t *testing.T) {
	for name, life := range map[string]paxos.Life{"an image": image, "a process that has ended": ended} {
		l := newLab(t)
		s := l.surveyed("a2", 0)
		s.Life = lived
		l.tick(1)
		l.answer(0) // the cluster is known from now on
		l.from("a2", paxos.Accepted{Store: 12, Life: lived})
		l.campaign()
		l.promise("a1", paxos.Promise{})
		l.promise("a2", paxos.Promise{Life: life, Time: 7, Floor: 9})
		if l.p.Status().Leading || l.p.Status().Chosen > 1 {
			t.Fatalf("%s: two promises count: %+v", name, l.p.Status())
		}
		l.promise("a3", paxos.Promise{})
		l.mustLead()
	}
}

func TestVoteOfACloneDoesNotCount(t *testing.T) {
	l := newLab(t)
	l.elect()
	l.propose(1, 1)
	l.flush()
	l.from("a2", paxos.Accepted{Ballot: l.ballot, Store: 12, Life: lived, Slots: []paxos.Slot{9}})
	l.from("a2", paxos.Accepted{Ballot: l.ballot, Store: 12, Life: ended, Slots: []paxos.Slot{1}})
	l.mustRefuse() // a late message does not prove a clone
	l.from("a2", paxos.Accepted{Ballot: l.ballot, Store: 12, Life: image, Slots: []paxos.Slot{1}})
	l.from("a2", paxos.Accepted{Ballot: l.ballot, Store: 12, Life: lived, Slots: []paxos.Slot{1}})
	l.mustRefuse("a2", "a2") // nobody can tell which copy is right
	l.accepted("a1", 1)
	if l.p.Status().Chosen > 1 {
		t.Fatalf("one vote made a quorum: %+v", l.p.Status())
	}
	if two := l.seen("a2"); !strings.Contains(two.Cloned, "it had 9 records before, and 6 when start 4 began") {
		t.Errorf("it is not told: %+v", two)
	}
	if one := l.seen("a1"); one.Cloned != "" {
		t.Errorf("another one is accused: %+v", one)
	}
	l.accepted("a3", 1)
	if l.p.Status().Chosen != 2 {
		t.Errorf("the others' votes do not count: %+v", l.p.Status())
	}
}

func TestClonedDiskDoesNotKeepALeaderInOffice(t *testing.T) {
	l := newLab(t)
	l.elect()
	l.from("a2", paxos.Heard{Ballot: l.ballot, Store: 12, Life: lived})
	for range electionTicks + 1 {
		l.from("a1", paxos.Heard{Ballot: l.ballot, Store: 11})
		l.from("a2", paxos.Heard{Ballot: l.ballot, Store: 12, Life: image, Full: true})
		l.tick(1)
	}
	if l.p.Status().Leading {
		t.Errorf("it still leads with one acceptor and a clone: %+v", l.p.Status())
	}
}

func TestSurveyAnswerOfACloneDoesNotCount(t *testing.T) {
	l := newLab(t)
	l.tick(1)
	l.answer(0)
	l.from("a2", paxos.Accepted{Store: 12, Life: lived})
	for range 400 {
		for _, id := range []paxos.NodeID{"a1", "a2"} {
			s := l.surveyed(id, electionTicks)
			if id == "a2" {
				s.Life, s.Chosen = image, 50
			}
			l.from(id, s)
		}
		if l.tick(1); !l.ballot.IsZero() || l.p.Status().Chosen > 1 {
			t.Fatalf("started an election: %+v", l.p.Status())
		}
	}
	// A mute acceptor reports no records, which must not make it a clone.
	l = newLab(t)
	l.tick(1)
	l.answer(0)
	l.from("a2", paxos.Accepted{Store: 12, Life: lived})
	mute := l.surveyed("a2", 0)
	mute.Standing, mute.Why, mute.Life = paxos.Mute, "damaged", paxos.Life{Starts: 4, Run: 8}
	l.from("a2", mute)
	l.mustRefuse()
	if l.from("a2", paxos.Accepted{Store: 12, Life: lived}); l.seen("a2").Cloned != "" {
		t.Errorf("%+v", l.seen("a2"))
	}
}

// A machine with an old volume has just started, so only the other machines know the latest life of its disk.
func TestProposerRefusesADiskThatAnotherMachineRemembersAsNewer(t *testing.T) {
	l := newLab(t)
	l.tick(1)
	l.answer(0) // the cluster is known from now on
	l.from("", paxos.Remembered{Disk: paxos.StoreOf{Acceptor: "a2", Store: 12}, Life: lived})
	l.from("a2", paxos.Accepted{Store: 12, Life: image})
	l.mustRefuse("a2")
}

func TestRememberedWithdrawsThePromiseOfAnOldVolume(t *testing.T) {
	l := newLab(t)
	l.campaign()
	l.promise("a2", paxos.Promise{Life: image})
	l.from("", paxos.Remembered{Disk: paxos.StoreOf{Acceptor: "a2", Store: 12}, Life: lived})
	if l.promise("a1", paxos.Promise{}); l.p.Status().Leading {
		t.Fatal("it leads with the promise of an old volume")
	}
}

// The promise of an old volume may lack a chosen value.
func TestRememberedEndsALeadershipThatMayDependOnAnOldVolume(t *testing.T) {
	for _, life := range []paxos.Life{image, ended, lived} {
		l := newLab(t)
		l.campaign()
		l.promise("a2", paxos.Promise{Life: life})
		l.promise("a1", paxos.Promise{})
		l.from("", paxos.Remembered{Disk: paxos.StoreOf{Acceptor: "a2", Store: 12}, Life: lived})
		if leading := l.p.Status().Leading; leading != (life == lived) {
			t.Errorf("after a promise with %+v, leading is %t", life, leading)
		}
	}
}

func TestRepeatedRememberedDoesNotEndALeadership(t *testing.T) {
	l := newLab(t)
	clone := paxos.Remembered{Disk: paxos.StoreOf{Acceptor: "a2", Store: 12}, Life: lived, Why: "records are missing"}
	l.from("", clone)
	l.campaign()
	l.promise("a1", paxos.Promise{})
	l.promise("a3", paxos.Promise{})
	l.from("", clone)
	l.mustLead()
}
