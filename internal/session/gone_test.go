package session_test

import (
	"testing"

	"paxos/paxos"
)

func TestCommandAtADeadLeaderIsResentSoonUnderItsName(t *testing.T) {
	d := newFixture(t)
	d.submit("u1", "x", 100)
	d.flush()
	first := d.takeOnlyPropose()
	if first.to != "p1" {
		t.Fatalf("sent to %s, want the leader p1", first.to)
	}
	d.deliver("c1", paxos.Gone{Node: "p1"})
	n := 0
	for len(d.sent) == 0 && n < resendTicks-1 {
		d.tick(1)
		n++
	}
	again := d.takeOnlyPropose()
	if again.to == "p1" || again.Attempt == first.Attempt || again.Commands[0].Name() != first.Commands[0].Name() || n > 2*retryTicks {
		t.Errorf("after %d ticks %+v is sent again as %+v", n, first, again)
	}
	// The copy at p1 may still be chosen.
	d.refuse(again, paxos.NotLeading, false, "")
	for range 100 {
		d.tick(1)
		for _, a := range d.takeProposes() {
			d.refuse(a, paxos.NotLeading, false, "")
		}
	}
	if got := d.takeOnlyAnswer("u1"); got.Fate != paxos.FateUnknown {
		t.Errorf("answer = %+v, want an unknown outcome, because p1 had a copy", got)
	}
}

func TestDeathOfAnotherProposerCausesNoResend(t *testing.T) {
	d := newFixture(t)
	d.submit("u1", "x", 100)
	d.flush()
	d.takeOnlyPropose()
	d.deliver("c1", paxos.Gone{Node: "p2"})
	d.tick(resendTicks - 1)
	if list := d.takeProposes(); len(list) > 0 {
		t.Errorf("p2 is gone, but the command at p1 was resent: %+v", list)
	}
	d.submit("u2", "y", 100)
	d.flush()
	if a := d.takeOnlyPropose(); a.to != "p1" {
		t.Errorf("sent to %s, want the leader p1", a.to)
	}
}

// A refusal is an answer. If one proposer refused and another was silent, the session must avoid
// the silent one, or the next copy goes there again.
func TestRefusingProposerIsNotTreatedAsSilent(t *testing.T) {
	for seed := range 20 {
		d := newFixture(t)
		d.submit("u1", "x", 1000)
		d.flush()
		d.takeOnlyPropose()
		for range seed {
			d.submit("u2", "y", 1) // changes the random choices
			d.flush()
		}
		d.takeProposes()
		d.tick(resendTicks)
		for n := resendTicks; n < 2*resendTicks-1; n++ {
			for _, a := range d.takeProposes() {
				if a.to == "p1" {
					t.Fatalf("after %d ticks p1 is asked again, which gave no answer %d ticks ago", n, n-resendTicks)
				}
				d.refuse(a, paxos.NotLeading, false, "p1")
			}
			d.tick(1)
		}
	}
}
