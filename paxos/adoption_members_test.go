package paxos_test

import (
	"testing"

	"paxos/paxos"
)

// These tests use the four stages of one change of members, in which the acceptor a4 replaces a3 (members_test.go).
// initialConfig has a1, a2 and a3. decidedConfig (slot 5) and begunConfig (slot 7) have the new members, and still list
// the old ones. completeConfig (slot 9) has only a1, a2 and a4. threeSeeds, the acceptors in a node's settings, are a1
// to a3. The disk of a<n> has the id 10+n. A field At is the slot of the newest configuration that a node knows.

var ourCluster, otherCluster = paxos.ClusterID{1}, paxos.ClusterID{2}

func TestNewestConfigurationIsAdoptedWhenEnoughOfItsDisksReportIt(t *testing.T) {
	type answer struct {
		disk     paxos.StoreOf
		standing paxos.Standing
		c        *paxos.Configuration
	}
	fromMember := func(n int, c *paxos.Configuration) answer { return answer{diskOf(n), paxos.Member, c} }
	duplicate := answer{paxos.StoreOf{Acceptor: "a1", Store: 99}, paxos.Waiting, completeConfig}
	readQuorumOfThree := &paxos.Configuration{At: 2, Set: withQuorums(oldSet, 3, 1), Since: 1}
	for name, c := range map[string]struct {
		answers []answer
		want    *paxos.Configuration
	}{
		"a disk that the seeds do not name": {[]answer{fromMember(1, completeConfig), fromMember(4, completeConfig)},
			completeConfig},
		"one disk has an old configuration": {[]answer{fromMember(4, completeConfig), fromMember(1, initialConfig)},
			completeConfig},
		"old disks during a change": {[]answer{fromMember(1, decidedConfig), fromMember(3, initialConfig)},
			decidedConfig},
		"a disk that was replaced": {[]answer{fromMember(1, completeConfig), fromMember(3, initialConfig)},
			nil},
		"a disk that waits": {[]answer{fromMember(1, completeConfig),
			{diskOf(4), paxos.Waiting, completeConfig}}, nil},
		"another disk of a listed id": {[]answer{fromMember(2, completeConfig),
			{duplicate.disk, paxos.Member, completeConfig}}, nil},
		"a second process with one id": {[]answer{fromMember(1, completeConfig), duplicate,
			fromMember(2, completeConfig)}, completeConfig},
		"fewer than the larger quorum": {[]answer{fromMember(1, readQuorumOfThree),
			fromMember(2, readQuorumOfThree)}, nil},
	} {
		var a paxos.Adoption
		for _, s := range c.answers {
			a.Hear(threeSeeds, s.disk.Acceptor, ourCluster,
				paxos.Surveyed{Standing: s.standing, Store: s.disk.Store, Configuration: s.c})
		}
		if a.Configuration != c.want {
			t.Errorf("%s: adopted %+v, want %+v", name, a.Configuration, c.want)
		}
	}
}

func TestNodeWithoutAClusterAsksSeedsDiscoveredNodesAndTheirMembers(t *testing.T) {
	var a paxos.Adoption
	a.Hear(threeSeeds, "a3", ourCluster, paxos.Surveyed{Standing: paxos.Left, Store: 13, Configuration: completeConfig})
	if got := a.Candidates(threeSeeds, []paxos.NodeID{"a2", "a7"}); len(got) != 5 || got[3] != "a7" || got[4] != "a4" {
		t.Errorf("Candidates = %v, want the seeds, then a7 and a4", got)
	}
}

