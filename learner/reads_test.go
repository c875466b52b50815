package learner_test

import (
	"math"
	"testing"

	"github.com/google/go-cmp/cmp"

	"paxos/learner"
	"paxos/paxos"
)

// wantQuery checks that one query went to the given acceptors, or to all by default, and returns its number.
func (d *fixture) wantQuery(to ...paxos.NodeID) paxos.Number {
	d.t.Helper()
	if len(to) == 0 {
		to = []paxos.NodeID{"a1", "a2", "a3"}
	}
	sent := takeSent[paxos.Highest](d)
	for _, id := range to {
		if len(sent) != len(to) || len(sent[id]) != 1 {
			d.t.Fatalf("want one question to each of %v, got %v", to, sent)
		}
	}
	return sent[to[0]][0].Question
}

func (d *fixture) replyHighest(id paxos.NodeID, question paxos.Number, slot paxos.Slot) {
	d.deliver(id, paxos.HighestIs{Question: question, Store: paxos.StoreIn(stores, id), Slot: slot})
}

func (d *fixture) read(id paxos.NodeID, m paxos.AskRead) {
	if m.Ticks == 0 {
		m.Ticks = 1000
	}
	d.deliver(id, m)
}

func (d *fixture) flush() { d.collect(d.l.Flush()) }

// readReplies removes the replies to readers and returns those for id.
func (d *fixture) readReplies(id paxos.NodeID) []paxos.ReadIs { return takeSent[paxos.ReadIs](d)[id] }

func TestAReadWaitsForTheHighestSlotOfAQuorum(t *testing.T) {
	d := newFixture(t)
	d.chooseSlots(1, 2)
	d.read("r1", paxos.AskRead{At: 500})
	d.flush()
	q := d.wantQuery()
	d.replyHighest("a1", q, 2)
	if got := d.readReplies("r1"); len(got) > 0 {
		t.Fatalf("a read was answered after one acceptor's reply: %+v", got)
	}
	d.replyHighest("a1", q, 2)
	d.deliver("a2", paxos.HighestIs{Question: q, Store: 99, Slot: 2})
	d.replyHighest("a9", q, 2)
	d.replyHighest("a2", q-1, 2)
	if got := d.readReplies("r1"); len(got) > 0 {
		t.Fatalf("a duplicate, a wrong disk, an unknown acceptor or an old query made a quorum: %+v", got)
	}
	d.replyHighest("a3", q, 4)
	d.chooseSlots(4)
	if got := d.readReplies("r1"); len(got) > 0 {
		t.Fatalf("slot 3 is not applied: %+v", got)
	}
	d.chooseSlots(3)
	if diff := cmp.Diff([]paxos.ReadIs{{Ready: true, Since: 500}}, d.readReplies("r1")); diff != "" {
		t.Error(diff)
	}
}

func TestReadUsesOnlyAQuerySentAfterItArrived(t *testing.T) {
	d := newFixture(t)
	d.read("r1", paxos.AskRead{At: 100})
	d.flush()
	first := d.wantQuery()
	d.read("r2", paxos.AskRead{At: 200}) // the query may predate writes that r2 must see
	d.read("r3", paxos.AskRead{At: 300})
	d.flush()
	d.replyHighest("a1", first, 0)
	d.replyHighest("a2", first, 0)
	if len(d.readReplies("r1")) != 1 {
		t.Fatal("r1 is not answered")
	}
	if got := append(d.readReplies("r2"), d.readReplies("r3")...); len(got) > 0 {
		t.Fatalf("%+v", got)
	}
	d.flush()
	second := d.wantQuery() // one query for both
	d.replyHighest("a1", second, 0)
	d.replyHighest("a2", second, 0)
	for _, id := range []paxos.NodeID{"r2", "r3"} {
		found := 0
		for _, e := range d.sent {
			if m, ok := e.Message.(paxos.ReadIs); ok && e.To == id && m == (paxos.ReadIs{Ready: true, Since: 300}) {
				found++
			}
		}
		if found != 1 {
			t.Errorf("%s is answered %d times: %+v", id, found, d.sent)
		}
	}
}

// newFixtureWithRead returns a learner at which read r1 waits for a slot.
func newFixtureWithRead(t *testing.T, slot paxos.Slot) *fixture {
	d := newFixtureWith(t, &machine{}, noPulls)
	d.read("r1", paxos.AskRead{At: 1})
	d.flush()
	q := d.wantQuery()
	d.replyHighest("a1", q, slot)
	d.replyHighest("a3", q, slot)
	return d
}

