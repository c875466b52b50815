package session_test

import (
	"testing"

	"paxos/internal/session"
	"paxos/paxos"
)

func TestOldClusterGetsOnlyCommandsThatAddNoData(t *testing.T) {
	version := paxos.OldestVersion - 1
	n := newProbedFixture(t, func(c *session.Config) {
		c.Version = func() paxos.Number { return version }
		c.AddsNoData = func(body []byte) bool { return string(body) == "delete" }
	})
	n.answers["p1"] = directRoute
	n.run(2)
	n.wantContact(session.Contact{Problem: session.OldVersion, Leader: "p1"})
	mustPropose := func(want string) {
		t.Helper()
		n.flush()
		if m := n.takeOnlyPropose(); len(m.Commands) != 1 || string(m.Commands[0].Body) != want {
			t.Fatalf("the session proposes %+v, want only %q", m.Commands, want)
		}
	}

	n.submit("u1", "impatient put", 2)
	n.submit("u2", "patient put", 1000)
	n.submit("u3", "delete", 1000)
	mustPropose("delete")
	n.tick(2)
	if got := n.takeOnlyAnswer("u1"); got.Fate != paxos.FateNotApplied || got.Reason != paxos.OldVersion {
		t.Errorf("answer at the deadline = %+v, want not applied for the old version", got)
	}

	version++
	mustPropose("patient put")
	n.wantContact(session.Contact{Leader: "p1"})
}
