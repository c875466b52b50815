package session_test

import (
	"slices"
	"testing"

	"paxos/internal/session"
	"paxos/paxos"
)

const probeTicks = 5

// A session probes proposers with Locate, and each answers with its Route to the leader. The leader itself answers with
// directRoute. Another proposer that can forward commands to the leader answers with forwardedRoute.
var (
	directRoute    = paxos.Route{Leader: "p1", Chosen: 5, Answering: 2, Needed: 2}
	forwardedRoute = paxos.Route{Leader: "p1", Hops: 1, Chosen: 5, Answering: 2, Needed: 2}
)

// probedFixture is a session among nodes that answer its probes.
type probedFixture struct {
	*fixture
	answers map[paxos.NodeID]paxos.Message // each node's reply to Locate or Survey; a learner sends it every tick
	probed  []paxos.NodeID                 // the proposers that got a Locate in the last run
}

func newProbedFixture(t *testing.T, changes ...func(*session.Config)) *probedFixture {
	cfg := session.Config{Node: "c1", Seeds: config, Session: sessionID, SurveyTicks: 2,
		ProbeTicks:  probeTicks,
		ResendTicks: 100, RetryTicks: retryTicks, MaxPending: maxPending, MaxBytes: maxBytes}
	for _, change := range changes {
		change(&cfg)
	}
	d := &fixture{t: t, s: session.New(cfg)}
	if c := d.s.Status().Contact; c.Problem != session.NoCluster {
		t.Fatalf("at the start: %+v", c)
	}
	d.adoptCluster()
	d.deliver("c1", paxos.Directory{Proposers: []paxos.NodeID{"p1", "p2", "p3"}, Leader: "p1"})
	return &probedFixture{fixture: d, answers: map[paxos.NodeID]paxos.Message{"l1": paxos.Notify{Applied: 5}}}
}

// run advances the session by this number of probe intervals, and delivers the nodes' answers.
func (n *probedFixture) run(probes int) {
	n.probed = nil
	for range probes * probeTicks {
		old := len(n.sent)
		n.tick(1)
		if m := n.answers["l1"]; m != nil {
			n.deliver("l1", m)
		}
		for _, e := range n.sent[old:] {
			if e.Message.Kind() == paxos.KindLocate {
				n.probed = append(n.probed, e.To)
			}
			if m := n.answers[e.To]; m != nil && e.Message.Kind() != paxos.KindPropose {
				n.deliver(e.To, m)
			}
		}
	}
}

func (n *probedFixture) wantContact(want session.Contact) {
	n.t.Helper()
	if got := n.s.Status().Contact; got != want || got.OK() != (got.Why() == "") {
		n.t.Fatalf("the contact is %+v (%q), want %+v", got, got.Why(), want)
	}
}

func TestCommandsAreForwardedOnlyWhileTheLeaderIsUnreachable(t *testing.T) {
	n := newProbedFixture(t)
	n.answers["p1"], n.answers["p2"] = directRoute, forwardedRoute
	n.run(1)
	if n.run(2); !slices.Equal(n.probed, []paxos.NodeID{"p1", "p1"}) {
		t.Errorf("while the leader answers, %v are probed", n.probed)
	}
	n.wantContact(session.Contact{Leader: "p1"})

	delete(n.answers, "p1")
	n.submit("u1", "x", 1000)
	n.flush()
	first := n.takeOnlyPropose()
	n.deliver("c1", paxos.Directory{Proposers: []paxos.NodeID{"p3"}}) // gossip does not help
	n.run(6)
	n.wantContact(session.Contact{Leader: "p1", Via: "p2"})
	second := n.takeOnlyPropose()
	if first.to != "p1" || first.Forward || second.to != "p2" || !second.Forward ||
		second.Commands[0].Name() != first.Commands[0].Name() {
		t.Fatalf("sent %+v, then %+v; want one command, first to p1 and then through p2", first, second)
	}

	n.answers["p1"] = directRoute
	n.run(1)
	n.wantContact(session.Contact{Leader: "p1"})
	n.submit("u2", "y", 1000)
	n.flush()
	if healed := n.takeOnlyPropose(); healed.to != "p1" || healed.Forward {
		t.Fatalf("with the leader reachable again, sent %+v, want a direct Propose to p1", healed)
	}
}

func TestForwardedCommandIsUnknownUnlessItsRefusalReturns(t *testing.T) {
	for refused, want := range map[bool]paxos.Fate{false: paxos.FateUnknown, true: paxos.FateNotApplied} {
		n := newProbedFixture(t)
		n.answers["p2"] = forwardedRoute
		n.run(1)
		n.submit("u1", "x", 1)
		n.flush()
		if attempt := n.takeOnlyPropose(); refused {
			n.refuse(attempt, paxos.DiskFull, false, "p1")
		}
		if n.tick(1); n.takeOnlyAnswer("u1").Fate != want {
			t.Errorf("refused %t: the fate is not %v", refused, want)
		}
	}
}

func TestContactNamesTheProblemWhileIdle(t *testing.T) {
	for _, c := range []struct {
		change map[paxos.NodeID]paxos.Message
		want   session.Contact
	}{
		{map[paxos.NodeID]paxos.Message{"p1": nil}, session.Contact{Problem: session.NoProposer}},
		{map[paxos.NodeID]paxos.Message{"p1": paxos.Route{Answering: 1, Needed: 2}},
			session.Contact{Problem: session.NoQuorum, Answering: 1, Needed: 2}},
		{map[paxos.NodeID]paxos.Message{"p1": nil, "p2": paxos.Route{Answering: 3, Needed: 2}},
			session.Contact{Problem: session.NoLeader, Answering: 3, Needed: 2}},
		{map[paxos.NodeID]paxos.Message{"l1": nil}, session.Contact{Problem: session.NoLearner, Leader: "p1"}},
		{map[paxos.NodeID]paxos.Message{"p1": paxos.Route{Leader: "p1", Chosen: 6}},
			session.Contact{Problem: session.NoLearner, Leader: "p1"}},
	} {
		n := newProbedFixture(t)
		n.answers["p1"] = directRoute
		n.run(2)
		for id, m := range c.change {
			n.answers[id] = m
		}
		n.run(6) // an election may take this long
		n.wantContact(session.Contact{Leader: "p1"})
		n.run(6)
		n.wantContact(c.want)
	}
}

// Gossip lists a dead proposer for seconds. A copy that is sent there is never refused, so its outcome stays unknown.
func TestWithoutALeaderCommandsGoOnlyToProposersThatAnswer(t *testing.T) {
	n := newProbedFixture(t)
	n.deliver("c1", paxos.Directory{Proposers: []paxos.NodeID{"p1", "p2", "p3"}})
	n.answers["p2"] = paxos.Route{Answering: 1, Needed: 2}
	n.run(2)
	n.submit("u1", "x", 10*probeTicks)
	for range 10 * probeTicks {
		n.tick(1)
		n.deliver("p2", n.answers["p2"])
		for _, a := range n.takeProposes() {
			if a.to != "p2" {
				t.Fatalf("a command went to %s, which answers no probe", a.to)
			}
			n.refuse(a, paxos.NoQuorum, false, "")
		}
	}
	if got := n.takeOnlyAnswer("u1"); got.Fate != paxos.FateNotApplied {
		t.Errorf("answer = %+v, want that it was not applied", got)
	}
}
