package learner_test

import (
	"errors"
	"fmt"
	"io"
	"reflect"
	"slices"

	"paxos/learner"
	"paxos/paxos"
)

var (
	cluster = paxos.ClusterID{1}
	config  = paxos.Seeds{Acceptors: []paxos.NodeID{"a1", "a2", "a3"}, Learners: []paxos.NodeID{"l1", "l2"}}
	stores  = []paxos.StoreOf{{Acceptor: "a1", Store: 11}, {Acceptor: "a2", Store: 12}, {Acceptor: "a3", Store: 13}}
)

const (
	pullTicks   = 3
	finishTicks = 7
	beatTicks   = 5
)

// machine records the entries applied to it.
type machine struct {
	applied       []paxos.Entry
	restoredSlot  paxos.Slot // the last slot of the restored state
	snapshotEvery paxos.Slot // a snapshot is due at every multiple of it
	time          paxos.LogTime
	restoreErr    error // returned by Restore
	result        []byte
}

// frozenState is a state of the machine.
type frozenState struct{ applied paxos.Slot }

func (f frozenState) Applied() paxos.Slot { return f.applied }

func (f frozenState) WriteTo(w io.Writer) (int64, error) {
	n, err := fmt.Fprint(w, f.applied)
	return int64(n), err
}

func (m *machine) Applied() paxos.Slot { return m.restoredSlot + paxos.Slot(len(m.applied)) + 1 }
func (m *machine) Time() paxos.LogTime { return m.time }
func (m *machine) SnapshotDue() bool {
	return m.snapshotEvery > 0 && (m.Applied()-1)%m.snapshotEvery == 0
}
func (m *machine) Freeze() paxos.State { return frozenState{m.Applied()} }

func (m *machine) Restore(s paxos.State) error {
	m.restoredSlot, m.applied = s.Applied()-1, nil
	return m.restoreErr
}

func (m *machine) Apply(e paxos.Entry) ([]paxos.Outcome, error) {
	var outcomes []paxos.Outcome
	for i, c := range e.Value.Commands {
		if string(c.Body) == "unknown" {
			return nil, errors.New("a command of a newer version")
		}
		outcomes = append(outcomes, paxos.Outcome{Session: c.Session, Sequence: c.Sequence, Slot: e.Slot, Position: uint32(i), Result: m.result})
	}
	m.applied = append(m.applied, e)
	m.time = max(m.time, e.Value.Time)
	return outcomes, nil
}

func (m *machine) bodies() (list []string) {
	for _, e := range m.applied {
		s := fmt.Sprintf("%d:", e.Slot)
		for _, c := range e.Value.Commands {
			s += string(c.Body)
		}
		list = append(list, s)
	}
	return list
}

// tester is the common subset of *testing.T and *rapid.T.
type tester interface {
	Helper()
	Fatal(...any)
	Fatalf(string, ...any)
}

// fixture is one learner that receives all its messages from the test.
type fixture struct {
	t      tester
	l      *learner.Learner
	m      *machine
	sent   []paxos.Envelope
	events []paxos.Event
	broken error
}

func newFixture(t tester) *fixture { return newFixtureWith(t, &machine{}, func(*learner.Config) {}) }

// newFixtureWith is like newFixture, with another machine and settings.
func newFixtureWith(t tester, m *machine, change func(*learner.Config)) *fixture {
	f := &fixture{t: t, m: m}
	cfg := learner.Config{Node: "l1", Seeds: config, PullTicks: pullTicks, FinishTicks: finishTicks,
		BeatTicks: beatTicks, PageBytes: 300}
	change(&cfg)
	f.l = learner.New(cfg, f.m)
	f.deliver("c1", paxos.Directory{Proposers: []paxos.NodeID{"p1", "p2"}, Clients: []paxos.NodeID{"c1"}})
	for _, id := range []paxos.NodeID{"a1", "a2"} {
		f.deliver(id, paxos.Surveyed{Standing: paxos.Member, Store: paxos.StoreIn(stores, id), Stores: stores})
	}
	f.sent = nil
	return f
}

// collect records the effects of one call to the learner.
func (f *fixture) collect(out paxos.Effects) {
	if out.Broken != nil && f.broken == nil {
		f.broken = out.Broken
	}
	if len(out.Persist) > 0 {
		f.t.Fatal("a learner must not persist records")
	}
	f.sent, f.events = append(f.sent, out.Send...), append(f.events, out.Events...)
}

// deliver passes a message from a node to the learner.
func (f *fixture) deliver(id paxos.NodeID, m paxos.Message) {
	f.collect(f.l.Step(paxos.Envelope{From: id, To: "l1", Cluster: cluster, Config: config.Stamp(),
		Message: withDefaultLife(m)}))
}

// withDefaultLife fills in a message's empty Life with that of an acceptor that never restarted.
func withDefaultLife(m paxos.Message) paxos.Message {
	v := reflect.New(reflect.TypeOf(m)).Elem()
	v.Set(reflect.ValueOf(m))
	if life := v.FieldByName("Life"); life.IsValid() && life.IsZero() {
		life.Set(reflect.ValueOf(paxos.Life{Starts: 1, Run: 1, Position: 1}))
	}
	return v.Interface().(paxos.Message)
}

func (f *fixture) tick(n int) {
	for range n {
		f.collect(f.l.Tick())
		f.collect(f.l.Flush())
	}
}

// takeSent removes the sent messages of type M and returns them by receiver.
func takeSent[M paxos.Message](f *fixture) map[paxos.NodeID][]M {
	list := map[paxos.NodeID][]M{}
	f.sent = slices.DeleteFunc(f.sent, func(e paxos.Envelope) bool {
		m, ok := e.Message.(M)
		if ok {
			list[e.To] = append(list[e.To], m)
		}
		return ok
	})
	return list
}

func ballot(n paxos.Number) paxos.Ballot { return paxos.Ballot{Number: n, Proposer: "p1", Start: 1} }

func value(body string) paxos.Value {
	return paxos.Value{Commands: []paxos.Command{{Session: 5, Sequence: 1, Client: "c1", Body: []byte(body)}}}
}

func vote(slot paxos.Slot, b paxos.Ballot, body string) paxos.Vote {
	v := value(body)
	return paxos.Vote{Slot: slot, Ballot: b, Digest: v.Digest(), Value: &v}
}

func withoutValue(v paxos.Vote) paxos.Vote {
	v.Value = nil
	return v
}

func (f *fixture) learn(id paxos.NodeID, votes ...paxos.Vote) {
	f.deliver(id, paxos.Learn{Store: paxos.StoreIn(stores, id), Votes: votes})
}

// chooseSlots delivers a quorum of votes for each slot, under ballot 1 and with the value "s<slot>".
func (f *fixture) chooseSlots(slots ...paxos.Slot) {
	for _, s := range slots {
		f.learn("a1", vote(s, ballot(1), fmt.Sprint("s", s)))
		f.learn("a2", vote(s, ballot(1), fmt.Sprint("s", s)))
	}
}

func (f *fixture) wantApplied(want ...string) {
	f.t.Helper()
	if got := f.m.bodies(); !slices.Equal(got, want) {
		f.t.Fatalf("applied %v, want %v", got, want)
	}
	if f.broken != nil {
		f.t.Fatal(f.broken)
	}
}
