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
		f.t.Fatalf("%d acceptors are seen of %d: %+v", len(list), len(config.Acceptors), list)
	}
	for _, s := range list {
		if s.Node == id {
			return s
		}
	}
	f.t.Fatalf("%s is not seen", id)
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
	one, two, three := f.acceptorStatus("a1"), f.acceptorStatus("a2"), f.acceptorStatus("a3")
	if !one.Answering || one.SilentMillis != 300 || one.Standing != "member" || one.Stranger {
		t.Errorf("an acceptor that answers: %+v", one)
	}
	if two.Answering || !two.Heard || two.SilentMillis != 1100 || two.Standing != "blank" || two.Why != "this disk is blank" {
		t.Errorf("a lost disk: %+v", two)
	}
	if three.Answering || !three.Stranger {
		t.Errorf("another disk than the member's: %+v", three)
	}
}

func TestLeaderReportsEachAcceptor(t *testing.T) {
	f := newFixture(t)
	f.elect()
	f.deliver("a2", paxos.Heard{Ballot: f.ballot, Store: paxos.StoreIn(stores, "a2"), Full: true})
	f.tick(2)
	one, two, three := f.acceptorStatus("a1"), f.acceptorStatus("a2"), f.acceptorStatus("a3")
	if !one.Answering || one.Full || one.SilentMillis != 200 {
		t.Errorf("an acceptor that promised: %+v", one)
	}
	if !two.Answering || !two.Full {
		t.Errorf("a full disk: %+v", two)
	}
	if three.Answering || !three.Heard {
		t.Errorf("an acceptor that did not promise: %+v", three)
	}
	f.replyAccepted("a1", 1)
	if one := f.acceptorStatus("a1"); one.SilentMillis != 0 {
		t.Errorf("an acceptor that has just accepted: %+v", one)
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
