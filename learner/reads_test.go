package learner_test

import (
	"math"
	"testing"

	"github.com/google/go-cmp/cmp"

	"paxos/learner"
	"paxos/paxos"
)

// wantQuery checks that one query went to the given acceptors, or to all by default, and returns its number (the field
// Question). A query (paxos.Highest) asks for the highest accepted slot. A read is allowed once a quorum has answered
// and that slot is applied.
func (f *fixture) wantQuery(to ...paxos.NodeID) paxos.Number {
	f.t.Helper()
	if len(to) == 0 {
		to = []paxos.NodeID{"a1", "a2", "a3"}
	}
	sent := takeSent[paxos.Highest](f)
	for _, id := range to {
		if len(sent) != len(to) || len(sent[id]) != 1 {
			f.t.Fatalf("want one query to each of %v, got %v", to, sent)
		}
	}
	return sent[to[0]][0].Question
}

func (f *fixture) replyHighest(id paxos.NodeID, question paxos.Number, slot paxos.Slot) {
	f.deliver(id, paxos.HighestIs{Question: question, Store: paxos.StoreIn(stores, id), Slot: slot})
}

// read delivers a read from the caller id. m.At is the caller's clock.
func (f *fixture) read(id paxos.NodeID, m paxos.AskRead) {
	if m.Ticks == 0 {
		m.Ticks = 1000
	}
	f.deliver(id, m)
}

func (f *fixture) flush() { f.collect(f.l.Flush()) }

// readReplies removes the replies to readers and returns those for id.
func (f *fixture) readReplies(id paxos.NodeID) []paxos.ReadIs { return takeSent[paxos.ReadIs](f)[id] }

func TestAReadWaitsForTheHighestSlotOfAQuorum(t *testing.T) {
	f := newFixture(t)
	f.chooseSlots(1, 2)
	f.read("r1", paxos.AskRead{At: 500})
	f.flush()
	q := f.wantQuery()
	f.replyHighest("a1", q, 2)
	if got := f.readReplies("r1"); len(got) > 0 {
		t.Fatalf("a read was answered after one acceptor's reply: %+v", got)
	}
	f.replyHighest("a1", q, 2)
	f.deliver("a2", paxos.HighestIs{Question: q, Store: 99, Slot: 2})
	f.replyHighest("a9", q, 2)
	f.replyHighest("a2", q-1, 2)
	if got := f.readReplies("r1"); len(got) > 0 {
		t.Fatalf("a duplicate, a wrong disk, an unknown acceptor or an old query made a quorum: %+v", got)
	}
	f.replyHighest("a3", q, 4)
	f.chooseSlots(4)
	if got := f.readReplies("r1"); len(got) > 0 {
		t.Fatalf("slot 3 is not applied: %+v", got)
	}
	f.chooseSlots(3)
	if diff := cmp.Diff([]paxos.ReadIs{{Ready: true, Since: 500}}, f.readReplies("r1")); diff != "" {
		t.Error(diff)
	}
}

func TestReadUsesOnlyAQuerySentAfterItArrived(t *testing.T) {
	f := newFixture(t)
	f.read("r1", paxos.AskRead{At: 100})
	f.flush()
	first := f.wantQuery()
	f.read("r2", paxos.AskRead{At: 200}) // the query may predate writes that r2 must see
	f.read("r3", paxos.AskRead{At: 300})
	f.flush()
	f.replyHighest("a1", first, 0)
	f.replyHighest("a2", first, 0)
	if len(f.readReplies("r1")) != 1 {
		t.Fatal("r1 is not answered")
	}
	if got := append(f.readReplies("r2"), f.readReplies("r3")...); len(got) > 0 {
		t.Fatalf("the first query served later reads: %+v", got)
	}
	f.flush()
	second := f.wantQuery() // one query for both
	f.replyHighest("a1", second, 0)
	f.replyHighest("a2", second, 0)
	for _, id := range []paxos.NodeID{"r2", "r3"} {
		found := 0
		for _, e := range f.sent {
			if m, ok := e.Message.(paxos.ReadIs); ok && e.To == id && m == (paxos.ReadIs{Ready: true, Since: 300}) {
				found++
			}
		}
		if found != 1 {
			t.Errorf("%s is answered %d times: %+v", id, found, f.sent)
		}
	}
}

