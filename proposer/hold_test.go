package proposer_test

import (
	"testing"

	"paxos/paxos"
)

func TestHoldSuspendsLeadershipUntilItExpires(t *testing.T) {
	l := newLab(t)
	l.elect()
	l.propose(1, 1)
	l.flush()
	l.p.Hold(200, 5)
	if l.alive(1); l.p.Stopped() {
		t.Fatal("the leader yields with a slot in flight")
	}
	l.accepted("a1", 1)
	l.accepted("a2", 1)
	l.flush()
	l.alive(1)
	if s := l.p.Status(); s.Leading || s.Retired || s.HeldMillis != 198*100 {
		t.Fatalf("the status is %+v", s)
	}
	l.sent = nil
	if l.calm(190, allSilent); len(sentOf[paxos.Prepare](l)) > 0 {
		t.Fatal("a held proposer campaigns")
	}
	if l.calm(100, allSilent); len(sentOf[paxos.Prepare](l)) == 0 {
		t.Error("the proposer does not campaign after the hold")
	}
}

func TestHoldEndsACampaign(t *testing.T) {
	l := newLab(t)
	l.campaign()
	l.p.Hold(200, 5)
	l.promise("a1", paxos.Promise{})
	l.promise("a2", paxos.Promise{})
	if l.p.Status().Leading {
		t.Fatal("late promises elect a held proposer")
	}
	l.p.Release()
	l.elect()
}

func TestHoldAndReleaseDoNotUndoAStop(t *testing.T) {
	l := newLab(t)
	l.p.Hold(10, 5)
	l.take(l.p.Stop("", 5))
	l.p.Hold(10, 5)
	l.p.Release()
	if l.calm(100, allSilent); len(sentOf[paxos.Prepare](l)) > 0 || !l.p.Status().Retired {
		t.Errorf("the proposer campaigns after Stop: %+v", l.p.Status())
	}
}
