package proposer_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"paxos/paxos"
	"paxos/proposer"
)

// A learner that cannot tell what was chosen sends the leader a Finish for those slots. The leader then repeats both
// phases for the chosen slots, and fills unused ones with no-ops. In the expected proposals, "2:b" is the value b in
// slot 2, and "4:-" is a no-op. f.propose(attempt, n) proposes a command with the body "body n".

// newLeaderAtSlot4 returns a leader whose chosen watermark was 4 when it was elected.
func newLeaderAtSlot4(t *testing.T) *fixture {
	f := newFixture(t)
	f.campaign()
	f.replyPromise("a1", paxos.Promise{Chosen: 4})
	f.replyPromise("a2", paxos.Promise{})
	f.wantLeading()
	f.flush()
	f.sent = nil
	return f
}

func TestFinishProposesAgainSlotsChosenBeforeTheElection(t *testing.T) {
	f := newLeaderAtSlot4(t)
	low, high := paxos.Ballot{Number: 0, Proposer: "p8"}, paxos.Ballot{Number: 0, Proposer: "p9"}
	f.deliver("l1", paxos.Finish{First: 2, Next: 4})
	if diff := cmp.Diff([]paxos.Prepare{{Ballot: f.ballot, First: 2}, {Ballot: f.ballot, First: 2},
		{Ballot: f.ballot, First: 2}}, takeSent[paxos.Prepare](f)); diff != "" {
		t.Fatal(diff)
	}
	f.replyPromise("a3", paxos.Promise{First: 2, Next: 4,
		Entries: []paxos.Entry{entry(2, low, "wrong"), entry(3, high, "c")}})
	f.flush()
	if got := f.proposals("a1"); len(got) > 0 {
		t.Fatalf("proposed %v before a quorum reported", formatProposals(got))
	}
	f.propose(1, 1) // new commands are served meanwhile
	f.replyPromise("a1", paxos.Promise{First: 2, Next: 3, More: true, Entries: []paxos.Entry{entry(2, high, "b")}})
	f.replyPromise("a1", paxos.Promise{First: 3, Next: 9,
		Entries: []paxos.Entry{entry(4, high, "not asked for"), entry(8, high, "nor this")}})
	f.flush()
	if diff := cmp.Diff([]string{"2:b", "3:c", "4:body 1"}, formatProposals(f.proposals("a1"))); diff != "" {
		t.Error(diff)
	}
	f.replyAccepted("a1", 2, 3, 4)
	f.replyAccepted("a2", 2, 3, 4)
	if c := f.p.Status().Chosen; c != 5 {
		t.Errorf("watermark = %d, want 5", c)
	}
	takeSent[paxos.Prepare](f)
	for _, notChosen := range []paxos.Slot{5, 6, 0} {
		f.deliver("l1", paxos.Finish{First: notChosen, Next: 7})
	}
	if got := takeSent[paxos.Prepare](f); len(got) > 0 {
		t.Errorf("the leader ran phase 1 for slots that are not chosen: %+v", got)
	}
}

// a1 and a2 choose a slot, but the learner hears only a1 and a3, so it needs a3's vote (sim, seed 360).
func TestFinishProposesAgainWhatTheLeaderSawChosen(t *testing.T) {
	f := newLeaderAtSlot4(t)
	f.propose(1, 1)
	f.propose(1, 2)
	f.flush()
	f.replyAccepted("a1", 4, 5)
	f.replyAccepted("a2", 4, 5)
	f.sent = nil
	f.deliver("l1", paxos.Finish{First: 4, Next: 5})
	if got := takeSent[paxos.Prepare](f); len(got) != 3 || got[2].First != 4 {
		t.Fatalf("sent %+v, want three Prepares from slot 4", got)
	}
	own := paxos.Entry{Slot: 4, Ballot: f.ballot,
		Value: paxos.Value{Time: 1, Commands: []paxos.Command{{Body: []byte("own")}}}}
	f.replyPromise("a3", paxos.Promise{First: 4, Next: 4, Entries: nil})
	f.replyPromise("a1", paxos.Promise{First: 4, Next: 6,
		Entries: []paxos.Entry{own, entry(5, f.ballot, "not asked for")}})
	f.flush()
	if diff := cmp.Diff([]string{"4:own"}, formatProposals(f.proposals("a3"))); diff != "" {
		t.Error(diff)
	}
}