// newFixtureWithRead returns a learner at which read r1 waits for a slot.
func newFixtureWithRead(t *testing.T, slot paxos.Slot) *fixture {
	f := newFixtureWith(t, &machine{}, noPulls)
	f.read("r1", paxos.AskRead{At: 1})
	f.flush()
	q := f.wantQuery()
	f.replyHighest("a1", q, slot)
	f.replyHighest("a3", q, slot)
	return f
}

func TestOpenSlotThatBlocksAReadIsFinishedSoon(t *testing.T) {
	f := newFixtureWithRead(t, 1)
	f.tick(10)
	if got := takeSent[paxos.Finish](f)["p1"]; len(got) != 1 || got[0] != (paxos.Finish{First: 2, Next: 2}) {
		t.Errorf("sent %+v, want a Finish of no chosen slot, because a pull may still bring it", got)
	}
	f.chooseSlots(1)
	if len(f.readReplies("r1")) != 1 {
		t.Error("the read was not answered after its slot was applied")
	}
}

func TestReadRequestsNoFinishWhileTheLearnerAdvances(t *testing.T) {
	f := newFixtureWithRead(t, 5000)
	for slot := paxos.Slot(1); slot <= 4; slot++ {
		f.tick(5)
		f.chooseSlots(slot)
	}
	if got := takeSent[paxos.Finish](f); len(got) > 0 {
		t.Errorf("the learner sent Finish while it advanced: %+v", got)
	}
	f.tick(10)
	if got := takeSent[paxos.Finish](f)["p1"]; len(got) != 1 || got[0] != (paxos.Finish{First: 5001, Next: 5001}) {
		t.Errorf("the stalled learner sent the wrong Finish: %+v", got)
	}
}

func TestReadIsRefusedAtItsDeadlineAndNeverStale(t *testing.T) {
	for name, c := range map[string]struct {
		answers map[paxos.NodeID]paxos.Slot
		want    paxos.ReadIs
	}{
		"nobody answers":        {nil, paxos.ReadIs{Needed: 2}},
		"one answers":           {map[paxos.NodeID]paxos.Slot{"a2": 9}, paxos.ReadIs{Answering: 1, Needed: 2}},
		"a slot is not applied": {map[paxos.NodeID]paxos.Slot{"a2": 2, "a1": 1}, paxos.ReadIs{Answering: 2, Needed: 2, Missing: 2}},
	} {
		f := newFixtureWith(t, &machine{}, noPulls)
		f.chooseSlots(1)
		f.read("r1", paxos.AskRead{At: 7, Ticks: 30})
		f.flush()
		q := f.wantQuery()
		for id, slot := range c.answers {
			f.replyHighest(id, q, slot)
		}
		f.tick(29)
		if got := f.readReplies("r1"); len(got) > 0 || !f.l.HasWaitingReads() {
			t.Errorf("%s: before the deadline: %+v", name, got)
		}
		f.tick(1)
		if diff := cmp.Diff([]paxos.ReadIs{c.want}, f.readReplies("r1")); diff != "" {
			t.Errorf("%s: %s", name, diff)
		}
		f.replyHighest("a3", q, 0)
		f.chooseSlots(2)
		if got := f.readReplies("r1"); len(got) > 0 || f.l.HasWaitingReads() {
			t.Errorf("%s: answered twice: %+v", name, got)
		}
	}
}