func TestOpenSlotThatBlocksAReadIsFinishedSoon(t *testing.T) {
	d := newFixtureWithRead(t, 1)
	d.tick(10)
	if got := takeSent[paxos.Finish](d)["p1"]; len(got) != 1 || got[0] != (paxos.Finish{First: 2, Next: 2}) {
		t.Errorf("while pulls may still bring the slot, only unused ones are to be finished: %+v", got)
	}
	d.chooseSlots(1)
	if len(d.readReplies("r1")) != 1 {
		t.Error("the read was not answered after its slot was applied")
	}
}

func TestReadRequestsNoFinishWhileTheLearnerAdvances(t *testing.T) {
	d := newFixtureWithRead(t, 5000)
	for slot := paxos.Slot(1); slot <= 4; slot++ {
		d.tick(5)
		d.chooseSlots(slot)
	}
	if got := takeSent[paxos.Finish](d); len(got) > 0 {
		t.Errorf("the learner sent Finish while it advanced: %+v", got)
	}
	d.tick(10)
	if got := takeSent[paxos.Finish](d)["p1"]; len(got) != 1 || got[0] != (paxos.Finish{First: 5001, Next: 5001}) {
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
		d := newFixtureWith(t, &machine{}, noPulls)
		d.chooseSlots(1)
		d.read("r1", paxos.AskRead{At: 7, Ticks: 30})
		d.flush()
		q := d.wantQuery()
		for id, slot := range c.answers {
			d.replyHighest(id, q, slot)
		}
		d.tick(29)
		if got := d.readReplies("r1"); len(got) > 0 || !d.l.HasWaitingReads() {
			t.Errorf("%s: before the deadline: %+v", name, got)
		}
		d.tick(1)
		if diff := cmp.Diff([]paxos.ReadIs{c.want}, d.readReplies("r1")); diff != "" {
			t.Errorf("%s: %s", name, diff)
		}
		d.replyHighest("a3", q, 0)
		d.chooseSlots(2)
		if got := d.readReplies("r1"); len(got) > 0 || d.l.HasWaitingReads() {
			t.Errorf("%s: answered twice: %+v", name, got)
		}
	}
}

func TestLostQueryIsRepeated(t *testing.T) {
	d := newFixtureWith(t, &machine{}, noPulls)
	d.read("r1", paxos.AskRead{At: 7})
	d.flush()
	q := d.wantQuery()
	d.replyHighest("a1", q, 0)
	d.tick(20)
	sent := takeSent[paxos.Highest](d)
	if len(sent["a1"]) != 0 || len(sent["a2"]) != 1 || sent["a3"][0].Question != q {
		t.Errorf("%v", sent)
	}
}

// While nothing is written, only the last quorum is queried. All acceptors are queried for a while after a write,
// and when a member of that quorum is slow.
func TestReadsQueryOnlyTheLastQuorumWhileNothingIsWritten(t *testing.T) {
	d := newFixtureWith(t, &machine{}, noPulls)
	d.chooseSlots(1, 2)
	ask := func(to ...paxos.NodeID) paxos.Number {
		t.Helper()
		d.sent = nil
		d.read("r", paxos.AskRead{At: 1, Reads: 8})
		d.flush()
		return d.wantQuery(to...)
	}
	answer := func(q paxos.Number, slot paxos.Slot, by ...paxos.NodeID) {
		t.Helper()
		for _, id := range by {
			d.replyHighest(id, q, slot)
		}
		if len(d.readReplies("r")) == 0 {
			t.Fatalf("%v replied, but the read was not answered", by)
		}
	}
	const calm = 5 // ticks
	d.tick(calm)
	answer(ask(), 1, "a1", "a2") // written since the start
	d.tick(calm - 1)
	answer(ask(), 1, "a1", "a2")
	d.tick(1)
	answer(ask(), 1, "a1", "a2")
	answer(ask("a1", "a2"), 2, "a1", "a2") // one more was written
	answer(ask(), 2, "a3", "a1")
	d.tick(calm)
	answer(ask(), 2, "a3", "a1")
	q := ask("a1", "a3")
	d.replyHighest("a1", q, 2)
	d.sent = nil
	d.tick(2)
	if wider := d.wantQuery("a2", "a3"); wider != q {
		t.Errorf("question %v became %v", q, wider)
	}
	d.read("later", paxos.AskRead{At: 2, Reads: 8}) // arrives after the query was sent
	answer(q, 2, "a2")                              // a3 is gone
	if got := d.readReplies("later"); len(got) > 0 {
		t.Errorf("it used an older question: %+v", got)
	}
	answer(ask("a1", "a2"), 2, "a1", "a2")
}