// A learner that asks forever must not starve one that asks at the same interval, slightly later
// (sim, seed 47167).
func TestFinishServesEveryLearnerInTurn(t *testing.T) {
	f := newLeaderAtSlot4(t)
	f.deliver("l1", paxos.Finish{First: 3, Next: 4})
	f.deliver("l2", paxos.Finish{First: 2, Next: 4})
	f.deliver("l1", paxos.Finish{First: 3, Next: 4})
	high := paxos.Ballot{Number: 0, Proposer: "p9"}
	var preparedFrom []paxos.Slot
	for range 100 {
		for _, m := range takeSent[paxos.Prepare](f) {
			if n := len(preparedFrom); n == 0 || preparedFrom[n-1] != m.First {
				preparedFrom = append(preparedFrom, m.First)
			}
			for _, a := range []paxos.NodeID{"a1", "a2"} {
				f.replyPromise(a, paxos.Promise{First: m.First, Next: 4,
					Entries: []paxos.Entry{entry(2, high, "b"), entry(3, high, "c")}[m.First-2:]})
			}
		}
		f.tickWithHeartbeats(1)
	}
	if diff := cmp.Diff([]paxos.Slot{3, 2, 3}, preparedFrom); diff != "" {
		t.Error(diff)
	}
}

// Pages from the election may arrive during a Finish. They predate the ballot's proposals (sim, seed 1547).
func TestFinishIgnoresLatePagesOfTheElection(t *testing.T) {
	f := newLeaderAtSlot4(t)
	f.propose(1, 1)
	f.flush()
	f.replyAccepted("a1", 4)
	f.replyAccepted("a2", 4)
	f.deliver("l1", paxos.Finish{First: 4, Next: 5})
	f.sent = nil
	f.replyPromise("a1", paxos.Promise{First: 4, Next: 4})
	f.replyPromise("a3", paxos.Promise{First: 4, Next: 5,
		Entries: []paxos.Entry{entry(4, paxos.Ballot{Number: 0, Proposer: "p9"}, "lost")}})
	f.flush()
	if got := f.proposals("a3"); len(got) > 0 || !f.p.Status().Leading {
		t.Errorf("proposed %v", formatProposals(got))
	}
}

// A learner below the floor needs a snapshot. If it cannot store one, it asks forever, and the repeated values would
// saturate a slow link.
func TestFinishProposesNothingForALearnerBelowTheFloor(t *testing.T) {
	f := newLeaderAtSlot4(t)
	f.deliver("l1", paxos.Finish{First: 1, Next: 4})
	f.replyPromise("a2", paxos.Promise{First: 1, Next: 3, Floor: 3})
	f.replyPromise("a3", paxos.Promise{First: 1, Next: 4, Entries: []paxos.Entry{entry(1, paxos.Ballot{}, "a"),
		entry(2, paxos.Ballot{}, "b"), entry(3, paxos.Ballot{}, "c")}})
	f.propose(1, 1)
	f.flush()
	if diff := cmp.Diff([]string{"4:body 1"}, formatProposals(f.proposals("a1"))); diff != "" {
		t.Error(diff)
	}
}

func TestChosenSlotThatNoAcceptorHoldsIsABrokenInvariant(t *testing.T) {
	f := newLeaderAtSlot4(t)
	f.deliver("l1", paxos.Finish{First: 2, Next: 4})
	f.replyPromise("a2", paxos.Promise{First: 2, Next: 2})
	f.replyPromise("a3", paxos.Promise{First: 2, Next: 3, Entries: []paxos.Entry{entry(2, paxos.Ballot{}, "b")}})
	if f.broken != nil {
		t.Fatalf("the third disk may be newer, and have slot 3: %v", f.broken)
	}
	f.replyPromise("a1", paxos.Promise{First: 2, Next: 2})
	if f.broken == nil || len(f.proposals("a1")) > 0 {
		t.Errorf("broken invariant = %v, want one for the lost slot 3, and no proposal", f.broken)
	}
}

func TestFinishFillsRequestedSlotsWithNoopsWithinTheWindow(t *testing.T) {
	for next, want := range map[paxos.Slot][]string{
		3: nil, 4: nil, 6: {"4:-", "5:-"}, 4 + window: {"4:-", "5:-", "6:-", "7:-"}, 1 << 60: {"4:-", "5:-", "6:-", "7:-"},
	} {
		f := newLeaderAtSlot4(t)
		f.deliver("l1", paxos.Finish{First: 4, Next: next})
		f.deliver("l1", paxos.Finish{First: 4, Next: next})
		f.propose(1, 1)
		f.flush()
		if next < 4+window {
			want = append(want, fmt.Sprintf("%d:body 1", max(4, next)))
		}
		if diff := cmp.Diff(want, formatProposals(f.proposals("a1"))); diff != "" {
			t.Errorf("up to %d: %s", next, diff)
		}
	}
}

