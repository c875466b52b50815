package acceptor_test

import (
	"fmt"
	"strings"
	"testing"

	"paxos/acceptor"
	"paxos/paxos"
)

// Begin is the operator's request to create a cluster whose learners hold a state restored from a backup. Init creates
// an empty cluster. The first acceptor, a1, coordinates both. After a Begin, each acceptor must write a floor, so that
// its log starts after the restored slots.

// beginMessage returns the Begin of a cluster whose learners hold all slots below 500.
func (w *network) beginMessage() paxos.Begin {
	return paxos.Begin{NewCluster: paxos.ClusterID{77}, NewConfig: w.seeds, First: 500, Time: 12345}
}

// checkRestored returns an error unless the cluster started as beginMessage describes.
func (w *network) checkRestored() error {
	if err := w.checkFormed(); err != nil {
		return err
	}
	want := w.beginMessage()
	if w.clusterID != want.NewCluster {
		return fmt.Errorf("cluster id = %v, want %v", w.clusterID, want.NewCluster)
	}
	for id, d := range w.disks {
		if s := w.nodes[id].Status(); s.Floor != want.First {
			return fmt.Errorf("%s has the floor %d, want %d", id, s.Floor, want.First)
		}
		if len(d.journal) != 1 {
			return fmt.Errorf("%s has the journal %+v, want only the floor", id, d.journal)
		}
	}
	return nil
}

func TestBeginCreatesAClusterAboveARestoredState(t *testing.T) {
	for _, ids := range [][]paxos.NodeID{{"a1"}, {"a1", "a2", "a3"}, {"a3", "a2", "a1"}, {"a5", "a2", "a1", "a3", "a4"}} {
		for _, target := range ids {
			w := newNetwork(ids...)
			w.sendAsOperator(target, w.beginMessage())
			w.deliverAll()
			if err := w.checkRestored(); err != nil {
				t.Errorf("Begin at %s of %v: %v", target, ids, err)
			} else if m := lastInitReply(t, w); m.Progress != paxos.InitDone || m.Cluster != w.clusterID {
				t.Errorf("Begin at %s of %v: reply = %+v, want InitDone", target, ids, m)
			}
			w.sendAsOperator(target, w.beginMessage())
			w.deliverAll()
			if m := lastInitReply(t, w); m.Progress != paxos.InitAlready || m.Cluster != w.clusterID {
				t.Errorf("second Begin at %s of %v: reply = %+v, want InitAlready", target, ids, m)
			}
			// The first leader learns the log time, and that all slots below the floor are chosen.
			w.start(target)
			out := step(w.nodes[target], "p1", paxos.Prepare{Ballot: ballot(1, "p1"), First: 1})
			m := onlyMessage(t, out).(paxos.Promise)
			if want := w.beginMessage(); m.Floor != want.First || m.Next != want.First || m.Time != want.Time ||
				len(m.Entries) > 0 {
				t.Errorf("%s promises %+v, want the floor and time of the Begin", target, m)
			}
		}
	}
}

// Any acceptor may lose power at any record, with any part of that turn on disk. A repeated Begin must still create
// the cluster, with the right floor on every acceptor.
func TestBeginResumesAfterACrashAtAnyPoint(t *testing.T) {
	for _, ids := range [][]paxos.NodeID{{"a1"}, {"a1", "a2", "a3"}} {
		baseline := newNetwork(ids...)
		baseline.sendAsOperator("a1", baseline.beginMessage())
		baseline.deliverAll()
		for mode := range 3 { // crash before the turn's write, after it, or in the middle of it
			for at := 1; at <= baseline.writes; at++ {
				w := newNetwork(ids...)
				w.crashAt, w.crashAfterWrite, w.crashMidTurn = at, mode == 1, mode == 2
				w.sendAsOperator("a1", w.beginMessage())
				w.runTicks(60)
				w.sendAsOperator("a1", w.beginMessage())
				w.runTicks(60)
				if err := w.checkRestored(); err != nil {
					t.Errorf("%d acceptors, crash at record %d, mode %d: %v", len(ids), at, mode, err)
				}
			}
		}
	}
}

