package proposer_test

import (
	"slices"
	"testing"

	"github.com/google/go-cmp/cmp"

	"paxos/paxos"
	"paxos/proposer"
)

// In these tests, f.propose(attempt, n...) sends a Propose with commands whose bodies are "body n". In the expected
// proposals, "5:body 5" is such a command in slot 5. The disk of the acceptor a<n> has the id 10+n.

// slotsAhead returns how far the leader has run ahead of the chosen watermark.
func slotsAhead(s proposer.Status) int { return int(s.Next - s.Chosen) }

func TestLeaderStaysWithinTheWindow(t *testing.T) {
	f := newFixture(t)
	f.elect()
	for s := 1; s <= window+2; s++ {
		f.propose(paxos.Number(s), s)
		f.flush()
	}
	if s := f.p.Status(); slotsAhead(s) != window || s.InFlight != window || s.Waiting != 2 {
		t.Fatalf("status = %+v, want a full window and 2 waiting commands", s)
	}
	f.sent = nil
	// Slots 2 and 3 are chosen; the watermark stays, and so does the window.
	f.replyAccepted("a1", 2, 3)
	f.replyAccepted("a3", 2, 3)
	f.flush()
	if got := f.proposals("a1"); len(got) > 0 || f.p.Status().Chosen != 1 {
		t.Fatalf("proposed %v at watermark %d", formatProposals(got), f.p.Status().Chosen)
	}
	f.replyAccepted("a1", 1)
	f.replyAccepted("a2", 1)
	f.flush()
	if diff := cmp.Diff([]string{"5:body 5,body 6"}, formatProposals(f.proposals("a1"))); diff != "" ||
		f.p.Status().Chosen != 4 {
		t.Errorf("watermark %d: %s", f.p.Status().Chosen, diff)
	}
}

func TestQuorumCountsDistinctDisksOfMembers(t *testing.T) {
	f := newFixture(t)
	f.elect()
	f.propose(1, 1)
	f.flush()
	f.sent = nil
	other := f.ballot
	other.Start++
	for name, e := range map[string]struct {
		from paxos.NodeID
		m    paxos.Accepted
	}{
		"a1's vote":             {"a1", paxos.Accepted{Ballot: f.ballot, Store: 11, Slots: []paxos.Slot{1, 1, 1}}},
		"a1's vote again":       {"a1", paxos.Accepted{Ballot: f.ballot, Store: 11, Slots: []paxos.Slot{1}}},
		"a1's disk, sent by a2": {"a2", paxos.Accepted{Ballot: f.ballot, Store: 11, Slots: []paxos.Slot{1}}},
		"another disk of a2":    {"a2", paxos.Accepted{Ballot: f.ballot, Store: 99, Slots: []paxos.Slot{1}}},
		"another ballot":        {"a2", paxos.Accepted{Ballot: other, Store: 12, Slots: []paxos.Slot{1}}},
		"a stranger":            {"p2", paxos.Accepted{Ballot: f.ballot, Store: 12, Slots: []paxos.Slot{1}}},
		"another slot": {"a2", paxos.Accepted{Ballot: f.ballot, Store: 12,
			Slots: []paxos.Slot{2, 0, 1 << 60}}},
	} {
		f.deliver(e.from, e.m)
		f.flush()
		if f.p.Status().Chosen != 1 || len(takeSent[paxos.Proposed](f)) > 0 {
			t.Fatalf("%s made a quorum", name)
		}
	}
	f.replyAccepted("a3", 1)
	f.flush()
	want := []paxos.Proposed{{Placed: []paxos.Placed{{Session: 5, Sequence: 1, Slot: 1}}}}
	if diff := cmp.Diff(want, takeSent[paxos.Proposed](f)); diff != "" || f.p.Status().Chosen != 2 {
		t.Errorf("watermark %d: %s", f.p.Status().Chosen, diff)
	}
}

// slotsOf returns, per slot, the sequences proposed to an acceptor since the last call.
func slotsOf(f *fixture, acceptor paxos.NodeID) (got [][]paxos.Sequence) {
	for _, p := range f.proposals(acceptor) {
		var slot []paxos.Sequence
		for _, c := range p.Value.Commands {
			slot = append(slot, c.Sequence)
		}
		got = append(got, slot)
	}
	return got
}

