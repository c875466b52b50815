package learner_test

import (
	"fmt"
	"strings"
	"testing"

	"paxos/learner"
	"paxos/paxos"
)

// A history identifies a log by its eras: the runs of slots whose values come from one leader, their author. Acceptors
// report their histories with their highest slots. After old copies of disks were put back, these may differ from the
// learner's.

// ownHistory is the history of the learner that newResumedFixture returns.
var ownHistory = &paxos.History{Next: 101, Eras: paxos.ExtendEras(nil, 1, 1)}

// forkedHistory returns a history that diverges from ownHistory at the slot at, and ends before the slot next.
func forkedHistory(at, next paxos.Slot) *paxos.History {
	return &paxos.History{Next: next, Eras: paxos.ExtendEras(ownHistory.Eras, at, 3)}
}

// newResumedFixture returns a learner that has started from a snapshot of slot 100, and has a waiting read.
func newResumedFixture(t *testing.T, eras []paxos.Era) *fixture {
	m := &machine{restoredSlot: 100}
	f := newFixtureWith(t, m, func(c *learner.Config) {
		c.Store, c.Eras = 21, func() []paxos.Era {
			eras := eras
			for _, e := range m.applied {
				eras = paxos.ExtendEras(eras, e.Slot, e.Value.Author)
			}
			return eras
		}
	})
	f.deliver("reader", paxos.AskRead{Ticks: 1000})
	f.tick(1)
	return f
}

// replyHistory answers the latest query from the given acceptors, with a history and their highest slot.
func (f *fixture) replyHistory(h *paxos.History, highest paxos.Slot, ids ...paxos.NodeID) {
	var question paxos.Number
	for _, e := range f.sent {
		if m, ok := e.Message.(paxos.Highest); ok {
			question = m.Question
		}
	}
	for _, id := range ids {
		f.deliver(id, paxos.HighestIs{Question: question, Store: paxos.StoreIn(stores, id), Slot: highest, History: h})
	}
	f.collect(f.l.Flush())
}

func (f *fixture) mustStopForHistory() {
	f.t.Helper()
	if !strings.Contains(fmt.Sprint(f.broken), paxos.OtherHistory) || len(takeSent[paxos.ReadIs](f)) > 0 {
		f.t.Fatalf("broken invariant = %v, want the learner to stop for its history, and allow no read", f.broken)
	}
}

func TestHistoryOfAMinorityIsNotServed(t *testing.T) {
	for _, next := range []paxos.Slot{82, 101, 5000} {
		f := newResumedFixture(t, ownHistory.Eras)
		f.replyHistory(ownHistory, 100, "a3")
		f.replyHistory(forkedHistory(81, next), next-1, "a2")
		f.chooseSlots(101)
		f.deliver("l2", paxos.SnapshotAsk{})
		f.tick(50)
		f.wantApplied()
		for _, e := range f.sent {
			if e.Message.Kind() != paxos.KindHighest {
				t.Fatalf("a learner in doubt sends %+v", e)
			}
		}
		if f.l.Doubt() == "" {
			t.Error("Doubt is empty, want the reason why the learner waits")
		}
		f.replyHistory(forkedHistory(81, next), next-1, "a1")
		f.mustStopForHistory()
	}
}

func TestHistoryBeyondTheLogIsNotServedAtAnyVersion(t *testing.T) {
	for _, eras := range [][]paxos.Era{nil, ownHistory.Eras} {
		f := newResumedFixture(t, eras)
		f.replyHistory(nil, 80, "a1", "a2")
		f.wantApplied()
		f.replyHistory(nil, 99, "a3")
		f.mustStopForHistory()
	}
}

func TestValueOfANewLeaderIsServedOnlyOnceAQuorumStoresTheHistory(t *testing.T) {
	f := newResumedFixture(t, ownHistory.Eras)
	f.replyHistory(ownHistory, 101, "a1", "a2")
	v := vote(101, ballot(2), "x")
	v.Value.Author = 3
	v.Digest = v.Value.Digest()
	f.learn("a1", v)
	f.learn("a2", v)
	f.collect(f.l.Flush())
	for want, id := range []paxos.NodeID{"a1", "a2"} {
		f.replyHistory(forkedHistory(101, 102), 101, id)
		f.deliver("l2", paxos.CatchUp{First: 101})
		got := [...]int{len(takeSent[paxos.ReadIs](f)), len(takeSent[paxos.Notify](f)),
			len(takeSent[paxos.Chosen](f)["l2"][0].Entries)}
		if got != [...]int{want, want, want} {
			t.Errorf("after the reply of %s: reads, outcomes and entries sent = %v, want %d of each", id, got, want)
		}
	}
}

func TestHistoryOfAnotherLearnerMustExtendTheLocalOne(t *testing.T) {
	f := newResumedFixture(t, ownHistory.Eras)
	f.replyHistory(ownHistory, 900, "a1", "a2")
	f.tick(2 * pullTicks)
	f.deliver("l2", paxos.Chosen{First: 101, Entries: []paxos.Entry{{Slot: 101}}, History: forkedHistory(81, 900)})
	f.wantApplied()
	f.deliver("a1", paxos.Voted{Store: 11, First: 101, Floor: 500})
	f.deliver("l2", paxos.SnapshotPart{Slot: 800, Size: 1, History: forkedHistory(81, 900)})
	if len(takeSent[paxos.SnapshotAsk](f)) != 1 || len(takeSent[paxos.WritePart](f)) > 0 {
		t.Error("the learner has asked for no snapshot, or takes one of another history")
	}
}