func TestNonLeaderFinishesNothing(t *testing.T) {
	f := newFixture(t)
	f.deliver("l1", paxos.Finish{First: 1, Next: 4})
	f.campaign()
	f.sent = nil
	f.deliver("l1", paxos.Finish{First: 1, Next: 4})
	if len(f.sent) > 0 {
		t.Errorf("sent %+v, want nothing", f.sent)
	}
}

// proposedTimes returns the log times of the sent proposals.
func (f *fixture) proposedTimes() (list []paxos.LogTime) {
	for _, p := range f.proposals("a1") {
		list = append(list, p.Value.Time)
	}
	return list
}

func TestLogTimeContinuesFromTheLastStampAndNeverGoesBack(t *testing.T) {
	f := newFixture(t)
	f.tickWithSurveys(40, map[paxos.NodeID]uint32{"a1": 0, "a2": 0, "a3": 0}) // an outage of 40 ticks expires nothing
	f.campaign()
	f.replyPromise("a1", paxos.Promise{Time: 500})
	f.replyPromise("a2", paxos.Promise{Time: 900, Next: 3, Entries: []paxos.Entry{entry(2, paxos.Ballot{}, "")}})
	f.wantLeading()
	f.flush()
	f.propose(1, 1)
	f.flush()
	if diff := cmp.Diff([]paxos.LogTime{900, 0, 900}, f.proposedTimes()); diff != "" {
		t.Error("the times of the gap, the repeated value and the new value: ", diff)
	}
	f.replyAccepted("a1", 1, 2, 3)
	f.replyAccepted("a2", 1, 2, 3)
	f.tickWithHeartbeats(7)
	f.propose(2, 2)
	f.flush()
	if diff := cmp.Diff([]paxos.LogTime{1600}, f.proposedTimes()); diff != "" {
		t.Error("7 ticks of 100 ms later: ", diff)
	}
}

func TestAStoppingLeaderDrainsAndThenAsksItsSuccessor(t *testing.T) {
	f := newFixture(t)
	f.elect()
	f.propose(1, 1)
	f.flush()
	f.collect(f.p.Stop("p2", 5))
	f.sent = nil
	f.propose(2, 2)
	want := []paxos.Refused{{Attempt: 2, Commands: commandNames(2), Reason: paxos.Stopping, Answering: 2, Needed: 2}}
	if diff := cmp.Diff(want, takeSent[paxos.Refused](f)); diff != "" {
		t.Error(diff)
	}
	f.tickWithHeartbeats(2)
	if f.p.Stopped() || len(takeSent[paxos.Handover](f)) > 0 {
		t.Fatal("the leader hands over with a slot in flight")
	}
	f.replyAccepted("a1", 1)
	f.replyAccepted("a2", 1)
	f.flush()
	if len(takeSent[paxos.Proposed](f)) != 1 {
		t.Error("the command in flight was not answered")
	}
	f.tickWithHeartbeats(1)
	if diff := cmp.Diff([]paxos.Handover{{Ballot: f.ballot}}, takeSent[paxos.Handover](f)); diff != "" ||
		!f.p.Stopped() || f.p.Status().Leading {
		t.Errorf("%+v: %s", f.p.Status(), diff)
	}
	if refused := takeSent[paxos.Refused](f); len(refused) > 0 {
		t.Errorf("the drained leader refused %+v", refused)
	}
	f.sent = nil
	f.tickWithSurveys(100, allSilent)
	if len(takeSent[paxos.Prepare](f)) > 0 {
		t.Error("campaigned again after the handover")
	}
}

func TestStoppingLeaderRespectsItsTimeLimit(t *testing.T) {
	f := newFixture(t)
	f.elect()
	for s := 1; s <= window+1; s++ {
		f.propose(paxos.Number(s), s)
		f.flush()
	}
	f.collect(f.p.Stop("", 3))
	f.sent = nil
	f.tickWithHeartbeats(3)
	if !f.p.Stopped() || len(takeSent[paxos.Handover](f)) > 0 {
		t.Fatalf("status = %+v, want stopped without a handover", f.p.Status())
	}
	uncertain := map[bool]int{}
	for _, m := range takeSent[paxos.Refused](f) {
		uncertain[m.Uncertain] += len(m.Commands)
	}
	if uncertain[true] != window || uncertain[false] != 1 {
		t.Errorf("refused commands by Uncertain = %v, want %d uncertain and 1 certain", uncertain, window)
	}
}

