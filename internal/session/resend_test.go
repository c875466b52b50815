package session_test

import (
	"strings"
	"testing"

	"paxos/internal/session"
	"paxos/paxos"
)

func TestLargeCommandIsResentOnlyIfItOrItsOutcomeMayBeLost(t *testing.T) {
	for name, fault := range map[string]func(*network, *paxos.Link){
		"the link loses a message": func(_ *network, link *paxos.Link) { link.Losses++ },
		"the leader is silent":     func(n *network, _ *paxos.Link) { delete(n.answers, "p1") },
		"a learner passes its slot": func(n *network, _ *paxos.Link) {
			n.from("p1", paxos.Proposed{Placed: []paxos.Placed{{Session: mine, Sequence: 1, Slot: 5}}})
			n.answers["l1"] = paxos.Notify{Applied: 6}
		},
	} {
		link := paxos.Link{Losses: 1, Patience: resendTicks, Calm: 1000}
		n := newNetwork(t, func(c *session.Config) {
			c.ResendTicks, c.Links = resendTicks, func(paxos.NodeID) paxos.Link { return link }
		})
		n.answers["p1"] = direct
		n.run(2)
		n.submit("local-1", strings.Repeat("v", 100<<10), 1000)
		n.run(20)
		n.propose()
		fault(n, &link)
		if n.run(5); len(n.proposes()) == 0 {
			t.Errorf("%s: the command is not sent again", name)
		}
	}
}

func TestSmallCommandOvertakesWhatACongestedLinkCannotTake(t *testing.T) {
	link := paxos.Link{Losses: 1, Patience: resendTicks}
	n := newNetwork(t, func(c *session.Config) {
		c.ResendTicks, c.Links = resendTicks, func(paxos.NodeID) paxos.Link { return link }
	})
	n.answers["p1"] = direct
	n.run(2)
	n.submit("local-1", strings.Repeat("v", 100<<10), 1000)
	n.submit("local-2", "small", 1000)
	for _, want := range []paxos.Sequence{2, 1} {
		n.run(1)
		if m := n.propose(); len(m.Commands) != 1 || m.Commands[0].Sequence != want {
			t.Fatalf("it sends %d commands, want only number %d", len(m.Commands), want)
		}
		link.Room = 1
	}
}