func TestABatchKeepsItsLimitsAndItsOrder(t *testing.T) {
	f := newFixture(t)
	f.elect()
	f.propose(1, 1, 2, 3, 4)
	big := command(5)
	big.Body = make([]byte, 1500)
	f.deliver("c1", paxos.Propose{Attempt: 2, Commands: []paxos.Command{big, command(6)}})
	f.flush()
	if diff := cmp.Diff([][]paxos.Sequence{{1, 2, 3}, {4}, {5}, {6}}, slotsOf(f, "a2")); diff != "" {
		t.Error(diff)
	}
}

// Waiting for an earlier slot would cost a second round trip.
func TestCommandDoesNotWaitForSlotsInFlight(t *testing.T) {
	f := newFixture(t)
	f.elect()
	f.propose(1, 1, 2, 3)
	f.flush()
	f.propose(2, 4)
	f.flush()
	f.propose(3, 5)
	f.flush()
	if diff := cmp.Diff([][]paxos.Sequence{{1, 2, 3}, {4}, {5}}, slotsOf(f, "a2")); diff != "" {
		t.Error(diff)
	}
}

func TestAnswersNameTheSlotOfEachCommand(t *testing.T) {
	f := newFixture(t)
	f.elect()
	f.propose(1, 1, 2)
	f.deliver("c2", paxos.Propose{Attempt: 9, Commands: []paxos.Command{{Session: 6, Sequence: 1, Client: "c2"}}})
	f.flush()
	f.sent = nil
	f.replyAccepted("a1", 1)
	f.replyAccepted("a2", 1)
	f.flush()
	want := []paxos.Proposed{
		{Placed: []paxos.Placed{{Session: 5, Sequence: 1, Slot: 1}, {Session: 5, Sequence: 2, Slot: 1, Position: 2}}},
		{Placed: []paxos.Placed{{Session: 6, Sequence: 1, Slot: 1, Position: 1}}},
	}
	if diff := cmp.Diff(want, takeSent[paxos.Proposed](f)); diff != "" {
		t.Error(diff)
	}
}

func TestPendingCommandIsNotProposedTwice(t *testing.T) {
	f := newFixture(t)
	f.elect()
	f.propose(1, 1)
	f.propose(2, 1)
	f.flush()
	f.propose(3, 1)
	f.flush()
	if diff := cmp.Diff([]string{"1:body 1"}, formatProposals(f.proposals("a1"))); diff != "" {
		t.Error(diff)
	}
	f.replyAccepted("a1", 1)
	f.replyAccepted("a2", 1)
	f.propose(4, 1) // its answer was lost: it is proposed again, and has no second effect
	f.flush()
	if diff := cmp.Diff([]string{"2:body 1"}, formatProposals(f.proposals("a1"))); diff != "" {
		t.Error(diff)
	}
}

func TestAcceptIsResentOnlyToSilentAcceptors(t *testing.T) {
	f := newFixture(t)
	f.elect()
	f.propose(1, 1)
	f.flush()
	f.replyAccepted("a2", 1)
	f.sent = nil
	f.tickWithHeartbeats(resendTicks)
	var to []paxos.NodeID
	for _, e := range f.sent {
		if m, ok := e.Message.(paxos.Accept); ok && slices.Equal(formatProposals(m.Proposals), []string{"1:body 1"}) {
			to = append(to, e.To)
		}
	}
	if diff := cmp.Diff([]paxos.NodeID{"a1", "a3"}, to); diff != "" {
		t.Error(diff)
	}
}

