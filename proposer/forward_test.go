package proposer_test

import (
	"testing"

	"github.com/google/go-cmp/cmp"

	"paxos/paxos"
	"paxos/proposer"
)

const probeTicks = electionTicks / 2

// newRoutingFixture returns a proposer whose acceptors hear a leader.
func newRoutingFixture(t *testing.T) *fixture {
	cfg := configOf("p1", 7)
	cfg.ProbeTicks = probeTicks
	f := &fixture{t: t, p: proposer.New(cfg)}
	f.deliver("p1", paxos.Directory{Proposers: []paxos.NodeID{"p1", "p2", "p3"}})
	f.tickWithSurveys(4*surveyTicks, map[paxos.NodeID]uint32{"a1": 0, "a2": 0})
	f.sent = nil
	return f
}

// newForwarder returns a proposer that reaches the leader p2.
func newForwarder(t *testing.T) *fixture {
	f := newRoutingFixture(t)
	f.deliver("p2", paxos.Route{Leader: "p2", Chosen: 5})
	f.sent = nil
	return f
}

// wantSent removes the sent messages, and compares them with want, by receiver.
func (f *fixture) wantSent(want map[paxos.NodeID]paxos.Message) {
	f.t.Helper()
	got := map[paxos.NodeID]paxos.Message{}
	for _, e := range f.sent {
		got[e.To] = e.Message
	}
	if diff := cmp.Diff(want, got); diff != "" || len(f.sent) != len(want) {
		f.t.Fatalf("%d messages were sent: %s", len(f.sent), diff)
	}
	f.sent = nil
}

// forwardablePropose returns a Propose that asks to be forwarded.
func forwardablePropose(attempt paxos.Number) paxos.Propose {
	return paxos.Propose{Attempt: attempt, Commands: []paxos.Command{command(1)}, Forward: true}
}

func TestForwardSendsAnAttemptOnceAndReturnsItsRefusal(t *testing.T) {
	f := newForwarder(t)
	f.deliver("c1", forwardablePropose(1))
	f.wantSent(map[paxos.NodeID]paxos.Message{"p2": forwardablePropose(1)})

	// A second copy must be neither forwarded elsewhere nor refused: the first one may be chosen.
	f.deliver("p2", paxos.Route{})
	f.deliver("c1", forwardablePropose(1))
	f.deliver("p3", paxos.Route{Leader: "p3"})
	f.deliver("c1", forwardablePropose(1))
	f.wantSent(map[paxos.NodeID]paxos.Message{})

	refusal := paxos.Refused{Attempt: 1, Commands: []paxos.CommandName{command(1).Name()}, Reason: paxos.DiskFull}
	f.deliver("p3", refusal)
	f.deliver("p2", refusal)
	f.wantSent(map[paxos.NodeID]paxos.Message{"c1": refusal})
}

func TestForwardNeverFollowsARefusal(t *testing.T) {
	f := newRoutingFixture(t)
	f.deliver("c1", forwardablePropose(1))
	if refusals := takeSent[paxos.Refused](f); len(refusals) != 1 || refusals[0].Uncertain {
		t.Fatalf("without a route: %+v", refusals)
	}
	f.deliver("p2", paxos.Route{Leader: "p2"})
	f.deliver("c1", forwardablePropose(1))
	if sent := takeSent[paxos.Propose](f); len(sent) > 0 {
		t.Fatalf("a refused attempt was forwarded: %+v", sent)
	}
}

func TestForwardIsRefused(t *testing.T) {
	for name, propose := range map[string]func(*fixture){
		"unless it is asked for": func(f *fixture) { f.propose(1, 1) },
		"if it is sent by hand":  func(f *fixture) { f.deliver(paxos.LocalPrefix+"1", forwardablePropose(1)) },
		"without an attempt":     func(f *fixture) { f.deliver("c1", forwardablePropose(0)) },
		"back to the sender":     func(f *fixture) { f.deliver("p2", forwardablePropose(1)) },
		"if a quorum misses the leader": func(f *fixture) {
			f.answerSurvey(electionTicks)
			f.deliver("c1", forwardablePropose(1))
		},
		"if the route is old": func(f *fixture) {
			f.tickWithSurveys(4*probeTicks, map[paxos.NodeID]uint32{"a1": 0, "a2": 0})
			f.deliver("c1", forwardablePropose(1))
		},
		"if the route is too long": func(f *fixture) {
			f.deliver("p2", paxos.Route{Leader: "p3", Hops: paxos.MaxHops})
			f.deliver("c1", forwardablePropose(1))
		},
		"if the route ends here": func(f *fixture) {
			f.deliver("p2", paxos.Route{Leader: "p1", Hops: 1})
			f.deliver("c1", forwardablePropose(1))
		},
	} {
		f := newForwarder(t)
		propose(f)
		if len(takeSent[paxos.Propose](f)) != 0 || len(takeSent[paxos.Refused](f)) != 1 {
			t.Errorf("%s: the commands were not refused", name)
		}
	}
}

func TestForwardFinishAsksOnlyForUnusedSlots(t *testing.T) {
	f := newForwarder(t)
	f.deliver("l1", paxos.Finish{First: 2, Next: 5})
	f.wantSent(map[paxos.NodeID]paxos.Message{})
	f.deliver("l1", paxos.Finish{First: 2, Next: 7})
	f.deliver("l1", paxos.Finish{First: 2, Next: 7})
	f.wantSent(map[paxos.NodeID]paxos.Message{"p2": paxos.Finish{First: 7, Next: 7}})
}

func TestLocateIsAnsweredWithTheRoute(t *testing.T) {
	f := newForwarder(t)
	f.deliver("c1", paxos.Locate{})
	f.deliver("p2", paxos.Locate{})
	f.wantSent(map[paxos.NodeID]paxos.Message{
		"c1": paxos.Route{Leader: "p2", Hops: 1, Chosen: 5, Answering: 2, Needed: 2},
		"p2": paxos.Route{Answering: 2, Needed: 2},
	})
	f.elect()
	f.deliver("c1", paxos.Locate{})
	if routes := takeSent[paxos.Route](f); len(routes) != 1 || routes[0].Leader != "p1" || routes[0].Hops != 0 {
		t.Fatalf("the leader answers %+v", routes)
	}
}
