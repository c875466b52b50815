package rest

import (
	"net/http"
	"strings"
	"testing"

	"paxos/paxos"
	"paxos/test/testutil"
)

// TestThePageSaysWhetherWritesAndReadsWork, from the answers of the nodes.
func TestThePageSaysWhetherWritesAndReadsWork(t *testing.T) {
	config := paxos.Seeds{Acceptors: []paxos.NodeID{"acceptor1", "acceptor2", "acceptor3"},
		Learners: []paxos.NodeID{"learner1"}}
	for what, c := range map[string]struct {
		well   string // the nodes that are
		leader int    // the acceptors that the leader hears, -1 without a leader
		want   string
	}{
		"all is well":          {"acceptor1 acceptor2 acceptor3 learner1 proposer1", 3, "Writes and reads work."},
		"one acceptor is dead": {"acceptor1 acceptor2 learner1 proposer1", 2, "Writes and reads work."},
		"two acceptors are dead": {"acceptor1 learner1 proposer1", -1,
			"Nothing can be written, and only stale reads work: 1 of 3 acceptors vote, 2 are needed."},
		"the leader knows of it": {"acceptor1 learner1 proposer1", 1,
			"Nothing can be written, and only stale reads work: 1 of 3"},
		"no learner either": {"acceptor1 proposer1", -1, "Neither writes nor reads work: 1 of 3"},
		"no proposer leads": {"acceptor1 acceptor2 learner1 proposer1", -1,
			"Reads work, but nothing can be written: no proposer leads."},
		"the leader is dead": {"acceptor1 acceptor2 learner1", 3,
			"Reads work, but nothing can be written: no proposer leads."},
		"the leader is cut off": {"acceptor1 acceptor2 learner1 proposer1", 1,
			"Reads work, but nothing can be written: the leader does not reach"},
		"only this node is cut off": {"learner1 proposer1", 3, "Writes and reads work."},
		"no learner": {"acceptor1 acceptor2 proposer1", 3,
			"Nothing can be read, and writes are not confirmed: no learner"},
	} {
		var nodes []pageNode
		for _, id := range []paxos.NodeID{"proposer1", "acceptor1", "acceptor2", "acceptor3", "learner1"} {
			n := pageNode{ID: id, Role: roleOf(id), Class: "warn"}
			if strings.Contains(c.well, string(id)) {
				n.Class = "ok"
			}
			if n.Role == paxos.ProposerRole && c.leader >= 0 {
				n.Leads, n.answering = true, c.leader
			}
			nodes = append(nodes, n)
		}
		if got := serviceSummary(nodes, &config.Unformed().Set); !strings.HasPrefix(got, c.want) {
			t.Errorf("%s: %q, not %q", what, got, c.want)
		}
	}
}

// TestThePageBeginsWithWhetherTheClusterWorks, at a node that has met the others.
func TestThePageBeginsWithWhetherTheClusterWorks(t *testing.T) {
	bothWays(t, testThePageBeginsWithWhetherTheClusterWorks)
}

func testThePageBeginsWithWhetherTheClusterWorks(t *testing.T) {
	w := newTestCluster(t)
	for _, n := range w.all() {
		_, err := w.client.server.parts.Gossip.Join([]string{n.server.parts.Gossip.Address()})
		testutil.Must(t, err)
	}
	shows := func(text string) func() bool {
		return func() bool {
			_, b := w.client.call(t, http.MethodGet, "/", nil, "Accept", browser)
			return strings.Contains(string(b), "</h1>\n<p><strong>"+text)
		}
	}
	testutil.Until(t, "the page says that all works", shows("Writes and reads work.</strong>"))
	w.acceptor.stop()
	testutil.Until(t, "the page says that nothing can be written",
		shows("Nothing can be written, and only stale reads work: 0 of 1 acceptors vote"))
	if _, b := w.client.call(t, http.MethodGet, "/", nil, "Accept", browser); strings.Contains(string(b),
		`<span class="warn">alive`) {
		t.Errorf("who does not answer is called alive: %s", b)
	}
}
