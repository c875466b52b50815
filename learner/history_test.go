package learner_test

import (
	"fmt"
	"strings"
	"testing"

	"paxos/learner"
	"paxos/paxos"
)

// ownHistory is the history of the learner that newResumed returns.
var ownHistory = &paxos.History{Next: 101, Eras: paxos.ExtendEras(nil, 1, 1)}

// branch returns a history that leaves ownHistory at a slot.
func branch(at, next paxos.Slot) *paxos.History {
	return &paxos.History{Next: next, Eras: paxos.ExtendEras(ownHistory.Eras, at, 3)}
}

// newResumed returns a learner that has started from a snapshot of slot 100, and has a waiting read.
func newResumed(t *testing.T, eras []paxos.Era) *fixture {
	m := &machine{from: 100}
	d := newFixtureWith(t, m, func(c *learner.Config) {
		c.Store, c.Eras = 21, func() []paxos.Era {
			eras := eras
			for _, e := range m.applied {
				eras = paxos.ExtendEras(eras, e.Slot, e.Value.Author)
			}
			return eras
		}
	})
	d.from("reader", paxos.AskRead{Ticks: 1000})
	d.tick(1)
	return d
}

// report answers the latest query for some acceptors.
func (d *fixture) report(h *paxos.History, highest paxos.Slot, ids ...paxos.NodeID) {
	var question paxos.Number
	for _, e := range d.sent {
		if m, ok := e.Message.(paxos.Highest); ok {
			question = m.Question
		}
	}
	for _, id := range ids {
		d.from(id, paxos.HighestIs{Question: question, Store: paxos.StoreIn(stores, id), Slot: highest, History: h})
	}
	d.take(d.l.Flush())
}

func (d *fixture) mustStopForHistory() {
	d.t.Helper()
	if !strings.Contains(fmt.Sprint(d.broken), paxos.OtherHistory) || len(sentOf[paxos.ReadIs](d)) > 0 {
		d.t.Fatalf("the learner goes on, or has allowed a read: %v", d.broken)
	}
}

func TestHistoryOfAMinorityIsNotServed(t *testing.T) {
	for _, next := range []paxos.Slot{82, 101, 5000} {
		d := newResumed(t, ownHistory.Eras)
		d.report(ownHistory, 100, "a3")
		d.report(branch(81, next), next-1, "a2")
		d.chosen(101)
		d.from("l2", paxos.SnapshotAsk{})
		d.tick(50)
		d.mustApply()
		for _, e := range d.sent {
			if e.Message.Kind() != paxos.KindHighest {
				t.Fatalf("a learner in doubt sends %+v", e)
			}
		}
		if d.l.Doubt() == "" {
			t.Error("the learner does not say why it waits")
		}
		d.report(branch(81, next), next-1, "a1")
		d.mustStopForHistory()
	}
}

func TestHistoryBeyondTheLogIsNotServedAtAnyVersion(t *testing.T) {
	for _, eras := range [][]paxos.Era{nil, ownHistory.Eras} {
		d := newResumed(t, eras)
		d.report(nil, 80, "a1", "a2")
		d.mustApply()
		d.report(nil, 99, "a3")
		d.mustStopForHistory()
	}
}

func TestHistoryWithANewEraWaitsForAQuorumToKeepIt(t *testing.T) {
	d := newResumed(t, ownHistory.Eras)
	d.report(ownHistory, 101, "a1", "a2")
	v := vote(101, ballot(2), "x")
	v.Value.Author = 3
	v.Digest = v.Value.Digest()
	d.learn("a1", v)
	d.learn("a2", v)
	d.take(d.l.Flush())
	for want, id := range []paxos.NodeID{"a1", "a2"} {
		d.report(branch(101, 102), 101, id)
		d.from("l2", paxos.CatchUp{First: 101})
		got := [...]int{len(sentOf[paxos.ReadIs](d)), len(sentOf[paxos.Notify](d)),
			len(sentOf[paxos.Chosen](d)["l2"][0].Entries)}
		if got != [...]int{want, want, want} {
			t.Errorf("after the reply of %s: %v reads, outcomes and entries", id, got)
		}
	}
}

func TestHistoryOfAnotherLearnerMustExtendTheLocalOne(t *testing.T) {
	d := newResumed(t, ownHistory.Eras)
	d.report(ownHistory, 900, "a1", "a2")
	d.tick(2 * pullTicks)
	d.from("l2", paxos.Chosen{First: 101, Entries: []paxos.Entry{{Slot: 101}}, History: branch(81, 900)})
	d.mustApply()
	d.from("a1", paxos.Voted{Store: 11, First: 101, Floor: 500})
	d.from("l2", paxos.SnapshotPart{Slot: 800, Size: 1, History: branch(81, 900)})
	if len(sentOf[paxos.SnapshotAsk](d)) != 1 || len(sentOf[paxos.WritePart](d)) > 0 {
		t.Error("the learner has asked for no snapshot, or takes one of another history")
	}
}
