package proposer_test

import (
	"fmt"
	"testing"

	"github.com/google/go-cmp/cmp"

	"paxos/paxos"
)

func upTo(n int) (list []int) {
	for s := range n {
		list = append(list, s+1)
	}
	return list
}

// A message is admitted or refused as a whole: a client that hears "not applied" must not find some
// of its commands in the log.
func TestFullQueueRefusesAsNotApplied(t *testing.T) {
	l := newLab(t)
	l.elect()
	l.propose(1, upTo(maxWaiting)...)
	if got := sentOf[paxos.Refused](l); len(got) != 0 {
		t.Errorf("refused while nothing else waited: %+v", got)
	}
	l.propose(2, maxWaiting+1, maxWaiting+2)
	want := []paxos.Refused{{Attempt: 2, Commands: names(maxWaiting+1, maxWaiting+2), Reason: paxos.Overloaded, Leader: "p1", Answering: 2, Needed: 2}}
	if diff := cmp.Diff(want, sentOf[paxos.Refused](l)); diff != "" {
		t.Error(diff)
	}
	if !l.p.Status().Leading || l.p.Status().Waiting != maxWaiting {
		t.Errorf("%+v", l.p.Status())
	}
}

// Each client service gets at most half of the free space, however much it sends.
func TestNoClientServiceFillsTheQueue(t *testing.T) {
	l := newLab(t)
	l.elect()
	taken := map[paxos.NodeID]int{}
	next := 0
	for _, client := range []paxos.NodeID{"c1", "c2", "c3"} {
		for range maxWaiting {
			next++
			l.proposeFor(client, paxos.Number(next), next)
		}
		taken[client] = maxWaiting - len(sentOf[paxos.Refused](l))
	}
	if diff := cmp.Diff(map[paxos.NodeID]int{"c1": maxWaiting / 2, "c2": maxWaiting / 4, "c3": maxWaiting / 8}, taken); diff != "" {
		t.Error(diff)
	}
}

// A slot holds three commands here.
func TestLightSenderDoesNotWaitBehindAHeavyOne(t *testing.T) {
	l := newLab(t)
	l.elect()
	l.propose(1, 1, 2, 3, 4, 5)
	l.proposeFor("c2", 2, 6)
	l.flush()
	if diff := cmp.Diff([][]paxos.Sequence{{1, 6, 2}, {3, 4, 5}}, slotsOf(l, "a1")); diff != "" {
		t.Error(diff)
	}
}

// Fairness is by bytes, so many small commands do not wait behind a few large ones.
func TestQueueIsFairByBytes(t *testing.T) {
	l := newLab(t)
	l.elect()
	for i := range 2 {
		c := command(i + 1)
		c.Body = make([]byte, 2000)
		l.from("c1", paxos.Propose{Attempt: paxos.Number(i + 1), Commands: []paxos.Command{c}})
	}
	l.proposeFor("c2", 4, 4, 5, 6)
	l.flush()
	if diff := cmp.Diff([][]paxos.Sequence{{1}, {4, 5, 6}, {2}}, slotsOf(l, "a1")); diff != "" {
		t.Error(diff)
	}
}

// All direct HTTP requests share one flow.
func TestDirectRequestsShareOneFlow(t *testing.T) {
	l := newLab(t)
	l.elect()
	for i := range 4 {
		l.proposeFor(paxos.NodeID(fmt.Sprint(paxos.LocalPrefix, i)), 0, i+1)
	}
	l.proposeFor("c2", 5, 5, 6)
	l.flush()
	if diff := cmp.Diff([][]paxos.Sequence{{1, 5, 2}, {6, 3, 4}}, slotsOf(l, "a1")); diff != "" {
		t.Error(diff)
	}
}

// A slot holds at most 1000 bytes here, unless a single command is larger.
func TestSlotIsFilledUpToItsByteLimit(t *testing.T) {
	l := newLab(t)
	l.elect()
	for i, size := range []int{400, 2000, 400, 400} {
		c := command(i + 1)
		c.Body = make([]byte, size)
		l.from([]paxos.NodeID{"c1", "c2"}[i%2], paxos.Propose{Attempt: paxos.Number(i + 1), Commands: []paxos.Command{c}})
	}
	l.flush()
	if diff := cmp.Diff([][]paxos.Sequence{{1}, {2}, {3, 4}}, slotsOf(l, "a1")); diff != "" {
		t.Error(diff)
	}
}

// A second sender of a pending command gets the same reply as the first, whether Proposed or Refused.
func TestSecondSenderOfAPendingCommandIsAnswered(t *testing.T) {
	answers := func(l *lab) map[paxos.NodeID]paxos.Message {
		told := map[paxos.NodeID]paxos.Message{}
		for _, e := range l.sent {
			switch e.Message.(type) {
			case paxos.Proposed, paxos.Refused:
				told[e.To] = e.Message
			}
		}
		return told
	}
	ask := func() *lab {
		l := newLab(t)
		l.elect()
		l.propose(1, 1)
		l.flush()
		l.proposeFor("local/2", 0, 1) // while it is in flight
		l.propose(2, 2)
		l.proposeFor("local/3", 0, 2) // while it is queued
		return l
	}
	l := ask()
	l.flush()
	l.accepted("a1", 1, 2)
	l.accepted("a2", 1, 2)
	l.flush()
	placed := func(slots ...paxos.Slot) paxos.Proposed {
		m := paxos.Proposed{}
		for _, slot := range slots {
			m.Placed = append(m.Placed, paxos.Placed{Session: 5, Sequence: paxos.Sequence(slot), Slot: slot})
		}
		return m
	}
	if diff := cmp.Diff(map[paxos.NodeID]paxos.Message{"c1": placed(1, 2), "local/2": placed(1), "local/3": placed(2)}, answers(l)); diff != "" {
		t.Error(diff)
	}
	l = ask()
	l.from("a3", paxos.Nack{Ballot: l.ballot, Reason: paxos.Preempted, Promise: paxos.Ballot{Number: 99, Proposer: "p2"}})
	told := answers(l)
	for id, uncertain := range map[paxos.NodeID]bool{"local/2": true, "local/3": false} {
		if m, ok := told[id].(paxos.Refused); !ok || m.Uncertain != uncertain {
			t.Errorf("%s is told %+v", id, told[id])
		}
	}
}
