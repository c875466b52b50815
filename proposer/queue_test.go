package proposer_test

import (
	"fmt"
	"testing"

	"github.com/google/go-cmp/cmp"

	"paxos/paxos"
)

func sequencesUpTo(n int) (list []int) {
	for s := range n {
		list = append(list, s+1)
	}
	return list
}

// A message is admitted or refused as a whole: a client that hears "not applied" must not find some
// of its commands in the log.
func TestFullQueueRefusesAsNotApplied(t *testing.T) {
	f := newFixture(t)
	f.elect()
	f.propose(1, sequencesUpTo(maxWaiting)...)
	if got := takeSent[paxos.Refused](f); len(got) != 0 {
		t.Errorf("refused while nothing else waited: %+v", got)
	}
	f.propose(2, maxWaiting+1, maxWaiting+2)
	want := []paxos.Refused{{Attempt: 2, Commands: commandNames(maxWaiting+1, maxWaiting+2), Reason: paxos.Overloaded,
		Leader: "p1", Answering: 2, Needed: 2}}
	if diff := cmp.Diff(want, takeSent[paxos.Refused](f)); diff != "" {
		t.Error(diff)
	}
	if !f.p.Status().Leading || f.p.Status().Waiting != maxWaiting {
		t.Errorf("status = %+v, want a leader with a full queue", f.p.Status())
	}
}

// Each client service gets at most half of the free space, however much it sends.
func TestNoClientServiceFillsTheQueue(t *testing.T) {
	f := newFixture(t)
	f.elect()
	admitted := map[paxos.NodeID]int{}
	next := 0
	for _, client := range []paxos.NodeID{"c1", "c2", "c3"} {
		for range maxWaiting {
			next++
			f.proposeFor(client, paxos.Number(next), next)
		}
		admitted[client] = maxWaiting - len(takeSent[paxos.Refused](f))
	}
	if diff := cmp.Diff(map[paxos.NodeID]int{"c1": maxWaiting / 2, "c2": maxWaiting / 4, "c3": maxWaiting / 8},
		admitted); diff != "" {
		t.Error(diff)
	}
}

// A slot holds three commands here.
func TestLightSenderDoesNotWaitBehindAHeavyOne(t *testing.T) {
	f := newFixture(t)
	f.elect()
	f.propose(1, 1, 2, 3, 4, 5)
	f.proposeFor("c2", 2, 6)
	f.flush()
	if diff := cmp.Diff([][]paxos.Sequence{{1, 6, 2}, {3, 4, 5}}, slotsOf(f, "a1")); diff != "" {
		t.Error(diff)
	}
}

// Fairness is by bytes, so many small commands do not wait behind a few large ones.
func TestQueueIsFairByBytes(t *testing.T) {
	f := newFixture(t)
	f.elect()
	for i := range 2 {
		c := command(i + 1)
		c.Body = make([]byte, 2000)
		f.deliver("c1", paxos.Propose{Attempt: paxos.Number(i + 1), Commands: []paxos.Command{c}})
	}
	f.proposeFor("c2", 4, 4, 5, 6)
	f.flush()
	if diff := cmp.Diff([][]paxos.Sequence{{1}, {4, 5, 6}, {2}}, slotsOf(f, "a1")); diff != "" {
		t.Error(diff)
	}
}

// All direct HTTP requests share one flow: for fairness, they count as one sender.
func TestDirectRequestsShareOneFlow(t *testing.T) {
	f := newFixture(t)
	f.elect()
	for i := range 4 {
		f.proposeFor(paxos.NodeID(fmt.Sprint(paxos.LocalPrefix, i)), 0, i+1)
	}
	f.proposeFor("c2", 5, 5, 6)
	f.flush()
	if diff := cmp.Diff([][]paxos.Sequence{{1, 5, 2}, {6, 3, 4}}, slotsOf(f, "a1")); diff != "" {
		t.Error(diff)
	}
}

// A slot holds at most 1000 bytes here, unless a single command is larger.
func TestSlotIsFilledUpToItsByteLimit(t *testing.T) {
	f := newFixture(t)
	f.elect()
	for i, size := range []int{400, 2000, 400, 400} {
		c := command(i + 1)
		c.Body = make([]byte, size)
		f.deliver([]paxos.NodeID{"c1", "c2"}[i%2],
			paxos.Propose{Attempt: paxos.Number(i + 1), Commands: []paxos.Command{c}})
	}
	f.flush()
	if diff := cmp.Diff([][]paxos.Sequence{{1}, {2}, {3, 4}}, slotsOf(f, "a1")); diff != "" {
		t.Error(diff)
	}
}

// A second sender of a pending command gets the same reply as the first, whether Proposed or Refused.
func TestSecondSenderOfAPendingCommandIsAnswered(t *testing.T) {
	answers := func(f *fixture) map[paxos.NodeID]paxos.Message {
		replies := map[paxos.NodeID]paxos.Message{}
		for _, e := range f.sent {
			switch e.Message.(type) {
			case paxos.Proposed, paxos.Refused:
				replies[e.To] = e.Message
			}
		}
		return replies
	}
	newLeaderWithRetries := func() *fixture {
		f := newFixture(t)
		f.elect()
		f.propose(1, 1)
		f.flush()
		f.proposeFor("local/2", 0, 1) // while it is in flight
		f.propose(2, 2)
		f.proposeFor("local/3", 0, 2) // while it is queued
		return f
	}
	f := newLeaderWithRetries()
	f.flush()
	f.replyAccepted("a1", 1, 2)
	f.replyAccepted("a2", 1, 2)
	f.flush()
	placed := func(slots ...paxos.Slot) paxos.Proposed {
		m := paxos.Proposed{}
		for _, slot := range slots {
			m.Placed = append(m.Placed, paxos.Placed{Session: 5, Sequence: paxos.Sequence(slot), Slot: slot})
		}
		return m
	}
	if diff := cmp.Diff(map[paxos.NodeID]paxos.Message{"c1": placed(1, 2), "local/2": placed(1), "local/3": placed(2)},
		answers(f)); diff != "" {
		t.Error(diff)
	}
	f = newLeaderWithRetries()
	f.deliver("a3", paxos.Nack{Ballot: f.ballot, Reason: paxos.Preempted,
		Promise: paxos.Ballot{Number: 99, Proposer: "p2"}})
	replies := answers(f)
	for id, uncertain := range map[paxos.NodeID]bool{"local/2": true, "local/3": false} {
		if m, ok := replies[id].(paxos.Refused); !ok || m.Uncertain != uncertain {
			t.Errorf("%s got %+v", id, replies[id])
		}
	}
}
