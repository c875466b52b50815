package routes

import (
	"strings"
	"testing"

	"paxos/acceptor"
	"paxos/client/api"
	"paxos/paxos"
)

// An acceptor asks the learners and proposers whether they count its votes. A learner refuses a disk by listing it as
// mute, and a proposer by listing it as cloned.
func TestVoteStatusTrustsAnyNodeThatRefusesTheDisk(t *testing.T) {
	ours, other := paxos.ClusterID{1}, paxos.ClusterID{2}
	learner := func(cluster paxos.ClusterID, standing paxos.Standing) *api.Membership {
		disk := api.SeenDisk{StoreOf: paxos.StoreOf{Acceptor: "acceptor1", Store: 7}, Standing: standing,
			Why: "went back"}
		return &api.Membership{Cluster: cluster, Configuration: &paxos.Configuration{At: 2},
			Disks: []api.SeenDisk{disk}}
	}
	proposer := func(cluster paxos.ClusterID, cloned string) *proposerHealth {
		p := &proposerHealth{Cluster: cluster}
		p.State.Acceptors = []api.Seen{{Node: "acceptor2", Cloned: "another"}, {Node: "acceptor1", Cloned: cloned}}
		return p
	}
	for name, c := range map[string]struct {
		learner   *api.Membership
		proposer  *proposerHealth
		confirmed bool
		refusal   string
	}{
		"nobody answers":            {},
		"all is well":               {learner(ours, paxos.Member), proposer(ours, ""), true, ""},
		"a learner refuses":         {learner(ours, paxos.Mute), proposer(ours, ""), true, "went back"},
		"only a proposer refuses":   {learner(ours, paxos.Member), proposer(ours, "is a copy"), true, "is a copy"},
		"another cluster":           {learner(other, paxos.Member), proposer(other, ""), false, other.String()},
		"a proposer is out of date": {learner(ours, paxos.Member), proposer(other, "is a copy"), true, ""},
	} {
		got := deriveVoteStatus("acceptor1", &acceptor.Status{Cluster: ours, Store: 7}, []*api.Membership{c.learner},
			[]*proposerHealth{c.proposer})
		if got.confirmed != c.confirmed || !strings.Contains(got.refusal, c.refusal) ||
			(got.refusal == "") != (c.refusal == "") {
			t.Errorf("%s: status = %+v, want confirmed = %v and refusal %q", name, got, c.confirmed, c.refusal)
		}
	}
}
