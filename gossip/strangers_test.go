package gossip

import (
	"slices"
	"strings"
	"testing"
	"time"

	"paxos/paxos"
	"paxos/test/support/testutil"
)

var (
	clusterA = paxos.Lineage{Cluster: paxos.ClusterID{0xa}, Origin: paxos.ClusterID{0xa}}
	clusterB = paxos.Lineage{Cluster: paxos.ClusterID{0xb}, Origin: paxos.ClusterID{0xb}}
)

// startInCluster starts an acceptor of the given cluster, and returns it with its log.
func startInCluster(t *testing.T, cluster paxos.Lineage, id paxos.NodeID, seeds ...string) (*Gossip, *recordingLog) {
	t.Helper()
	log, o := &recordingLog{}, testOptions(id, paxos.AcceptorRole, "127.0.0.1:4001", seeds...)
	o.Lineage, o.Log = cluster, log
	return startNode(t, o), log
}

// seesOnly reports whether the members of g are exactly these processes.
func seesOnly(g *Gossip, processes ...*Gossip) bool {
	members := g.Members()
	return len(members) == len(processes) && !slices.ContainsFunc(processes, func(p *Gossip) bool {
		return !slices.ContainsFunc(members, func(m Member) bool { return m.Gossip == p.Address() })
	})
}

func TestNodeOfAnotherClusterIsReportedAndReplacesNoMember(t *testing.T) {
	t.Parallel()
	a1, logA := startInCluster(t, clusterA, "a1")
	a2, _ := startInCluster(t, clusterA, "a2", a1.Address())
	b2, _ := startInCluster(t, clusterB, "a2")
	b1, logB := startInCluster(t, clusterB, "a1", b2.Address(), a1.Address())
	testutil.Until(t, "each side names the other, and has found its own members", func() bool {
		return logA.has("warn", "stranger a1 at "+b1.Address(), clusterB.String()) &&
			logB.has("warn", "stranger a1 at "+a1.Address(), clusterA.String()) &&
			seesOnly(a1, a1, a2) && seesOnly(b1, b1, b2)
	})
	if want := (Stranger{"a1", clusterA.Cluster, a1.Address(), true}); !slices.Contains(b1.Strangers(), want) {
		t.Errorf("strangers %v lack %v", b1.Strangers(), want)
	}
	for _, g := range []*Gossip{a1, a2, b1, b2} {
		if n := g.list.NumMembers(); n > 2 {
			t.Errorf("memberlist at %s has %d members", g.Address(), n)
		}
	}
}

func TestProcessWithoutClusterJoinsTheClusterOfMostSeeds(t *testing.T) {
	t.Parallel()
	a1, _ := startInCluster(t, clusterA, "a1")
	a2, _ := startInCluster(t, clusterA, "a2", a1.Address())
	b1, _ := startInCluster(t, clusterB, "a1")
	blank, _ := startInCluster(t, paxos.Lineage{}, "a3", b1.Address(), a1.Address(), a2.Address())
	testutil.Until(t, "it joins the first cluster", func() bool {
		return blank.Lineage() == clusterA && seesOnly(blank, a1, a2, blank) && seesOnly(a1, a1, a2, blank)
	})
	undecided, log := startInCluster(t, paxos.Lineage{}, "a4", b1.Address(), a1.Address())
	testutil.Until(t, "it names both clusters", func() bool {
		return log.has("warn", "joining no cluster", clusterA.String(), clusterB.String())
	})
	if !seesOnly(undecided, undecided) || !seesOnly(b1, b1) || memberState(a1, "a4") != "" {
		t.Errorf("the undecided process sees %v, and its seeds see %v and %v; want no contact",
			undecided.Members(), a1.Members(), b1.Members())
	}
}

func TestSetClusterSpreadsToPeersAndKeepsTheOrigin(t *testing.T) {
	t.Parallel()
	all := startThreeNodes(t)
	all[2].SetCluster(clusterA.Cluster) // all[2] is not a seed of any node
	testutil.Until(t, "the others adopt the cluster",
		func() bool { return all[0].Lineage() == clusterA && all[1].Lineage() == clusterA })
	all[0].SetCluster(clusterB.Cluster)
	recovered := all[0].Lineage()
	if recovered.Cluster != clusterB.Cluster || recovered.Origin != clusterA.Cluster {
		t.Fatalf("after a recovery: %v", recovered)
	}
	late, _ := startInCluster(t, recovered, "a9", all[1].Address())
	testutil.Until(t, "nodes with the old and the new cluster id see each other",
		func() bool { return seesOnly(all[2], append(all, late)...) })
}

func TestProcessWithoutClusterJoinsTheClusterThatContactsIt(t *testing.T) {
	t.Parallel()
	blank, _ := startInCluster(t, paxos.Lineage{}, "a1")
	survivor, _ := startInCluster(t, clusterA, "a2")
	_, _ = survivor.Join([]string{blank.Address()}) // this join is refused, and not repeated
	testutil.Until(t, "the blank process calls back", func() bool { return seesOnly(survivor, survivor, blank) })
}

