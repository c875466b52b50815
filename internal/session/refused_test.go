package session_test

import (
	"testing"

	"paxos/paxos"
)

// targetAfterRefusals has p1 refuse a command 20 times. It returns the first other proposer that is asked, or else p1.
func targetAfterRefusals(t *testing.T, why paxos.Reason, leader paxos.NodeID) paxos.NodeID {
	d := newFixture(t)
	d.submit("u1", "x", 1000)
	d.flush()
	for range 20 {
		a := d.takeOnlyPropose()
		if a.to != "p1" {
			return a.to
		}
		d.refuse(a, why, false, leader)
		d.tick(resendTicks - 1)
	}
	return "p1"
}

// A deposed leader that reaches no acceptor cannot name its successor, and gossip may name it for seconds more.
func TestARefusalOutweighsGossipAboutTheLeader(t *testing.T) {
	if targetAfterRefusals(t, paxos.NoQuorum, "") == "p1" {
		t.Error("only the deposed leader is asked")
	}
}

func TestBusyLeaderIsRetriedDespiteGossip(t *testing.T) {
	for _, why := range []paxos.Reason{paxos.Overloaded, paxos.DiskFull} {
		d := newFixture(t)
		d.submit("u1", "x", 1000)
		d.flush()
		d.deliver("c1", paxos.Directory{Proposers: []paxos.NodeID{"p1", "p2", "p3"}, Leader: "p2"})
		d.refuse(d.takeOnlyPropose(), why, false, "p1")
		d.tick(resendTicks - 1)
		if a := d.takeOnlyPropose(); a.to != "p1" {
			t.Errorf("after %v from the leader, %s is asked", why, a.to)
		}
	}
}

// If two processes run under one id, the process that does not lead names its own id as the leader.
func TestAProposerThatNamesItselfIsAskedAgain(t *testing.T) {
	if asked := targetAfterRefusals(t, paxos.NotLeading, "p1"); asked != "p1" {
		t.Errorf("sent to %s, want p1", asked)
	}
}

func TestAProposerThatNamesItselfYieldsToGossip(t *testing.T) {
	d := newFixture(t)
	d.submit("u1", "x", 1000)
	d.flush()
	d.deliver("c1", paxos.Directory{Proposers: []paxos.NodeID{"p1", "p2", "p3"}, Leader: "p2"})
	d.refuse(d.takeOnlyPropose(), paxos.NotLeading, false, "p1")
	d.tick(resendTicks - 1)
	if a := d.takeOnlyPropose(); a.to != "p2" {
		t.Errorf("%s is asked, not the leader that gossip names", a.to)
	}
}

func TestAProposerThatForwardsARefusalIsNotTakenForTheLeader(t *testing.T) {
	d := newFixture(t)
	d.submit("u1", "x", 1000)
	d.flush()
	d.refuse(d.takeOnlyPropose(), paxos.Overloaded, false, "p3")
	d.tick(resendTicks - 1)
	if a := d.takeOnlyPropose(); a.to != "p3" {
		t.Errorf("%s is asked, not the leader that the refusal names", a.to)
	}
}