// While nothing is written, a large batch of reads queries the same quorum again. A small batch queries all
// acceptors, so that one slow acceptor does not delay it by two ticks.
func TestAFewReadsDoNotWaitForOneAcceptor(t *testing.T) {
	for reads, to := range map[int][]paxos.NodeID{0: nil, 7: nil, 8: {"a1", "a2"}} {
		d := newFixture(t)
		d.chooseSlots(1)
		for range 3 { // the slot is seen, and then has been the highest for a while
			d.read("r", paxos.AskRead{At: 1})
			d.flush()
			q := d.wantQuery()
			d.replyHighest("a1", q, 1)
			d.replyHighest("a2", q, 1)
			d.tick(10)
			d.sent = nil
		}
		d.read("r", paxos.AskRead{At: 1, Reads: reads})
		d.flush()
		d.wantQuery(to...)
	}
}

func TestABoundedReadKnowsTheAgeOfTheLastAnswer(t *testing.T) {
	d := newFixture(t)
	d.read("r1", paxos.AskRead{At: 1000})
	d.flush()
	q := d.wantQuery()
	d.replyHighest("a1", q, 0)
	d.replyHighest("a2", q, 0)
	d.sent = nil
	d.read("r2", paxos.AskRead{At: 1400, MaxAge: 400})
	if diff := cmp.Diff([]paxos.ReadIs{{Ready: true, Since: 1000}}, d.readReplies("r2")); diff != "" {
		t.Error(diff)
	}
	d.read("r3", paxos.AskRead{At: 1401, MaxAge: 400})
	if got := d.readReplies("r3"); len(got) > 0 {
		t.Errorf("a state of age 401 served a read with MaxAge 400: %+v", got)
	}
	d.flush()
	d.wantQuery()
	d.read("r4", paxos.AskRead{At: 5000, MaxAge: math.MaxInt64})
	if diff := cmp.Diff([]paxos.ReadIs{{Ready: true, Since: 1000}}, d.readReplies("r4")); diff != "" {
		t.Error(diff)
	}
}

func TestAgeCountsOnlyQueriesWhoseSlotIsApplied(t *testing.T) {
	d := newFixture(t)
	d.read("r1", paxos.AskRead{At: 1000})
	d.flush()
	q := d.wantQuery()
	d.replyHighest("a1", q, 1)
	d.replyHighest("a2", q, 1)
	d.read("r2", paxos.AskRead{At: 1001, MaxAge: 500})
	if got := d.readReplies("r2"); len(got) > 0 {
		t.Errorf("slot 1 is not applied: %+v", got)
	}
}

func TestRefusedReadReportsHowManyAcceptorsAnswered(t *testing.T) {
	d := newFixtureWith(t, &machine{}, noPulls)
	d.read("r1", paxos.AskRead{At: 1, Ticks: 50})
	d.flush()
	d.replyHighest("a2", d.wantQuery(), 0)
	d.read("r2", paxos.AskRead{At: 2, Ticks: 45})
	d.flush()
	q := d.wantQuery() // its replies count for both
	d.tick(20)
	d.replyHighest("a2", q, 0)
	d.tick(40)
	for _, id := range []paxos.NodeID{"r1", "r2"} {
		found := 0
		for _, e := range d.sent {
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
	d := newFixtureWith(t, &machine{}, func(c *learner.Config) { noPulls(c); c.Question = 1 << 40 })
	d.read("r1", paxos.AskRead{At: 1})
	d.flush()
	q := d.wantQuery()
	if q != 1<<40+1 {
		t.Fatalf("question %d", q)
	}
	d.replyHighest("a1", 1, 0)
	d.replyHighest("a2", 1, 0)
	if got := d.readReplies("r1"); len(got) > 0 {
		t.Errorf("%+v", got)
	}
}

func TestIdleLearnerQueriesPeriodically(t *testing.T) {
	d := newFixtureWith(t, &machine{}, noPulls)
	d.tick(300)
	if got := takeSent[paxos.Highest](d); len(got) > 0 {
		t.Errorf("the learner queried before it had a clock: %v", got)
	}
	d.deliver("l1", paxos.Clock{At: 77})
	d.flush()
	q := d.wantQuery()
	d.replyHighest("a1", q, 0)
	d.replyHighest("a2", q, 0)
	d.tick(50)
	if got := takeSent[paxos.Highest](d); len(got) > 0 {
		t.Errorf("too soon: %v", got)
	}
	d.read("r1", paxos.AskRead{At: 90, MaxAge: 13})
	if diff := cmp.Diff([]paxos.ReadIs{{Ready: true, Since: 77}}, d.readReplies("r1")); diff != "" {
		t.Error(diff)
	}
}
