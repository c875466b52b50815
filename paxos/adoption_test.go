package paxos_test

import (
	"slices"
	"testing"

	"paxos/paxos"
)

// A node adopts a cluster when a quorum of acceptors report it. Adoption.Hear takes one acceptor's survey reply, and
// reports whether the node adopted a configuration. threeSeeds, the acceptors in the node's settings, are a1 to a3.

var memberDisks = []paxos.StoreOf{{Acceptor: "a1", Store: 11}, {Acceptor: "a2", Store: 12}, {Acceptor: "a3", Store: 13}}

func memberReply(stores []paxos.StoreOf) paxos.Surveyed {
	return paxos.Surveyed{Standing: paxos.Member, Stores: stores}
}

func TestClusterIsAdoptedOnceAQuorumReportsIt(t *testing.T) {
	x := paxos.ClusterID{1}
	var a paxos.Adoption
	for range 2 {
		if a.Hear(threeSeeds, "a2", x, memberReply(memberDisks)) || a.Done() {
			t.Fatal("one acceptor, heard twice, made a quorum")
		}
	}
	if a.IsVoter("a1", 11) {
		t.Error("a disk is a voter before a cluster is adopted")
	}
	if !a.Hear(threeSeeds, "a3", x, memberReply(memberDisks)) || !a.Done() || a.Cluster != x ||
		!slices.Equal(a.Configuration.Disks, memberDisks) {
		t.Fatalf("after the reports of a quorum, the adoption is %+v", a)
	}
	if a.Hear(threeSeeds, "a1", x, memberReply(memberDisks)) {
		t.Error("it was adopted a second time")
	}
	for _, c := range []struct {
		id    paxos.NodeID
		store paxos.StoreID
		want  bool
	}{{"a1", 11, true}, {"a3", 13, true}, {"a1", 12, false}, {"a1", 0, false}, {"a4", 0, false}, {"p1", 11, false}, {"", 0, false}} {
		if a.IsVoter(c.id, c.store) != c.want {
			t.Errorf("%s with store %d votes: %v", c.id, c.store, !c.want)
		}
	}
}

func TestAnAdoptedClusterStays(t *testing.T) {
	x, y := paxos.ClusterID{1}, paxos.ClusterID{2}
	others := []paxos.StoreOf{{Acceptor: "a1", Store: 21}, {Acceptor: "a2", Store: 22}, {Acceptor: "a3", Store: 23}}
	var a paxos.Adoption
	a.Hear(threeSeeds, "a1", x, memberReply(memberDisks))
	a.Hear(threeSeeds, "a2", x, memberReply(memberDisks))
	for _, id := range threeSeeds.Acceptors {
		if a.Hear(threeSeeds, id, y, memberReply(others)) {
			t.Error("another cluster took its place")
		}
	}
	if a.Cluster != x || !a.IsVoter("a3", 13) || a.IsVoter("a3", 23) {
		t.Errorf("adoption = %+v, want the first cluster and its disks", a)
	}
}

func TestAdoptionCountsOnlyReportsOfMembers(t *testing.T) {
	x, y := paxos.ClusterID{1}, paxos.ClusterID{2}
	for _, c := range []struct {
		name    string
		from    paxos.NodeID
		cluster paxos.ClusterID
		m       paxos.Surveyed
	}{
		{"a stranger", "a9", x, memberReply(memberDisks)},
		{"a learner", "l1", x, memberReply(memberDisks)},
		{"no cluster", "a2", paxos.ClusterID{}, memberReply(memberDisks)},
		{"a forming acceptor", "a2", x, paxos.Surveyed{Standing: paxos.Forming, Stores: memberDisks}},
		{"a mute acceptor", "a2", x, paxos.Surveyed{Standing: paxos.Mute, Stores: memberDisks}},
		{"no stores", "a2", x, memberReply(nil)},
		{"one store missing", "a2", x, memberReply(memberDisks[:2])},
		{"a store of an unknown acceptor", "a2", x,
			memberReply([]paxos.StoreOf{memberDisks[0], memberDisks[1], {Acceptor: "a9", Store: 19}})},
		{"a store without an id", "a2", x, memberReply([]paxos.StoreOf{memberDisks[0], memberDisks[1],
			{Acceptor: "a3"}})},
		{"other stores", "a2", x, memberReply([]paxos.StoreOf{memberDisks[0], memberDisks[1],
			{Acceptor: "a3", Store: 99}})},
		{"another cluster with the same stores", "a2", y, memberReply(memberDisks)},
	} {
		var a paxos.Adoption
		a.Hear(threeSeeds, "a1", x, memberReply(memberDisks))
		if a.Hear(threeSeeds, c.from, c.cluster, c.m) || a.Done() {
			t.Errorf("%s was counted", c.name)
		}
		if !a.Hear(threeSeeds, "a3", x, memberReply(memberDisks)) || a.Cluster != x {
			t.Errorf("after %s, a quorum's reports no longer adopt the cluster", c.name)
		}
	}
}

func TestAdoptionCountsOnlyEachAcceptorsLastReport(t *testing.T) {
	x := paxos.ClusterID{1}
	others := []paxos.StoreOf{{Acceptor: "a1", Store: 21}, {Acceptor: "a2", Store: 22}, {Acceptor: "a3", Store: 23}}
	var a paxos.Adoption
	a.Hear(threeSeeds, "a1", x, memberReply(others))
	a.Hear(threeSeeds, "a1", x, memberReply(memberDisks))
	if a.Hear(threeSeeds, "a2", x, memberReply(others)) {
		t.Error("an acceptor's earlier report still counted")
	}
	if !a.Hear(threeSeeds, "a2", x, memberReply(memberDisks)) {
		t.Error("the latest reports of both acceptors were not counted")
	}
}

func TestOneAcceptorIsAQuorumOfOne(t *testing.T) {
	one := paxos.Seeds{Acceptors: []paxos.NodeID{"a1"}}
	var a paxos.Adoption
	if !a.Hear(one, "a1", paxos.ClusterID{1}, memberReply(memberDisks[:1])) {
		t.Error("not adopted")
	}
}
