package learner_test

import (
	"fmt"
	"slices"
	"testing"

	"github.com/google/go-cmp/cmp"

	"paxos/paxos"
)

// tickAndListPulls advances time and returns the pulls, the CatchUp requests for missing slots, as "tick receiver
// slot".
func (f *fixture) tickAndListPulls(ticks int) (asked []string) {
	for n := range ticks {
		f.tick(1)
		for to, list := range takeSent[paxos.CatchUp](f) {
			asked = append(asked, fmt.Sprintf("%02d %s %d", n+1, to, list[0].First))
		}
	}
	slices.Sort(asked)
	return asked
}

func TestStalledLearnerAsksALearnerThenTheAcceptors(t *testing.T) {
	f := newFixture(t)
	f.tick(pullTicks)
	f.deliver("l2", paxos.Chosen{First: 1, Watermark: 1})
	f.sent = nil
	want := []string{"03 a1 1", "03 a2 1", "03 a3 1", "06 l2 1", "09 a1 1", "09 a2 1", "09 a3 1", "12 l2 1"}
	if diff := cmp.Diff(want, f.tickAndListPulls(4*pullTicks)); diff != "" {
		t.Error(diff)
	}
}

func TestCatchUpBacksOffWithoutReplies(t *testing.T) {
	f := newFixture(t)
	want := []string{"03 l2 1", "06 a1 1", "06 a2 1", "06 a3 1", "12 l2 1", "24 a1 1", "24 a2 1", "24 a3 1", "48 l2 1", "72 a1 1", "72 a2 1", "72 a3 1"}
	if diff := cmp.Diff(want, f.tickAndListPulls(25*pullTicks)); diff != "" {
		t.Error(diff)
	}
}

func TestCatchUpAsksTheAcceptorsAtOnceIfALearnerCannotHelp(t *testing.T) {
	f := newFixture(t)
	f.tick(pullTicks)
	f.sent = nil
	f.deliver("l2", paxos.Chosen{First: 1, Watermark: 50, Floor: 40})
	votes := []paxos.CatchUp{{First: 1, Digests: true}}
	want := map[paxos.NodeID][]paxos.CatchUp{"a1": votes, "a2": votes, "a3": votes}
	if diff := cmp.Diff(want, takeSent[paxos.CatchUp](f)); diff != "" {
		t.Error(diff)
	}
}

func TestPagesOfAnotherLearnerAreFollowedToTheEnd(t *testing.T) {
	f := newFixture(t)
	f.tick(pullTicks)
	f.sent = nil
	for first := paxos.Slot(1); first < 5; first += 2 {
		f.deliver("l2", paxos.Chosen{First: first, Watermark: 5, Entries: []paxos.Entry{
			{Slot: first, Ballot: ballot(1), Value: value(fmt.Sprint("s", first))},
			{Slot: first + 1, Ballot: ballot(1), Value: value(fmt.Sprint("s", first+1))}}})
		want := map[paxos.NodeID][]paxos.CatchUp{"l2": {{First: first + 2}}}
		if first == 3 {
			want = map[paxos.NodeID][]paxos.CatchUp{}
		}
		if diff := cmp.Diff(want, takeSent[paxos.CatchUp](f)); diff != "" {
			t.Error(diff)
		}
	}
	f.wantApplied("1:s1", "2:s2", "3:s3", "4:s4")
}

func TestCatchUpAcceptsOnlyAMembersReplyToTheLastRequest(t *testing.T) {
	page := func(first paxos.Slot) paxos.Chosen {
		return paxos.Chosen{First: first, Watermark: 9, Entries: []paxos.Entry{{Slot: 1, Ballot: ballot(1), Value: value("x")}}}
	}
	for name, run := range map[string]func(f *fixture){
		"not asked at all": func(f *fixture) { f.deliver("l2", page(1)) },
		"by a stranger":    func(f *fixture) { f.tick(pullTicks); f.deliver("l9", page(1)) },
		"by an acceptor":   func(f *fixture) { f.tick(2 * pullTicks); f.deliver("a1", page(1)) },
		"another page":     func(f *fixture) { f.tick(pullTicks); f.deliver("l2", page(2)) },
	} {
		f := newFixture(t)
		run(f)
		if len(f.m.applied) > 0 {
			t.Errorf("%s: the page was applied", name)
		}
	}
	f := newFixture(t)
	f.tick(pullTicks)
	f.sent = nil
	for range 3 { // copies of one page start one chain of pages, not three
		f.deliver("l2", page(1))
	}
	if got := takeSent[paxos.CatchUp](f)["l2"]; len(got) != 1 {
		t.Errorf("asked for the next page %d times", len(got))
	}
}

func TestPagesOfOneAcceptorCountOnlyAsItsVotes(t *testing.T) {
	f := newFixture(t)
	f.tick(2 * pullTicks)
	f.sent = nil
	page := func(id paxos.NodeID, first, next paxos.Slot, more bool) {
		f.deliver(id, paxos.Voted{Store: paxos.StoreIn(stores, id), First: first, Next: next, More: more,
			Votes: []paxos.Vote{vote(first, ballot(1), fmt.Sprint("s", first))}})
	}
	page("a1", 1, 2, true)
	f.wantApplied()
	want := map[paxos.NodeID][]paxos.CatchUp{"a1": {{First: 2, Digests: true}}}
	if diff := cmp.Diff(want, takeSent[paxos.CatchUp](f)); diff != "" {
		t.Error(diff)
	}
	page("a1", 2, 3, false)
	f.wantApplied()
	page("a3", 1, 2, true)
	f.wantApplied("1:s1")
	page("a3", 2, 3, false)
	f.wantApplied("1:s1", "2:s2")
	f.sent = nil
	page("a2", 1, 1, true) // a page that makes no progress
	if got := takeSent[paxos.CatchUp](f); len(got) > 0 {
		t.Errorf("a page without progress caused another request: %v", got)
	}
}

