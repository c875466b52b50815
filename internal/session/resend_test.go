package session_test

import (
	"strings"
	"testing"

	"paxos/internal/session"
	"paxos/paxos"
)

// A paxos.Link is the transport's view of a connection. Losses changes when a message may be lost, Calm is the time
// since the last congestion, Patience how long an answer may take, and Room how many more bytes fit.
func TestLargeCommandIsResentOnlyIfItOrItsOutcomeMayBeLost(t *testing.T) {
	for name, fault := range map[string]func(*probedFixture, *paxos.Link){
		"the link loses a message": func(_ *probedFixture, link *paxos.Link) { link.Losses++ },
		"the leader is silent":     func(n *probedFixture, _ *paxos.Link) { delete(n.answers, "p1") },
		"a learner passes its slot": func(n *probedFixture, _ *paxos.Link) {
			n.deliver("p1", paxos.Proposed{Placed: []paxos.Placed{{Session: sessionID, Sequence: 1, Slot: 5}}})
			n.answers["l1"] = paxos.Notify{Applied: 6}
		},
	} {
		link := paxos.Link{Losses: 1, Patience: resendTicks, Calm: 1000}
		n := newProbedFixture(t, func(c *session.Config) {
			c.ResendTicks, c.Links = resendTicks, func(paxos.NodeID) paxos.Link { return link }
		})
		n.answers["p1"] = directRoute
		n.run(2)
		n.submit("local-1", strings.Repeat("v", 100<<10), 1000)
		n.run(20)
		n.takeOnlyPropose()
		fault(n, &link)
		if n.run(5); len(n.takeProposes()) == 0 {
			t.Errorf("%s: the command is not sent again", name)
		}
	}
}

func TestSmallCommandOvertakesALargeOneOnACongestedLink(t *testing.T) {
	link := paxos.Link{Losses: 1, Patience: resendTicks}
	n := newProbedFixture(t, func(c *session.Config) {
		c.ResendTicks, c.Links = resendTicks, func(paxos.NodeID) paxos.Link { return link }
	})
	n.answers["p1"] = directRoute
	n.run(2)
	n.submit("local-1", strings.Repeat("v", 100<<10), 1000)
	n.submit("local-2", "small", 1000)
	for _, want := range []paxos.Sequence{2, 1} {
		n.run(1)
		if m := n.takeOnlyPropose(); len(m.Commands) != 1 || m.Commands[0].Sequence != want {
			t.Fatalf("it sends %d commands, want only number %d", len(m.Commands), want)
		}
		link.Room = 1
	}
}