func TestAKnownConfigurationOnlyGetsNewer(t *testing.T) {
	if new(paxos.Adoption).Take(paxos.ClusterID{}, begunConfig) {
		t.Error("one node's claim was enough to adopt a cluster")
	}
	a := paxos.Adoption{Cluster: ourCluster, Configuration: decidedConfig}
	if a.Take(ourCluster, initialConfig) || a.Take(ourCluster, decidedConfig) || a.Take(otherCluster, begunConfig) ||
		!a.ReplacedBy.IsZero() {
		t.Errorf("took a configuration that is not newer, or of another cluster: %+v", a)
	}
	if !a.Take(ourCluster, begunConfig) || !a.IsVoter("a3", 13) || !a.IsVoter("a4", 14) {
		t.Errorf("begun: %+v", a)
	}
	if !a.Hear(threeSeeds, "a1", ourCluster, paxos.Surveyed{Configuration: completeConfig}) || a.IsVoter("a3", 13) {
		t.Errorf("complete: %+v", a)
	}
	if a.Take(otherCluster, &paxos.Configuration{At: 99, Instead: []paxos.ClusterID{ourCluster}}) ||
		a.ReplacedBy != otherCluster {
		t.Errorf("recovered: %+v", a)
	}
}

func TestLaggingNodeIsUpdatedAtOnceAndThenRarely(t *testing.T) {
	a := paxos.Adoption{Cluster: ourCluster, Configuration: decidedConfig}
	for _, c := range []struct {
		tick int
		e    paxos.Envelope
		want bool
	}{
		{0, paxos.Envelope{From: "p1", Cluster: ourCluster, At: 5}, false},
		{0, paxos.Envelope{From: "p1", Cluster: otherCluster}, false},
		{0, paxos.Envelope{From: paxos.Keeper, Cluster: ourCluster}, false},
		{0, paxos.Envelope{From: "p1", Cluster: ourCluster, At: 2}, true},
		{9, paxos.Envelope{From: "p1", Cluster: ourCluster, At: 2}, false},
		{9, paxos.Envelope{From: "p2", Cluster: ourCluster, At: 2}, true},
		{10, paxos.Envelope{From: "p1", Cluster: ourCluster, At: 2}, true},
	} {
		if m, due := a.Tell(&c.e, c.tick, 10); due != c.want || due && m.Configuration != decidedConfig {
			t.Errorf("%+v: Tell returned a message = %v", c, due)
		}
	}
	a.Take(ourCluster, begunConfig)
	if _, due := a.Tell(&paxos.Envelope{From: "p1", Cluster: ourCluster, At: 5}, 11, 10); !due {
		t.Error("the next configuration is not sent at once")
	}
}

func TestOtherSeedsAreRefusedOnlyUntilAConfigurationIsInTheLog(t *testing.T) {
	for _, c := range []struct{ own, other paxos.Slot }{{0, 0}, {2, 0}, {0, 2}, {2, 9}} {
		h := paxos.Header{Node: "a1", Cluster: ourCluster, Config: threeSeeds.Stamp(), At: c.own}
		err := h.Check(paxos.Header{Node: "p1", Cluster: ourCluster, At: c.other}.Envelope("a1", paxos.Prepare{}))
		if (err != nil) != (c.own+c.other == 0) {
			t.Errorf("%+v: %v", c, err)
		}
	}
}

func TestConfigurationOfAnotherClusterReachesOnlyAffectedNodes(t *testing.T) {
	recovered := &paxos.Configuration{At: 99, Instead: []paxos.ClusterID{ourCluster}}
	for name, c := range map[string]struct {
		own, other paxos.ClusterID
		c          *paxos.Configuration
		passes     bool
	}{
		"a node without a cluster":       {paxos.ClusterID{}, otherCluster, completeConfig, true},
		"a node of a replaced cluster":   {ourCluster, otherCluster, recovered, true},
		"a node of an unrelated cluster": {ourCluster, otherCluster, completeConfig, false},
		"from no cluster":                {ourCluster, paxos.ClusterID{}, recovered, false},
	} {
		e := paxos.Header{Node: "l1", Cluster: c.other, At: c.c.At}.Envelope("a1", paxos.Configured{Configuration: c.c})
		if err := (paxos.Header{Node: "a1", Cluster: c.own}).Check(e); (err == nil) != c.passes {
			t.Errorf("%s: %v", name, err)
		}
	}
}
