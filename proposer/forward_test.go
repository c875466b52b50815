package proposer_test

import (
	"testing"

	"github.com/google/go-cmp/cmp"

	"paxos/paxos"
	"paxos/proposer"
)

const probeTicks = electionTicks / 2

// newRoutingLab returns a proposer whose acceptors hear a leader.
func newRoutingLab(t *testing.T) *lab {
	cfg := configOf("p1", 7)
	cfg.ProbeTicks = probeTicks
	l := &lab{t: t, p: proposer.New(cfg)}
	l.from("p1", paxos.Directory{Proposers: []paxos.NodeID{"p1", "p2", "p3"}})
	l.calm(4*surveyTicks, map[paxos.NodeID]uint32{"a1": 0, "a2": 0})
	l.sent = nil
	return l
}

// newForwarder returns a proposer that reaches the leader p2.
func newForwarder(t *testing.T) *lab {
	l := newRoutingLab(t)
	l.from("p2", paxos.Route{Leader: "p2", Chosen: 5})
	l.sent = nil
	return l
}

// mustSend removes the sent messages, and compares them with want, by receiver.
func (l *lab) mustSend(want map[paxos.NodeID]paxos.Message) {
	l.t.Helper()
	got := map[paxos.NodeID]paxos.Message{}
	for _, e := range l.sent {
		got[e.To] = e.Message
	}
	if diff := cmp.Diff(want, got); diff != "" || len(l.sent) != len(want) {
		l.t.Fatalf("%d messages were sent: %s", len(l.sent), diff)
	}
	l.sent = nil
}

func forward(attempt paxos.Number) paxos.Propose {
	return paxos.Propose{Attempt: attempt, Commands: []paxos.Command{command(1)}, Forward: true}
}

func TestForwardSendsAnAttemptOnceAndReturnsItsRefusal(t *testing.T) {
	l := newForwarder(t)
	l.from("c1", forward(1))
	l.mustSend(map[paxos.NodeID]paxos.Message{"p2": forward(1)})

	// A second copy must be neither forwarded elsewhere nor refused: the first one may be chosen.
	l.from("p2", paxos.Route{})
	l.from("c1", forward(1))
	l.from("p3", paxos.Route{Leader: "p3"})
	l.from("c1", forward(1))
	l.mustSend(map[paxos.NodeID]paxos.Message{})

	refusal := paxos.Refused{Attempt: 1, Commands: []paxos.CommandName{command(1).Name()}, Reason: paxos.DiskFull}
	l.from("p3", refusal)
	l.from("p2", refusal)
	l.mustSend(map[paxos.NodeID]paxos.Message{"c1": refusal})
}

func TestForwardNeverFollowsARefusal(t *testing.T) {
	l := newRoutingLab(t)
	l.from("c1", forward(1))
	if refusals := sentOf[paxos.Refused](l); len(refusals) != 1 || refusals[0].Uncertain {
		t.Fatalf("without a route: %+v", refusals)
	}
	l.from("p2", paxos.Route{Leader: "p2"})
	l.from("c1", forward(1))
	if sent := sentOf[paxos.Propose](l); len(sent) > 0 {
		t.Fatalf("a refused attempt was forwarded: %+v", sent)
	}
}

func TestForwardIsRefused(t *testing.T) {
	for name, propose := range map[string]func(*lab){
		"unless it is asked for": func(l *lab) { l.propose(1, 1) },
		"by hand":                func(l *lab) { l.from(paxos.LocalPrefix+"1", forward(1)) },
		"without an attempt":     func(l *lab) { l.from("c1", forward(0)) },
		"back to the sender":     func(l *lab) { l.from("p2", forward(1)) },
		"if a quorum misses the leader": func(l *lab) {
			l.answer(electionTicks)
			l.from("c1", forward(1))
		},
		"if the route is old": func(l *lab) {
			l.calm(4*probeTicks, map[paxos.NodeID]uint32{"a1": 0, "a2": 0})
			l.from("c1", forward(1))
		},
		"if the route is too long": func(l *lab) {
			l.from("p2", paxos.Route{Leader: "p3", Hops: paxos.MaxHops})
			l.from("c1", forward(1))
		},
		"if the route ends here": func(l *lab) {
			l.from("p2", paxos.Route{Leader: "p1", Hops: 1})
			l.from("c1", forward(1))
		},
	} {
		l := newForwarder(t)
		propose(l)
		if len(sentOf[paxos.Propose](l)) != 0 || len(sentOf[paxos.Refused](l)) != 1 {
			t.Errorf("%s: the commands were not refused", name)
		}
	}
}

func TestForwardFinishAsksOnlyForUnusedSlots(t *testing.T) {
	l := newForwarder(t)
	l.from("l1", paxos.Finish{First: 2, Next: 5})
	l.mustSend(map[paxos.NodeID]paxos.Message{})
	l.from("l1", paxos.Finish{First: 2, Next: 7})
	l.from("l1", paxos.Finish{First: 2, Next: 7})
	l.mustSend(map[paxos.NodeID]paxos.Message{"p2": paxos.Finish{First: 7, Next: 7}})
}

func TestLocateIsAnsweredWithTheRoute(t *testing.T) {
	l := newForwarder(t)
	l.from("c1", paxos.Locate{})
	l.from("p2", paxos.Locate{})
	l.mustSend(map[paxos.NodeID]paxos.Message{
		"c1": paxos.Route{Leader: "p2", Hops: 1, Chosen: 5, Answering: 2, Needed: 2},
		"p2": paxos.Route{Answering: 2, Needed: 2},
	})
	l.elect()
	l.from("c1", paxos.Locate{})
	if routes := sentOf[paxos.Route](l); len(routes) != 1 || routes[0].Leader != "p1" || routes[0].Hops != 0 {
		t.Fatalf("the leader answers %+v", routes)
	}
}
