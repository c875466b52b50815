package session_test

import (
	"slices"
	"testing"

	"paxos/paxos"
)

// A command with the verdict Late had no effect, and is sent again under a new sequence number. It keeps its deadline.
func TestRenamedCommandIsAbandonedAtItsDeadline(t *testing.T) {
	d := newFixture(t)
	d.submit("u1", "pay", 5)
	d.flush()
	late := outcome(d.takeOnlyPropose().Commands[0].Sequence)
	late.Verdict = paxos.Late
	d.deliver("l1", paxos.Notify{Applied: 900, Outcomes: []paxos.Outcome{late}})
	d.flush()
	again := d.takeOnlyPropose().Commands[0]
	d.tick(4)
	if list := d.takeAnswers("u1"); len(list) > 0 {
		t.Fatalf("answered before the deadline: %+v", list)
	}
	d.tick(1)
	if got := d.takeOnlyAnswer("u1"); got.Fate != paxos.FateUnknown || got.Name != again.Name() {
		t.Errorf("answer = %+v, want an unknown outcome under the new name", got)
	}
}

// The command is resent only once, although two copies left in one tick and both answers were lost.
func TestACommandIsSentAgainOnce(t *testing.T) {
	d := newFixture(t)
	d.tick(1)
	d.submit("u1", "pay", 100)
	d.submit("u2", "pay too", 100)
	d.flush()
	d.refuse(d.takeOnlyPropose(), paxos.NotLeading, false, "p2")
	d.flush()
	if a := d.takeOnlyPropose(); a.to != "p2" || len(a.Commands) != 2 {
		t.Fatalf("after a redirect sent %+v, want both commands to p2", a)
	}
	d.tick(resendTicks)
	if got := sequences(d.takeOnlyPropose()); !slices.Equal(got, []paxos.Sequence{1, 2}) {
		t.Errorf("resent %v, want [1 2]", got)
	}
}

// The order does not depend on when each retry was scheduled.
func TestCommandsOfOneTickAreSentAgainInTheirOrder(t *testing.T) {
	sameTick := false
	for wait := range resendTicks { // for one of these, the random delay gives the same tick
		d := newFixture(t)
		d.submit("u1", "first", 100)
		d.flush()
		first := d.takeOnlyPropose()
		d.submit("u2", "second", 100)
		d.flush()
		d.takeProposes()
		d.tick(wait)
		d.refuse(first, paxos.NoQuorum, false, "")
		for range 2 * resendTicks {
			d.tick(1)
			for _, a := range d.takeProposes() {
				got := sequences(a)
				sameTick = sameTick || len(got) == 2
				if !slices.IsSorted(got) {
					t.Fatalf("resent %v, want ascending order", got)
				}
			}
		}
	}
	if !sameTick {
		t.Error("the two commands were never due at the same tick")
	}
}

func sequences(a sentPropose) (list []paxos.Sequence) {
	for _, c := range a.Commands {
		list = append(list, c.Sequence)
	}
	return list
}