func TestNonLeaderStopsAtOnce(t *testing.T) {
	f := newFixture(t)
	f.collect(f.p.Stop("p2", 5))
	f.tickWithSurveys(100, allSilent)
	if !f.p.Stopped() || len(takeSent[paxos.Handover](f)) > 0 || len(takeSent[paxos.Prepare](f)) > 0 {
		t.Errorf("status = %+v, want stopped without a handover or campaign", f.p.Status())
	}
}

func TestLeaderSendsHeartbeatsWhileItLeads(t *testing.T) {
	f := newFixture(t)
	f.elect()
	f.tickWithHeartbeats(20)
	beats := takeSent[paxos.Heartbeat](f)
	if len(beats) < 3*20/2-3 {
		t.Errorf("%d heartbeats in 20 ticks", len(beats))
	}
	for _, m := range beats {
		if m.Ballot != f.ballot || m.Chosen != 1 {
			t.Errorf("heartbeat = %+v, want the leader's ballot and watermark 1", m)
		}
	}
}

// After a restart of all nodes, a learner asks for the whole log. The leader must not hold it in memory.
func TestFinishHoldsFewLargeValues(t *testing.T) {
	f := newFixture(t)
	f.campaign()
	f.replyPromise("a1", paxos.Promise{Chosen: 200})
	f.replyPromise("a2", paxos.Promise{})
	f.wantLeading()
	f.flush()
	f.sent = nil
	old, large := paxos.Ballot{Proposer: "p9"}, strings.Repeat("v", 3<<20)
	f.deliver("l1", paxos.Finish{First: 1, Next: 200})
	pages := 0
	for slot := paxos.Slot(1); len(takeSent[paxos.Prepare](f)) > 0 && slot < 200; slot++ {
		page := paxos.Promise{First: slot, Next: slot + 1, More: true, Entries: []paxos.Entry{entry(slot, old, large)}}
		f.replyPromise("a1", page)
		f.replyPromise("a2", page)
		pages++
	}
	f.flush()
	if got := f.proposals("a1"); pages != 3 || len(got) != 3 || got[0].Slot != 1 {
		t.Errorf("it asked for %d values of 3 MiB and proposed %d, want 3 of each", pages, len(got))
	}
}

func TestLeaderStaysWhenAFinishedSlotIsTruncated(t *testing.T) {
	f := newLeaderAtSlot4(t)
	f.deliver("l1", paxos.Finish{First: 3, Next: 4})
	chosen := []paxos.Entry{entry(3, paxos.Ballot{Proposer: "p9"}, "c")}
	f.replyPromise("a1", paxos.Promise{First: 3, Next: 4, Entries: chosen})
	f.replyPromise("a2", paxos.Promise{First: 3, Next: 4, Entries: chosen})
	f.flush()
	f.deliver("a1", paxos.Nack{Ballot: f.ballot, Slot: 3, Reason: paxos.BelowFloor, Floor: 4})
	f.propose(1, 1)
	f.flush()
	if diff := cmp.Diff([]string{"3:c", "4:body 1"}, formatProposals(f.proposals("a1"))); diff != "" {
		t.Error(diff)
	}
}

// With a window of one slot, no later vote would move the watermark.
func TestWatermarkPassesASlotThatIsChosenWhileRepeatsWait(t *testing.T) {
	p, ballot := proposer.Proposals{Chosen: 4}, paxos.Ballot{Number: 1}
	p.Begin(ballot, nil)
	p.Append(paxos.Value{})
	sent := p.Take()
	p.Append(paxos.Value{})
	p.Repeat([]paxos.Proposal{{Slot: 2}})
	p.Add(paxos.StoreOf{}, paxos.Accepted{Ballot: ballot, Slots: []paxos.Slot{sent.Slot}},
		func(paxos.Voters) bool { return true })
	if p.Chosen != 5 {
		t.Errorf("the watermark is %d, want 5: slot 4 is chosen, and slot 5 is unsent", p.Chosen)
	}
}
