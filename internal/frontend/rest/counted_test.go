package rest

import (
	"net/http"
	"strings"
	"testing"

	"paxos/acceptor"
	"paxos/client"
	"paxos/paxos"
)

func TestJudgeCountBelievesWhoeverRefusesTheDisk(t *testing.T) {
	ours, other := paxos.ClusterID{1}, paxos.ClusterID{2}
	learner := func(cluster paxos.ClusterID, standing paxos.Standing) *client.Membership {
		disk := client.SeenDisk{StoreOf: paxos.StoreOf{Acceptor: "acceptor1", Store: 7}, Standing: standing,
			Why: "went back"}
		return &client.Membership{Cluster: cluster, Configuration: &paxos.Configuration{At: 2},
			Disks: []client.SeenDisk{disk}}
	}
	proposer := func(cluster paxos.ClusterID, cloned string) *proposerHealth {
		p := &proposerHealth{Cluster: cluster}
		p.State.Acceptors = []client.Seen{{Node: "acceptor2", Cloned: "another"}, {Node: "acceptor1", Cloned: cloned}}
		return p
	}
	for name, c := range map[string]struct {
		learner   *client.Membership
		proposer  *proposerHealth
		confirmed bool
		refusal   string
	}{
		"nobody answers":            {},
		"all is well":               {learner(ours, paxos.Member), proposer(ours, ""), true, ""},
		"a learner refuses":         {learner(ours, paxos.Mute), proposer(ours, ""), true, "went back"},
		"only a proposer refuses":   {learner(ours, paxos.Member), proposer(ours, "two of it"), true, "two of it"},
		"another cluster":           {learner(other, paxos.Member), proposer(other, ""), false, other.String()},
		"a proposer is out of date": {learner(ours, paxos.Member), proposer(other, "two of it"), true, ""},
	} {
		got := judgeCount("acceptor1", &acceptor.Status{Cluster: ours, Store: 7}, []*client.Membership{c.learner},
			[]*proposerHealth{c.proposer})
		if got.confirmed != c.confirmed || !strings.Contains(got.refusal, c.refusal) ||
			(got.refusal == "") != (c.refusal == "") {
			t.Errorf("%s: %+v", name, got)
		}
	}
}

func TestInitWaitsForTheListedLearners(t *testing.T) {
	bothWays(t, func(t *testing.T) {
		n := start(t, newBook(), "acceptor1")
		r, b := n.call(t, http.MethodPost, "/init", nil)
		wantProblem(t, "without its learner", r, b, http.StatusServiceUnavailable, "learner1", "paxosctl recover")
		if status, b := n.post(t, "/init?force", ""); status != http.StatusOK || !strings.Contains(string(b), "done") {
			t.Errorf("by force: %d %s", status, b)
		}
		if status, b := n.post(t, "/init", ""); status != http.StatusOK || !strings.Contains(string(b), "already") {
			t.Errorf("once more: %d %s", status, b)
		}
	})
}