// A late reply, sent before the floor was on disk, must not convince the first acceptor that all have a floor.
func TestFormingAcceptorRepliesOnlyOnceItHasAFloor(t *testing.T) {
	withoutFloor := paxos.Identity{Standing: paxos.Forming, Cluster: cluster, Node: "a2", Store: 12, Config: seeds,
		Stores: []paxos.StoreOf{{Acceptor: "a2", Store: 12}}}
	a := acceptor.New(configOf("a2"), withoutFloor)
	if out := step(a, "a1", paxos.Form{NewConfig: seeds}); len(out.Send) > 0 {
		t.Errorf("unexpected reply %+v", out.Send)
	}
	if why := a.WhyNotVoting(); !strings.Contains(why, "paxosctl restore") {
		t.Errorf("WhyNotVoting() = %s", why)
	}
	out := step(a, "a1", paxos.Begin{NewCluster: cluster, NewConfig: seeds, First: 9, Time: 8})
	wantRecords(t, out, paxos.FloorRecord{Floor: 9, Time: 8, Position: 1})
	if m := onlyMessage(t, out).(paxos.Formed); m.Standing != paxos.Forming || m.Store != 12 {
		t.Errorf("unexpected reply %+v", m)
	}
	first := withoutFloor
	first.Node, first.Store, first.Stores = "a1", 11, []paxos.StoreOf{{Acceptor: "a1", Store: 11}}
	a = acceptor.New(configOf("a1"), first)
	if out := a.Tick(); len(out.Send) > 0 {
		t.Errorf("the first acceptor has no floor, but sent %+v", out.Send)
	}
}

func TestInitDuringARestoreYieldsTheRestoredCluster(t *testing.T) {
	w := newNetwork("a1", "a2", "a3")
	absent := w.nodes["a3"]
	delete(w.nodes, "a3")
	w.sendInit("a1")
	w.deliverAll()
	w.sendAsOperator("a2", w.beginMessage())
	w.deliverAll()
	w.sendInit("a1")
	w.deliverAll()
	w.nodes["a3"] = absent
	w.runTicks(60)
	if err := w.checkRestored(); err != nil {
		t.Error(err)
	}
}

// An old Begin must expire, because the learners may have been emptied, or given another state, in the meantime.
func TestBeginIsForgottenUnlessRepeated(t *testing.T) {
	w := newNetwork("a1", "a2", "a3")
	absent := w.nodes["a3"]
	delete(w.nodes, "a3")
	w.sendAsOperator("a2", w.beginMessage())
	for range 1000 {
		for _, id := range []paxos.NodeID{"a1", "a2"} {
			w.applyEffects(id, w.nodes[id].Tick())
		}
		w.deliverAll()
	}
	w.nodes["a3"] = absent
	w.runTicks(100)
	for id, a := range w.nodes {
		if s := a.Status(); s.Standing != paxos.Blank {
			t.Errorf("%s is %v, want blank", id, s.Standing)
		}
	}
	w.sendAsOperator("a2", w.beginMessage())
	w.runTicks(60)
	if err := w.checkRestored(); err != nil {
		t.Error(err)
	}
}

func TestInvalidBeginIsRefused(t *testing.T) {
	other := seeds
	other.Acceptors = []paxos.NodeID{"a1", "a2"}
	good := paxos.Begin{NewCluster: cluster, NewConfig: seeds, First: 9, Time: 8}
	for want, change := range map[string]func(*paxos.Begin){
		"needs an id":                func(m *paxos.Begin) { m.NewCluster = paxos.ClusterID{} },
		"the configuration says":     func(m *paxos.Begin) { m.NewConfig = other },
		"cannot begin at slot 1":     func(m *paxos.Begin) { m.First = 1 },
		"cannot begin at slot 92":    func(m *paxos.Begin) { m.First = 9223372036854775807 },
		"log time 18446744073709551": func(m *paxos.Begin) { m.Time = 1<<64 - 1 },
	} {
		m := good
		change(&m)
		for _, id := range []paxos.NodeID{"a1", "a2"} {
			a := acceptor.New(configOf(id), paxos.Identity{})
			out := step(a, "person", m)
			if got := onlyMessage(t, out).(paxos.Initialised); got.Progress != paxos.InitRefused ||
				!strings.Contains(got.Why, want) {
				t.Errorf("reply = %+v, want a refusal that says %q", got, want)
			}
		}
		a := acceptor.New(configOf("a2"), paxos.Identity{})
		if out := step(a, "a1", m); len(out.Persist) > 0 || a.Status().Standing != paxos.Blank {
			t.Errorf("%s: the invalid Begin was accepted from the first acceptor", want)
		}
	}
	a := acceptor.New(configOf("a1"),
		paxos.Identity{Standing: paxos.Forming, Cluster: paxos.ClusterID{5}, Node: "a1", Store: 11, Config: seeds})
	out := step(a, "person", good)
	if got := onlyMessage(t, out).(paxos.Initialised); got.Progress != paxos.InitRefused ||
		!strings.Contains(got.Why, "is already being formed") {
		t.Errorf("while another cluster is forming: %+v", got)
	}
}
