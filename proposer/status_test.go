package proposer_test

import (
	"testing"

	"paxos/paxos"
	"paxos/proposer"
)

func (f *fixture) acceptorStatus(id paxos.NodeID) proposer.Seen {
	f.t.Helper()
	list := f.p.Status().Acceptors
	if len(list) != len(config.Acceptors) {
		f.t.Fatalf("the status has %d acceptors, want %d: %+v", len(list), len(config.Acceptors), list)
	}
	for _, s := range list {
		if s.Node == id {
			return s
		}
	}
	f.t.Fatalf("the status lacks %s", id)
	return proposer.Seen{}
}

func TestFollowerReportsEachAcceptor(t *testing.T) {
	f := newFixture(t)
	if s := f.acceptorStatus("a1"); s.Heard || s.Answering {
		t.Errorf("the acceptor counts as heard before any reply: %+v", s)
	}
	f.tick(1)
	f.answerSurvey(0)
	f.tick(surveyTicks)
	lost := f.surveyReply("a2", 0)
	lost.Standing, lost.Store, lost.Stores, lost.Why = paxos.Blank, 0, nil, "this disk is blank"
	other := f.surveyReply("a3", 0)
	other.Store = 99
	f.deliver("a1", f.surveyReply("a1", 0))
	f.deliver("a2", lost)
	f.deliver("a3", other)
	f.tick(4 * surveyTicks)
	// Only a1 answers again, and then three ticks pass in silence.
	f.deliver("a1", f.surveyReply("a1", 0))
	f.tick(3)
	a1, a2, a3 := f.acceptorStatus("a1"), f.acceptorStatus("a2"), f.acceptorStatus("a3")
	if !a1.Answering || a1.SilentMillis != 300 || a1.Standing != "member" || a1.Stranger {
		t.Errorf("an acceptor that answers: %+v", a1)
	}
	if a2.Answering || !a2.Heard || a2.SilentMillis != 1100 || a2.Standing != "blank" ||
		a2.Why != "this disk is blank" {
		t.Errorf("a lost disk: %+v", a2)
	}
	if a3.Answering || !a3.Stranger {
		t.Errorf("another disk than the member's: %+v", a3)
	}
}

func TestLeaderReportsEachAcceptor(t *testing.T) {
	f := newFixture(t)
	f.elect()
	f.deliver("a2", paxos.Heard{Ballot: f.ballot, Store: paxos.StoreIn(stores, "a2"), Full: true})
	f.tick(2)
	a1, a2, a3 := f.acceptorStatus("a1"), f.acceptorStatus("a2"), f.acceptorStatus("a3")
	if !a1.Answering || a1.Full || a1.SilentMillis != 200 {
		t.Errorf("an acceptor that promised: %+v", a1)
	}
	if !a2.Answering || !a2.Full {
		t.Errorf("a full disk: %+v", a2)
	}
	if a3.Answering || !a3.Heard {
		t.Errorf("an acceptor that did not promise: %+v", a3)
	}
	f.replyAccepted("a1", 1)
	if a1 := f.acceptorStatus("a1"); a1.SilentMillis != 0 {
		t.Errorf("an acceptor that has just accepted: %+v", a1)
	}
}

// Reports of full disks are forgotten on stepping down, and stay forgotten after the next election.
func TestNonLeaderReportsNoFullDisk(t *testing.T) {
	f := newFixture(t)
	f.elect()
	full := paxos.Heard{Ballot: f.ballot, Store: paxos.StoreIn(stores, "a2"), Full: true}
	f.deliver("a2", full)
	f.deliver("a1", paxos.Nack{Ballot: f.ballot, Reason: paxos.Preempted,
		Promise: paxos.Ballot{Number: f.ballot.Number + 5, Proposer: "p9", Start: 9}})
	if f.p.Status().Leading || f.acceptorStatus("a2").Full {
		t.Errorf("after stepping down: %+v", f.acceptorStatus("a2"))
	}
	f.elect()
	if f.acceptorStatus("a2").Full {
		t.Errorf("after the next election: %+v", f.acceptorStatus("a2"))
	}
}

// A proposer that has just begun to survey cannot know yet which acceptors answer.
func TestStatusIsFreshDuringTheFirstSurveys(t *testing.T) {
	f := newFixture(t)
	for range 3 * surveyTicks {
		if !f.p.Status().Fresh {
			t.Error("Fresh is false during the first surveys")
		}
		f.tick(1)
	}
	if f.tick(1); f.p.Status().Fresh {
		t.Error("Fresh is still true after the first surveys")
	}
	f.elect()
	if f.deliver("a1", paxos.Nack{Ballot: f.ballot, Reason: paxos.Preempted,
		Promise: paxos.Ballot{Number: f.ballot.Number + 5, Proposer: "p9", Start: 9}}); !f.p.Status().Fresh {
		t.Error("Fresh is false just after stepping down")
	}
	// A proposer that leads after a handover knows at once which acceptors answer.
	f.answerSurvey(electionTicks)
	f.deliver("p2", paxos.Handover{Ballot: paxos.Ballot{Number: f.ballot.Number + 5, Proposer: "p2", Start: 2}})
	f.replyPromise("a1", paxos.Promise{})
	f.replyPromise("a2", paxos.Promise{})
	if f.wantLeading(); f.p.Status().Fresh {
		t.Error("Fresh is true for a leader")
	}
}
