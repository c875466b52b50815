package session_test

import (
	"slices"

	"paxos/internal/session"
	"paxos/paxos"
)

var (
	cluster = paxos.ClusterID{1}
	config  = paxos.Seeds{Acceptors: []paxos.NodeID{"a1", "a2", "a3"}, Learners: []paxos.NodeID{"l1", "l2"}}
	stores  = []paxos.StoreOf{{Acceptor: "a1", Store: 11}, {Acceptor: "a2", Store: 12}, {Acceptor: "a3", Store: 13}}
)

const (
	sessionID    = paxos.SessionID(77)
	resendTicks  = 6
	retryTicks   = 3
	abandonTicks = 40
	freshTicks   = 30
	maxPending   = 50
	maxBytes     = 300
)

// tester is what *testing.T and *rapid.T share.
type tester interface {
	Helper()
	Fatal(...any)
	Fatalf(string, ...any)
}

// fixture holds one session under test. The test writes every message that the session receives.
type fixture struct {
	t    tester
	s    *session.Session
	sent []paxos.Envelope
}

// newBareFixture returns a session that knows no other node yet.
func newBareFixture(t tester) *fixture {
	return &fixture{t: t, s: session.New(session.Config{Node: "c1", Seeds: config, Session: sessionID, Seed: 3,
		SurveyTicks: 2,
		ResendTicks: resendTicks, RetryTicks: retryTicks, AbandonTicks: abandonTicks, FreshTicks: freshTicks,
		MaxPending: maxPending, MaxBytes: maxBytes})}
}

// adoptCluster makes a quorum of acceptors tell the session its cluster.
func (d *fixture) adoptCluster() {
	for _, id := range []paxos.NodeID{"a1", "a2"} {
		d.deliver(id, paxos.Surveyed{Standing: paxos.Member, Store: paxos.StoreIn(stores, id), Stores: stores})
	}
}

// newFixture returns a session that knows its cluster, and that p1 leads.
func newFixture(t tester) *fixture {
	d := newBareFixture(t)
	d.adoptCluster()
	d.deliver("l1", paxos.Notify{Applied: 5})
	d.deliver("c1", paxos.Directory{Proposers: []paxos.NodeID{"p1", "p2", "p3"}, Leader: "p1"})
	d.sent = nil
	return d
}

func (d *fixture) collect(out paxos.Effects) {
	if out.Broken != nil || len(out.Persist) > 0 {
		d.t.Fatalf("the session reports a broken invariant or writes records: %+v", out)
	}
	d.sent = append(d.sent, out.Send...)
}

func (d *fixture) deliver(id paxos.NodeID, m paxos.Message) {
	d.collect(d.s.Step(paxos.Envelope{From: id, To: "c1", Cluster: cluster, Config: config.Stamp(), Message: m}))
}

func (d *fixture) flush() { d.collect(d.s.Flush()) }

func (d *fixture) tick(n int) {
	for range n {
		d.collect(d.s.Tick())
		d.flush()
	}
}

func (d *fixture) submit(user paxos.NodeID, body string, ticks int) {
	d.deliver(user, paxos.Submit{Body: []byte(body), Ticks: ticks})
}

// sentPropose is a Propose and the proposer it went to.
type sentPropose struct {
	to paxos.NodeID
	paxos.Propose
}

// takeProposes removes and returns the Propose messages that were sent.
func (d *fixture) takeProposes() (list []sentPropose) {
	d.sent = slices.DeleteFunc(d.sent, func(e paxos.Envelope) bool {
		m, ok := e.Message.(paxos.Propose)
		if ok {
			list = append(list, sentPropose{e.To, m})
		}
		return ok
	})
	return list
}

// takeOnlyPropose returns the only Propose that was sent.
func (d *fixture) takeOnlyPropose() sentPropose {
	d.t.Helper()
	list := d.takeProposes()
	if len(list) != 1 {
		d.t.Fatalf("%d Proposes were sent, want 1: %+v", len(list), list)
	}
	return list[0]
}

// takeAnswers removes and returns the answers to a user.
func (d *fixture) takeAnswers(user paxos.NodeID) (list []paxos.Settled) {
	d.sent = slices.DeleteFunc(d.sent, func(e paxos.Envelope) bool {
		m, ok := e.Message.(paxos.Settled)
		if ok && e.To == user {
			list = append(list, m)
		}
		return ok && e.To == user
	})
	return list
}

// takeOnlyAnswer removes and returns the only answer to a user.
func (d *fixture) takeOnlyAnswer(user paxos.NodeID) paxos.Settled {
	d.t.Helper()
	list := d.takeAnswers(user)
	if len(list) != 1 {
		d.t.Fatalf("%s got %d answers, want 1: %+v", user, len(list), list)
	}
	return list[0]
}

// refuse answers a Propose as its proposer would.
func (d *fixture) refuse(a sentPropose, why paxos.Reason, uncertain bool, leader paxos.NodeID) {
	m := paxos.Refused{Attempt: a.Attempt, Reason: why, Uncertain: uncertain, Leader: leader, Answering: 1, Needed: 2}
	for _, c := range a.Commands {
		m.Commands = append(m.Commands, c.Name())
	}
	d.deliver(a.to, m)
}

func outcome(sequence paxos.Sequence) paxos.Outcome {
	return paxos.Outcome{Session: sessionID, Sequence: sequence, Slot: 9, Position: 1, Result: []byte("r")}
}