// Resends would slow the replies down further.
func TestAcceptIsNotResentWhileRepliesAreSlow(t *testing.T) {
	f := newFixture(t)
	f.elect()
	sendTicks := func(slot paxos.Slot) (list []int) {
		f.propose(paxos.Number(slot), int(slot))
		f.flush()
		for tick := range 3*resendTicks + 1 {
			if len(f.proposals("a1")) > 0 {
				list = append(list, tick)
			}
			f.tickWithHeartbeats(1)
		}
		f.replyAccepted("a1", slot)
		f.replyAccepted("a2", slot)
		return list
	}
	if got := sendTicks(1); !slices.Equal(got, []int{0, resendTicks, 3 * resendTicks}) {
		t.Errorf("without slow replies, copies were sent at ticks %v", got)
	}
	if got := sendTicks(2); !slices.Equal(got, []int{0}) {
		t.Errorf("after a slow reply, copies were sent at ticks %v", got)
	}
}

func TestALeaderThatHearsOfAHigherBallotStepsDownAtOnce(t *testing.T) {
	f := newFixture(t)
	f.elect()
	higher := paxos.Ballot{Number: f.ballot.Number, Proposer: "p2", Start: 1}
	other := f.ballot
	other.Start--
	for name, e := range map[string]struct {
		from paxos.NodeID
		m    paxos.Nack
	}{
		"for another ballot":  {"a1", paxos.Nack{Ballot: other, Reason: paxos.Preempted, Promise: higher}},
		"from a non-acceptor": {"p2", paxos.Nack{Ballot: f.ballot, Reason: paxos.Preempted, Promise: higher}},
		"with our own ballot": {"a1", paxos.Nack{Ballot: f.ballot, Reason: paxos.Preempted, Promise: f.ballot}},
		"with a lower ballot": {"a1", paxos.Nack{Ballot: f.ballot, Reason: paxos.Preempted, Promise: other}},
		"from a non-member":   {"a1", paxos.Nack{Ballot: f.ballot, Reason: paxos.NotMember}},
	} {
		f.deliver(e.from, e.m)
		if !f.p.Status().Leading {
			t.Fatalf("a refusal %s ended its lead", name)
		}
	}
	f.propose(1, 1)
	f.flush()
	f.sent = nil
	f.deliver("a1", paxos.Nack{Ballot: f.ballot, Reason: paxos.Preempted, Promise: higher})
	if f.p.Status().Leading {
		t.Fatal("it still leads")
	}
	f.replyAccepted("a2", 1)
	f.replyAccepted("a3", 1)
	f.tick(3)
	if len(takeSent[paxos.Accept](f)) > 0 || len(takeSent[paxos.Heartbeat](f)) > 0 ||
		len(takeSent[paxos.Proposed](f)) > 0 {
		t.Error("the former leader still sends a leader's messages")
	}
}

func TestStepDownRefusesOnlyUnsentCommandsAsNotApplied(t *testing.T) {
	f := newFixture(t)
	f.elect()
	for s := 1; s <= window; s++ { // each into a slot of its own
		f.propose(paxos.Number(s), s)
		f.flush()
	}
	f.propose(9, 5, 6) // these wait for the window
	f.flush()
	f.replyAccepted("a1", 2)
	f.replyAccepted("a2", 2) // slot 2 is chosen, so its command is not refused
	f.flush()
	f.sent = nil
	f.deliver("a3", paxos.Nack{Ballot: f.ballot, Reason: paxos.Preempted,
		Promise: paxos.Ballot{Number: 99, Proposer: "p2"}})
	got := takeSent[paxos.Refused](f)
	want := []paxos.Refused{
		{Attempt: 1, Commands: commandNames(1), Reason: paxos.SteppedDown, Uncertain: true, Answering: 2, Needed: 2},
		{Attempt: 3, Commands: commandNames(3), Reason: paxos.SteppedDown, Uncertain: true, Answering: 2, Needed: 2},
		{Attempt: 4, Commands: commandNames(4), Reason: paxos.SteppedDown, Uncertain: true, Answering: 2, Needed: 2},
		{Attempt: 9, Commands: commandNames(5, 6), Reason: paxos.NotLeading, Answering: 2, Needed: 2},
	}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Error(diff)
	}
	f.propose(10, 7)
	if got := takeSent[paxos.Refused](f); len(got) != 1 || got[0].Uncertain || got[0].Reason != paxos.NotLeading {
		t.Errorf("a former leader answers %+v", got)
	}
}