func TestSlotsTooFarAheadArePulledLater(t *testing.T) {
	const ahead = 1 << 16
	f := newFixture(t)
	f.chooseSlots(1 + ahead + 1)
	if s := f.l.Status(); s.Open != 0 || s.Horizon != ahead+2 {
		t.Fatalf("status = %+v, want the distant slot noted, and its votes dropped", s)
	}
	f.chooseSlots(1 + ahead)
	if s := f.l.Status(); s.Open != 1 {
		t.Fatalf("status = %+v, want one open slot", s)
	}
	f.chooseSlots(1)
	f.tick(2 * pullTicks)
	if got := takeSent[paxos.CatchUp](f)["a1"]; len(got) != 1 || got[0].First != 2 {
		t.Errorf("requests to a1 = %+v, want one from slot 2", got)
	}
}

func TestProposersAreAskedToFinishAnOpenSlot(t *testing.T) {
	f := newFixture(t)
	f.learn("a1", vote(1, ballot(1), "x"), vote(4, ballot(1), "y"))
	f.tick(finishTicks)
	want := []paxos.Finish{{First: 1, Next: 5}}
	got := takeSent[paxos.Finish](f)
	if diff := cmp.Diff(map[paxos.NodeID][]paxos.Finish{"p1": want, "p2": want}, got); diff != "" {
		t.Error(diff)
	}
	quiet := newFixture(t)
	quiet.chooseSlots(1)
	quiet.tick(5 * finishTicks)
	if got := takeSent[paxos.Finish](quiet); len(got) > 0 {
		t.Errorf("the learner sent Finish without an open slot: %v", got)
	}
}

func TestLearnerServesAppliedSlotsInPages(t *testing.T) {
	f := newFixture(t)
	f.chooseSlots(1, 2, 3, 4, 5, 7)
	f.sent = nil
	var got []string
	first := paxos.Slot(0)
	for first < 6 {
		f.deliver("l2", paxos.CatchUp{First: first})
		page := takeSent[paxos.Chosen](f)["l2"][0]
		if page.First != first || page.Watermark != 6 || len(page.Entries) == 0 || len(page.Entries) == 5 {
			t.Fatalf("from %d: %+v", first, page)
		}
		for _, e := range page.Entries {
			got = append(got, fmt.Sprintf("%d:%s", e.Slot, e.Value.Commands[0].Body))
			first = e.Slot + 1
		}
	}
	if diff := cmp.Diff([]string{"1:s1", "2:s2", "3:s3", "4:s4", "5:s5"}, got); diff != "" {
		t.Error(diff)
	}
	f.deliver("l2", paxos.CatchUp{First: 6})
	if page := takeSent[paxos.Chosen](f)["l2"][0]; len(page.Entries) > 0 || page.Watermark != 6 {
		t.Errorf("beyond the end: %+v", page)
	}
}

func TestOutcomesAreSentToClientsOncePerTurn(t *testing.T) {
	f := newFixture(t)
	f.chooseSlots(2, 1)
	f.collect(f.l.Flush())
	want := map[paxos.NodeID][]paxos.Notify{"c1": {{Applied: 3, Outcomes: []paxos.Outcome{
		{Session: 5, Sequence: 1, Slot: 1}, {Session: 5, Sequence: 1, Slot: 2}}}}}
	if diff := cmp.Diff(want, takeSent[paxos.Notify](f)); diff != "" {
		t.Error(diff)
	}
	f.collect(f.l.Flush())
	if got := takeSent[paxos.Notify](f); len(got) > 0 {
		t.Errorf("the outcomes were sent twice: %v", got)
	}
	f.tick(beatTicks)
	if diff := cmp.Diff([]paxos.Notify{{Applied: 3}}, takeSent[paxos.Notify](f)["c1"]); diff != "" {
		t.Error(diff)
	}
}

func TestLargeResultsAreSplitIntoAFewMessages(t *testing.T) {
	f := newFixture(t)
	f.m.result = make([]byte, 120) // of 300 bytes in a page
	f.chooseSlots(1, 2, 3, 4, 5)
	f.collect(f.l.Flush())
	var slots []paxos.Slot
	for _, m := range takeSent[paxos.Notify](f)["c1"] {
		if len(m.Outcomes) > 2 {
			t.Errorf("%d outcomes in one message", len(m.Outcomes))
		}
		for _, o := range m.Outcomes {
			slots = append(slots, o.Slot)
		}
	}
	if diff := cmp.Diff([]paxos.Slot{1, 2, 3, 4, 5}, slots); diff != "" {
		t.Error(diff)
	}
}

func TestPullsAreRareUntilASlotIsMissing(t *testing.T) {
	f := newFixture(t)
	f.tick(pullTicks)
	f.deliver("l2", paxos.Chosen{First: 1, Watermark: 1})
	f.tickAndListPulls(7 * pullTicks)
	if asked := f.tickAndListPulls(8 * pullTicks); !slices.Equal(asked, []string{"24 l2 1"}) {
		t.Errorf("an idle learner asked %q", asked)
	}
	f.learn("a1", vote(1, ballot(1), "x"))
	if asked := f.tickAndListPulls(pullTicks); len(asked) == 0 {
		t.Error("a learner that lacks a slot asked nobody")
	}
}