func TestLostQueryIsRepeated(t *testing.T) {
	f := newFixtureWith(t, &machine{}, noPulls)
	f.read("r1", paxos.AskRead{At: 7})
	f.flush()
	q := f.wantQuery()
	f.replyHighest("a1", q, 0)
	f.tick(20)
	sent := takeSent[paxos.Highest](f)
	if len(sent["a1"]) != 0 || len(sent["a2"]) != 1 || sent["a3"][0].Question != q {
		t.Errorf("sent %v, want the same query again, only to a2 and a3", sent)
	}
}

// While nothing is written, only the last quorum is queried. All acceptors are queried for a while after a write,
// and when a member of that quorum is slow.
func TestReadsQueryOnlyTheLastQuorumWhileNothingIsWritten(t *testing.T) {
	f := newFixtureWith(t, &machine{}, noPulls)
	f.chooseSlots(1, 2)
	readAndWantQuery := func(to ...paxos.NodeID) paxos.Number {
		t.Helper()
		f.sent = nil
		f.read("r", paxos.AskRead{At: 1, Reads: 8})
		f.flush()
		return f.wantQuery(to...)
	}
	answer := func(q paxos.Number, slot paxos.Slot, by ...paxos.NodeID) {
		t.Helper()
		for _, id := range by {
			f.replyHighest(id, q, slot)
		}
		if len(f.readReplies("r")) == 0 {
			t.Fatalf("%v replied, but the read was not answered", by)
		}
	}
	const quietTicks = 5 // ticks without a write until only one quorum is queried
	f.tick(quietTicks)
	answer(readAndWantQuery(), 1, "a1", "a2") // slot 1 was written since the start
	f.tick(quietTicks - 1)
	answer(readAndWantQuery(), 1, "a1", "a2")
	f.tick(1)
	answer(readAndWantQuery(), 1, "a1", "a2")
	answer(readAndWantQuery("a1", "a2"), 2, "a1", "a2") // slot 2 was written
	answer(readAndWantQuery(), 2, "a3", "a1")
	f.tick(quietTicks)
	answer(readAndWantQuery(), 2, "a3", "a1")
	q := readAndWantQuery("a1", "a3")
	f.replyHighest("a1", q, 2)
	f.sent = nil
	f.tick(2)
	if wider := f.wantQuery("a2", "a3"); wider != q {
		t.Errorf("query %v was resent as %v, want the same number", q, wider)
	}
	f.read("later", paxos.AskRead{At: 2, Reads: 8}) // arrives after the query was sent
	answer(q, 2, "a2")                              // a3 is gone
	if got := f.readReplies("later"); len(got) > 0 {
		t.Errorf("an older query served the later read: %+v", got)
	}
	answer(readAndWantQuery("a1", "a2"), 2, "a1", "a2")
}

// While nothing is written, a large batch of reads queries the same quorum again. A small batch queries all
// acceptors, so that one slow acceptor does not delay it by two ticks.
func TestAFewReadsDoNotWaitForOneAcceptor(t *testing.T) {
	for reads, to := range map[int][]paxos.NodeID{0: nil, 7: nil, 8: {"a1", "a2"}} {
		f := newFixture(t)
		f.chooseSlots(1)
		for range 3 { // the slot is seen, and then has been the highest for a while
			f.read("r", paxos.AskRead{At: 1})
			f.flush()
			q := f.wantQuery()
			f.replyHighest("a1", q, 1)
			f.replyHighest("a2", q, 1)
			f.tick(10)
			f.sent = nil
		}
		f.read("r", paxos.AskRead{At: 1, Reads: reads})
		f.flush()
		f.wantQuery(to...)
	}
}

