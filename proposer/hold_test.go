package proposer_test

import (
	"testing"

	"paxos/paxos"
)

func TestHoldSuspendsLeadershipUntilItExpires(t *testing.T) {
	f := newFixture(t)
	f.elect()
	f.propose(1, 1)
	f.flush()
	f.p.Hold(200, 5)
	if f.tickWithHeartbeats(1); f.p.Stopped() {
		t.Fatal("the leader yields with a slot in flight")
	}
	f.replyAccepted("a1", 1)
	f.replyAccepted("a2", 1)
	f.flush()
	f.tickWithHeartbeats(1)
	if s := f.p.Status(); s.Leading || s.Retired || s.HeldMillis != 198*100 {
		t.Fatalf("the status is %+v", s)
	}
	f.sent = nil
	if f.tickWithSurveys(190, allSilent); len(takeSent[paxos.Prepare](f)) > 0 {
		t.Fatal("a held proposer campaigns")
	}
	if f.tickWithSurveys(100, allSilent); len(takeSent[paxos.Prepare](f)) == 0 {
		t.Error("the proposer does not campaign after the hold")
	}
}

func TestHoldEndsACampaign(t *testing.T) {
	f := newFixture(t)
	f.campaign()
	f.p.Hold(200, 5)
	f.replyPromise("a1", paxos.Promise{})
	f.replyPromise("a2", paxos.Promise{})
	if f.p.Status().Leading {
		t.Fatal("late promises elect a held proposer")
	}
	f.p.Release()
	f.elect()
}

func TestHoldAndReleaseDoNotUndoAStop(t *testing.T) {
	f := newFixture(t)
	f.p.Hold(10, 5)
	f.collect(f.p.Stop("", 5))
	f.p.Hold(10, 5)
	f.p.Release()
	if f.tickWithSurveys(100, allSilent); len(takeSent[paxos.Prepare](f)) > 0 || !f.p.Status().Retired {
		t.Errorf("the proposer campaigns after Stop: %+v", f.p.Status())
	}
}