func TestLeaderWithoutAQuorumReportsItAndRefusesCommands(t *testing.T) {
	f := newFixture(t)
	f.elect()
	f.propose(1, 1)
	f.flush()
	for range electionTicks + 1 {
		f.deliver("a1", paxos.Heard{Ballot: f.ballot, Store: 11})
		f.tick(1)
	}
	if s := f.p.Status(); s.Leading || s.Answering != 1 || s.Needed != 2 {
		t.Fatalf("status = %+v, want a follower with 1 of 2 needed acceptors", s)
	}
	if got := takeSent[paxos.Refused](f); len(got) != 1 || !got[0].Uncertain {
		t.Errorf("want an uncertain refusal of the command in flight, got %+v", got)
	}
	for n := range paxos.Number(10 * surveyTicks) {
		f.deliver("a1", f.surveyReply("a1", electionTicks))
		f.tick(1)
		f.propose(2+n, 2)
		want := []paxos.Refused{{Attempt: 2 + n, Commands: commandNames(2), Reason: paxos.NoQuorum, Answering: 1,
			Needed: 2}}
		if diff := cmp.Diff(want, takeSent[paxos.Refused](f)); diff != "" {
			t.Fatal(diff)
		}
	}
}

func TestAFollowerNamesTheLeader(t *testing.T) {
	f := newFixture(t)
	for range 4 * surveyTicks {
		for _, id := range config.Acceptors {
			m := f.surveyReply(id, 1)
			m.Led = paxos.Ballot{Number: 4, Proposer: "p2", Start: 1}
			f.deliver(id, m)
		}
		f.tick(1)
	}
	f.propose(3, 1)
	want := []paxos.Refused{{Attempt: 3, Commands: commandNames(1), Reason: paxos.NotLeading, Leader: "p2",
		Answering: 3, Needed: 2}}
	if diff := cmp.Diff(want, takeSent[paxos.Refused](f)); diff != "" {
		t.Error(diff)
	}
}

// A duplicate of a refused attempt is never admitted, and a duplicate of an admitted one is never refused.
func TestAnAttemptIsAnsweredOnce(t *testing.T) {
	f := newFixture(t)
	f.tickWithSurveys(20, map[paxos.NodeID]uint32{"a1": 0, "a2": 0, "a3": 0})
	f.propose(1, 1)
	if got := takeSent[paxos.Refused](f); len(got) != 1 || got[0].Uncertain {
		t.Fatalf("refusals = %+v, want one that is certain", got)
	}
	f.elect()
	f.propose(1, 1)
	f.flush()
	if got := f.proposals("a1"); len(got) > 0 {
		t.Fatalf("an attempt that was refused as not applied is proposed: %v", formatProposals(got))
	}
	f.propose(2, 1)
	f.flush()
	if got := f.proposals("a1"); len(got) != 1 {
		t.Fatalf("a new attempt was not proposed: %v", formatProposals(got))
	}
	f.deliver("a3", paxos.Nack{Ballot: f.ballot, Reason: paxos.Preempted,
		Promise: paxos.Ballot{Number: 99, Proposer: "p2"}})
	if got := takeSent[paxos.Refused](f); len(got) != 1 || !got[0].Uncertain {
		t.Fatalf("refusals = %+v, want one that is uncertain", got)
	}
	f.propose(2, 1)
	f.propose(1, 1)
	if got := takeSent[paxos.Refused](f); len(got) > 0 {
		t.Errorf("a duplicate of a proposed attempt was refused: %+v", got)
	}
}

func TestUnnumberedAttemptsAreAllAnswered(t *testing.T) {
	f := newFixture(t)
	for range 3 {
		f.propose(0, 1)
		if got := takeSent[paxos.Refused](f); len(got) != 1 {
			t.Errorf("refusals = %+v, want one", got)
		}
	}
}

func TestAnotherValueInItsOwnBallotIsABrokenInvariant(t *testing.T) {
	f := newFixture(t)
	f.elect()
	f.deliver("a1", paxos.Nack{Ballot: f.ballot, Slot: 1, Reason: paxos.TwoValues})
	if f.broken == nil {
		t.Error("the proposer reported no broken invariant")
	}
}