func TestABoundedReadKnowsTheAgeOfTheLastAnswer(t *testing.T) {
	f := newFixture(t)
	f.read("r1", paxos.AskRead{At: 1000})
	f.flush()
	q := f.wantQuery()
	f.replyHighest("a1", q, 0)
	f.replyHighest("a2", q, 0)
	f.sent = nil
	f.read("r2", paxos.AskRead{At: 1400, MaxAge: 400})
	if diff := cmp.Diff([]paxos.ReadIs{{Ready: true, Since: 1000}}, f.readReplies("r2")); diff != "" {
		t.Error(diff)
	}
	f.read("r3", paxos.AskRead{At: 1401, MaxAge: 400})
	if got := f.readReplies("r3"); len(got) > 0 {
		t.Errorf("a state of age 401 served a read with MaxAge 400: %+v", got)
	}
	f.flush()
	f.wantQuery()
	f.read("r4", paxos.AskRead{At: 5000, MaxAge: math.MaxInt64})
	if diff := cmp.Diff([]paxos.ReadIs{{Ready: true, Since: 1000}}, f.readReplies("r4")); diff != "" {
		t.Error(diff)
	}
}

func TestAgeCountsOnlyQueriesWhoseSlotIsApplied(t *testing.T) {
	f := newFixture(t)
	f.read("r1", paxos.AskRead{At: 1000})
	f.flush()
	q := f.wantQuery()
	f.replyHighest("a1", q, 1)
	f.replyHighest("a2", q, 1)
	f.read("r2", paxos.AskRead{At: 1001, MaxAge: 500})
	if got := f.readReplies("r2"); len(got) > 0 {
		t.Errorf("slot 1 is not applied: %+v", got)
	}
}

func TestRefusedReadReportsHowManyAcceptorsAnswered(t *testing.T) {
	f := newFixtureWith(t, &machine{}, noPulls)
	f.read("r1", paxos.AskRead{At: 1, Ticks: 50})
	f.flush()
	f.replyHighest("a2", f.wantQuery(), 0)
	f.read("r2", paxos.AskRead{At: 2, Ticks: 45})
	f.flush()
	q := f.wantQuery() // its replies count for both
	f.tick(20)
	f.replyHighest("a2", q, 0)
	f.tick(40)
	for _, id := range []paxos.NodeID{"r1", "r2"} {
		found := 0
		for _, e := range f.sent {
			if m, ok := e.Message.(paxos.ReadIs); ok && e.To == id {
				found++
				if m.Ready || m.Answering != 1 || m.Needed != 2 {
					t.Errorf("%s: %+v", id, m)
				}
			}
		}
		if found != 1 {
			t.Errorf("%s is answered %d times", id, found)
		}
	}
}

func TestReplyToAnEarlierProcessIsIgnored(t *testing.T) {
	f := newFixtureWith(t, &machine{}, func(c *learner.Config) { noPulls(c); c.Question = 1 << 40 })
	f.read("r1", paxos.AskRead{At: 1})
	f.flush()
	q := f.wantQuery()
	if q != 1<<40+1 {
		t.Fatalf("query number = %d, want Config.Question + 1", q)
	}
	f.replyHighest("a1", 1, 0)
	f.replyHighest("a2", 1, 0)
	if got := f.readReplies("r1"); len(got) > 0 {
		t.Errorf("replies to another process served the read: %+v", got)
	}
}

func TestIdleLearnerQueriesPeriodically(t *testing.T) {
	f := newFixtureWith(t, &machine{}, noPulls)
	f.tick(300)
	if got := takeSent[paxos.Highest](f); len(got) > 0 {
		t.Errorf("the learner queried before it had a clock: %v", got)
	}
	f.deliver("l1", paxos.Clock{At: 77})
	f.flush()
	q := f.wantQuery()
	f.replyHighest("a1", q, 0)
	f.replyHighest("a2", q, 0)
	f.tick(50)
	if got := takeSent[paxos.Highest](f); len(got) > 0 {
		t.Errorf("too soon: %v", got)
	}
	f.read("r1", paxos.AskRead{At: 90, MaxAge: 13})
	if diff := cmp.Diff([]paxos.ReadIs{{Ready: true, Since: 77}}, f.readReplies("r1")); diff != "" {
		t.Error(diff)
	}
}
