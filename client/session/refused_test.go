package session_test

import (
	"testing"

	"paxos/paxos"
)

// A deposed leader that reaches no acceptor cannot name its successor, and gossip may name it for seconds more.
func TestARefusalOutweighsGossipAboutTheLeader(t *testing.T) {
	d := newDesk(t)
	d.submit("u1", "x", 1000)
	d.flush()
	for range 20 {
		a := d.propose()
		if a.to != "p1" {
			return
		}
		d.refuse(a, paxos.NoQuorum, false, "")
		d.tick(resendTicks - 1)
	}
	t.Error("only the deposed leader is asked")
}

func TestABusyLeaderIsAskedAgainWhateverGossipSays(t *testing.T) {
	for _, why := range []paxos.Reason{paxos.Overloaded, paxos.DiskFull} {
		d := newDesk(t)
		d.submit("u1", "x", 1000)
		d.flush()
		d.from("c1", paxos.Directory{Proposers: []paxos.NodeID{"p1", "p2", "p3"}, Leader: "p2"})
		d.refuse(d.propose(), why, false, "p1")
		d.tick(resendTicks - 1)
		if a := d.propose(); a.to != "p1" {
			t.Errorf("after %v from the leader, %s is asked", why, a.to)
		}
	}
}

// Of two processes under one id, the one that does not lead names its own id.
func TestAProposerThatNamesItselfIsAskedAgain(t *testing.T) {
	d := newDesk(t)
	d.submit("u1", "x", 1000)
	d.flush()
	for range 20 {
		a := d.propose()
		if a.to != "p1" {
			t.Fatalf("%s is asked", a.to)
		}
		d.refuse(a, paxos.NotLeading, false, "p1")
		d.tick(resendTicks - 1)
	}
}

func TestAProposerThatForwardsARefusalIsNotTakenForTheLeader(t *testing.T) {
	d := newDesk(t)
	d.submit("u1", "x", 1000)
	d.flush()
	d.refuse(d.propose(), paxos.Overloaded, false, "p3")
	d.tick(resendTicks - 1)
	if a := d.propose(); a.to != "p3" {
		t.Errorf("%s is asked, not the leader that the refusal names", a.to)
	}
}
