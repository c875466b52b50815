package acceptor_test

import (
	"fmt"
	"strings"
	"testing"

	"paxos/acceptor"
	"paxos/paxos"
)

// beginning returns the Begin of a cluster whose learners hold all slots below 500.
func (w *network) beginning() paxos.Begin {
	return paxos.Begin{NewCluster: paxos.ClusterID{77}, NewConfig: w.config, First: 500, Time: 12345}
}

// begun returns an error unless the cluster started as beginning describes.
func (w *network) begun() error {
	if err := w.complete(); err != nil {
		return err
	}
	want := w.beginning()
	if w.member != want.NewCluster {
		return fmt.Errorf("the cluster is %v", w.member)
	}
	for id, d := range w.disks {
		if s := w.nodes[id].Status(); s.Floor != want.First {
			return fmt.Errorf("%s has %+v", id, s)
		}
		if len(d.journal) != 1 {
			return fmt.Errorf("%s has a journal of %+v", id, d.journal)
		}
	}
	return nil
}

func TestBeginCreatesAClusterAboveARestoredState(t *testing.T) {
	for _, ids := range [][]paxos.NodeID{{"a1"}, {"a1", "a2", "a3"}, {"a3", "a2", "a1"}, {"a5", "a2", "a1", "a3", "a4"}} {
		for _, asked := range ids {
			w := newNetwork(ids...)
			w.askFor(asked, w.beginning())
			w.settle()
			if err := w.begun(); err != nil {
				t.Errorf("asked at %s of %v: %v", asked, ids, err)
			} else if m := last(t, w); m.Progress != paxos.InitDone || m.Cluster != w.member {
				t.Errorf("asked at %s of %v: %+v", asked, ids, m)
			}
			w.askFor(asked, w.beginning())
			w.settle()
			if m := last(t, w); m.Progress != paxos.InitAlready || m.Cluster != w.member {
				t.Errorf("asked again at %s of %v: %+v", asked, ids, m)
			}
			// The first leader learns the log time, and that all slots below the floor are chosen.
			w.start(asked)
			out := step(w.nodes[asked], "p1", paxos.Prepare{Ballot: ballot(1, "p1"), First: 1})
			m := answer(t, out).(paxos.Promise)
			if want := w.beginning(); m.Floor != want.First || m.Next != want.First || m.Time != want.Time ||
				len(m.Entries) > 0 {
				t.Errorf("%s promises with %+v", asked, m)
			}
		}
	}
}

// Any acceptor may lose power at any record, with any part of that turn on disk. A repeated Begin must still create
// the cluster, with the right floor on every acceptor.
func TestACrashAtAnyPointOfABeginningResumes(t *testing.T) {
	for _, ids := range [][]paxos.NodeID{{"a1"}, {"a1", "a2", "a3"}} {
		whole := newNetwork(ids...)
		whole.askFor("a1", whole.beginning())
		whole.settle()
		for mode := range 3 {
			for at := 1; at <= whole.writes; at++ {
				w := newNetwork(ids...)
				w.crashAt, w.halfWay, w.between = at, mode == 1, mode == 2
				w.askFor("a1", w.beginning())
				w.pass(60)
				w.askFor("a1", w.beginning())
				w.pass(60)
				if err := w.begun(); err != nil {
					t.Errorf("%d acceptors, crash at record %d, mode %d: %v", len(ids), at, mode, err)
				}
			}
		}
	}
}

// A late reply, sent before the floor was on disk, must not convince the first acceptor that all have a floor.
func TestAnAcceptorWithoutItsFloorHasNotFormed(t *testing.T) {
	half := paxos.Identity{Standing: paxos.Forming, Cluster: cluster, Node: "a2", Store: 12, Config: config,
		Stores: []paxos.StoreOf{{Acceptor: "a2", Store: 12}}}
	a := acceptor.New(configOf("a2"), half)
	if out := step(a, "a1", paxos.Form{NewConfig: config}); len(out.Send) > 0 {
		t.Errorf("it says %+v", out.Send)
	}
	if why := a.WhyNotVoting(); !strings.Contains(why, "paxosctl restore") {
		t.Errorf("it says why: %s", why)
	}
	out := step(a, "a1", paxos.Begin{NewCluster: cluster, NewConfig: config, First: 9, Time: 8})
	wantRecords(t, out, paxos.FloorRecord{Floor: 9, Time: 8, Position: 1})
	if m := answer(t, out).(paxos.Formed); m.Standing != paxos.Forming || m.Store != 12 {
		t.Errorf("it says %+v", m)
	}
	first := half
	first.Node, first.Store, first.Stores = "a1", 11, []paxos.StoreOf{{Acceptor: "a1", Store: 11}}
	a = acceptor.New(configOf("a1"), first)
	if out := a.Tick(); len(out.Send) > 0 {
		t.Errorf("the first one asks for %+v", out.Send)
	}
}

func TestInitDuringARestoreYieldsTheRestoredCluster(t *testing.T) {
	w := newNetwork("a1", "a2", "a3")
	away := w.nodes["a3"]
	delete(w.nodes, "a3")
	w.ask("a1")
	w.settle()
	w.askFor("a2", w.beginning())
	w.settle()
	w.ask("a1")
	w.settle()
	w.nodes["a3"] = away
	w.pass(60)
	if err := w.begun(); err != nil {
		t.Error(err)
	}
}

// The learners may have been emptied, or given another state, in the meantime.
func TestBeginIsForgottenUnlessRepeated(t *testing.T) {
	w := newNetwork("a1", "a2", "a3")
	away := w.nodes["a3"]
	delete(w.nodes, "a3")
	w.askFor("a2", w.beginning())
	for range 1000 {
		for _, id := range []paxos.NodeID{"a1", "a2"} {
			w.take(id, w.nodes[id].Tick())
		}
		w.settle()
	}
	w.nodes["a3"] = away
	w.pass(100)
	for id, a := range w.nodes {
		if s := a.Status(); s.Standing != paxos.Blank {
			t.Errorf("%s is %v", id, s.Standing)
		}
	}
	w.askFor("a2", w.beginning())
	w.pass(60)
	if err := w.begun(); err != nil {
		t.Error(err)
	}
}

func TestInvalidBeginIsRefused(t *testing.T) {
	other := config
	other.Acceptors = []paxos.NodeID{"a1", "a2"}
	good := paxos.Begin{NewCluster: cluster, NewConfig: config, First: 9, Time: 8}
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
			if got := answer(t, out).(paxos.Initialised); got.Progress != paxos.InitRefused ||
				!strings.Contains(got.Why, want) {
				t.Errorf("%s: %+v", want, got)
			}
		}
		a := acceptor.New(configOf("a2"), paxos.Identity{})
		if out := step(a, "a1", m); len(out.Persist) > 0 || a.Status().Standing != paxos.Blank {
			t.Errorf("%s: from the first acceptor it is taken", want)
		}
	}
	a := acceptor.New(configOf("a1"),
		paxos.Identity{Standing: paxos.Forming, Cluster: paxos.ClusterID{5}, Node: "a1", Store: 11, Config: config})
	out := step(a, "person", good)
	if got := answer(t, out).(paxos.Initialised); got.Progress != paxos.InitRefused ||
		!strings.Contains(got.Why, "is already being formed") {
		t.Errorf("beside another cluster: %+v", got)
	}
}