func TestRememberedAddressIsJoinedLikeASeed(t *testing.T) {
	t.Parallel()
	a1, _ := startInCluster(t, clusterA, "a1")
	o := testOptions("a2", paxos.AcceptorRole, "127.0.0.1:4002")
	o.Lineage, o.Remembered = clusterA, []string{a1.Address()}
	a2 := startNode(t, o)
	testutil.Until(t, "they find each other", func() bool { return seesOnly(a1, a1, a2) && seesOnly(a2, a1, a2) })
}

// The choosing process is m1, at the address "own". Its seeds are s2 and s3, where it expects m2 and m3. answers has
// the cluster with which each seed answered. A sighting is a process of some cluster that m1 has seen, and a caller is
// such a process that contacted m1 without being a seed.
func TestChooseCluster(t *testing.T) {
	type answers = map[string]paxos.Lineage
	seen := func(cluster paxos.Lineage, id paxos.NodeID, address string) sighting {
		return sighting{meta: metadata{ID: id, Lineage: cluster}, address: address}
	}
	none, sameName := paxos.Lineage{}, seen(clusterA, "m1", "elsewhere")
	for name, c := range map[string]struct {
		answers   answers
		sightings []sighting
		want      paxos.Lineage
		why       string
	}{
		"nobody":                  {nil, nil, none, ""},
		"one seed":                {answers{"s2": clusterA}, nil, clusterA, ""},
		"a tie":                   {answers{"s2": clusterA, "s3": clusterB}, nil, none, "answers at s3"},
		"a tie, one has our name": {answers{"s2": clusterA, "s3": clusterB}, []sighting{sameName}, clusterB, ""},
		"one seed has our name": {answers{"s2": clusterA}, []sighting{sameName}, none,
			"has its own m1 at elsewhere"},
		"all seeds have our name":  {answers{"s2": clusterA, "s3": clusterA}, []sighting{sameName}, clusterA, ""},
		"our own predecessor":      {answers{"s2": clusterA}, []sighting{seen(clusterA, "m1", "own")}, clusterA, ""},
		"a seed has moved":         {answers{"s2": clusterA}, []sighting{seen(clusterA, "m3", "new")}, clusterA, ""},
		"a seed and a caller":      {answers{"s2": clusterA}, []sighting{seen(clusterB, "m9", "x")}, clusterA, ""},
		"a caller":                 {nil, []sighting{seen(clusterB, "m9", "x")}, clusterB, ""},
		"a caller named as a seed": {nil, []sighting{seen(clusterB, "m2", "x")}, none, "has its own m2 at x"},
		"two callers":              {nil, []sighting{sameName, seen(clusterB, "m9", "y")}, clusterB, ""},
	} {
		e := clusterChoice{seeds: []string{"s2", "s3"}, seedNames: []paxos.NodeID{"m2", "m3"}, answers: c.answers,
			sightings: c.sightings, knownAddresses: map[paxos.NodeID][]string{"m1": {"own"}}, self: "m1"}
		if got, why := e.choose(); got != c.want || !strings.Contains(why, c.why) {
			t.Errorf("%s: chose %q (%s), want %q (%s)", name, got, why, c.want, c.why)
		}
	}
}

// After a power failure, the proposers may meet a blank process with a member's name before they meet their cluster.
func TestBlankProcessWithAMembersNameBlocksNoOtherNode(t *testing.T) {
	member := sighting{meta: metadata{ID: "a6", Lineage: clusterA}, address: "moved"}
	for _, c := range []struct {
		self      paxos.NodeID
		answering int
		want      paxos.Lineage
	}{{"p1", 2, clusterA}, {"p1", 1, clusterA}, {"a6", 2, paxos.Lineage{}}, {"a6", 3, clusterA}} {
		e := clusterChoice{self: c.self, seeds: []string{"s1", "s2", "s3", "s4", "s5"},
			answers:   map[string]paxos.Lineage{},
			sightings: []sighting{member}, knownAddresses: map[paxos.NodeID][]string{"p1": {"x"}, "a6": {"blank"}}}
		for _, seed := range e.seeds[:c.answering] {
			e.answers[seed] = clusterA
		}
		if got, why := e.choose(); got != c.want {
			t.Errorf("%s with %d seeds chose %q (%s), want %q", c.self, c.answering, got, why, c.want)
		}
	}
}

func TestMetadataCarriesLineageAndHint(t *testing.T) {
	hint := Hint{"p1", paxos.Ballot{Number: 7, Proposer: "p1", Start: 9}}
	m := metadata{ID: "p1", Role: paxos.ProposerRole, REST: "127.0.0.1:3001", Hint: hint,
		Lineage: paxos.Lineage{Cluster: clusterB.Cluster, Origin: clusterA.Cluster}}
	if got, err := decodeMetadata(m.encode()); err != nil || got != m {
		t.Errorf("decoded %+v, %v", got, err)
	}
}

func TestRosterOfAnotherClusterIsIgnored(t *testing.T) {
	var theirs, ours roster
	now := time.Now()
	theirs.update("client1", rosterEntry{"http://stranger", now})
	if ours.merge(theirs.encode(clusterB, now), clusterA, now) ||
		!ours.merge(theirs.encode(clusterA, now), clusterA, now) {
		t.Errorf("the roster of etcd members is %v, want only that of our own cluster merged", ours.all())
	}
}
