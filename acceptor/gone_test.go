package acceptor_test

import (
	"fmt"
	"testing"

	"paxos/acceptor"
	"paxos/paxos"
)

// paxos.Gone is a hint from the acceptor's own node that another node's port is closed. The reply to a survey names the
// last leader (Led) and the ticks since its last message (Silent). Silent is paxos.NobodyListens if that leader is
// gone. Question is a number that matches a reply to its survey.

// survey sends a Survey from p2, and returns the reply.
func survey(t testing.TB, a *acceptor.Acceptor, question paxos.Number) paxos.Surveyed {
	t.Helper()
	return onlyMessage(t, step(a, "p2", paxos.Survey{Question: question})).(paxos.Surveyed)
}

func TestLeaderWithAClosedPortCountsAsSilentUntilHeardAgain(t *testing.T) {
	for name, message := range map[string]paxos.Message{
		"prepare":   paxos.Prepare{Ballot: ballot(1, "p1"), First: 1},
		"accept":    accept(ballot(1, "p1"), proposal(1, "x")),
		"heartbeat": paxos.Heartbeat{Ballot: ballot(1, "p1")},
	} {
		a := newMember("a1")
		step(a, "p1", message)
		if out := step(a, "a1", paxos.Gone{Node: "p1"}); len(out.Persist) > 0 {
			t.Errorf("%s: a hint is written to the disk: %+v", name, out.Persist)
		}
		a.Tick()
		if got := survey(t, a, 1); got.Silent != paxos.NobodyListens || got.Led != ballot(1, "p1") {
			t.Errorf("%s: the leader's port is closed, but the survey reply is %+v", name, got)
		}
		if got := a.Status().Silent; got != 1 {
			t.Errorf("%s: the leader was heard one tick ago, but Silent is %d", name, got)
		}
		step(a, "p1", message)
		if got := survey(t, a, 2).Silent; got != 0 {
			t.Errorf("%s: the leader was heard again, but Silent is %d", name, got)
		}
	}
}

func TestGoneIsIgnoredUnlessItNamesTheLastLeader(t *testing.T) {
	a := newMember("a1")
	for _, heard := range []bool{false, true} {
		for _, id := range []paxos.NodeID{"p2", ""} {
			if out := step(a, "a1", paxos.Gone{Node: id}); len(out.Send) > 0 {
				t.Errorf("%s is gone, and the acceptor sent %+v", id, out.Send)
			}
			if got := survey(t, a, 1).Silent; got != 0 {
				t.Errorf("%q is gone, leader heard: %v; Silent is %d, want 0", id, heard, got)
			}
		}
		step(a, "p1", paxos.Heartbeat{Ballot: ballot(1, "p1")})
	}
}

func TestSurveysAreAnsweredAgainWhenTheLeaderIsGone(t *testing.T) {
	a := newMember("a1")
	step(a, "p1", paxos.Heartbeat{Ballot: ballot(1, "p1")})
	step(a, "p2", paxos.Survey{Question: 3})
	step(a, "p3", paxos.Survey{Question: 7})
	step(a, paxos.LocalPrefix+"1", paxos.Survey{Question: 9}) // an HTTP caller, which gets no second reply
	step(a, "p2", paxos.Survey{Question: 4})
	answered := map[paxos.NodeID]paxos.Number{}
	for _, e := range step(a, "a1", paxos.Gone{Node: "p1"}).Send {
		m := e.Message.(paxos.Surveyed)
		if answered[e.To] != 0 || m.Silent != paxos.NobodyListens {
			t.Errorf("%s got %+v", e.To, m)
		}
		answered[e.To] = m.Question
	}
	if len(answered) != 2 || answered["p2"] != 4 || answered["p3"] != 7 {
		t.Errorf("answered questions %v, want 4 for p2 and 7 for p3", answered)
	}
	if out := step(a, "a1", paxos.Gone{Node: "p1"}); len(out.Send) > 0 {
		t.Errorf("a repeated Gone caused messages: %+v", out.Send)
	}
}

func TestOnlyTheLatestSurveysAreRemembered(t *testing.T) {
	a := newMember("a1")
	step(a, "p1", paxos.Heartbeat{Ballot: ballot(1, "p1")})
	for n := range 100 {
		step(a, paxos.NodeID(fmt.Sprint("p", n)), paxos.Survey{Question: 1})
	}
	out := step(a, "a1", paxos.Gone{Node: "p1"})
	if len(out.Send) != 8 || out.Send[7].To != "p99" {
		t.Errorf("%d of 100 surveys were answered again, want the last 8: %+v", len(out.Send), out.Send)
	}
}
