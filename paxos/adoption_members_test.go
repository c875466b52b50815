package paxos_test

import (
	"testing"

	"paxos/paxos"
)

var ours, theirs = paxos.ClusterID{1}, paxos.ClusterID{2}

func TestNewestConfigurationIsAdoptedWhenEnoughOfItsDisksReportIt(t *testing.T) {
	type answer struct {
		disk     paxos.StoreOf
		standing paxos.Standing
		c        *paxos.Configuration
	}
	votes := func(n int, c *paxos.Configuration) answer { return answer{diskOf(n), paxos.Member, c} }
	twin := answer{paxos.StoreOf{Acceptor: "a1", Store: 99}, paxos.Waiting, complete}
	readsAll := &paxos.Configuration{At: 2, Set: sized(oldSet, 3, 1), Since: 1}
	for name, c := range map[string]struct {
		answers []answer
		want    *paxos.Configuration
	}{
		"a disk that the seeds do not name": {[]answer{votes(1, complete), votes(4, complete)}, complete},
		"one of them lags":                  {[]answer{votes(4, complete), votes(1, initial)}, complete},
		"disks of the one before":           {[]answer{votes(1, decided), votes(3, initial)}, decided},
		"a disk that was replaced":          {[]answer{votes(1, complete), votes(3, initial)}, nil},
		"a disk that waits":                 {[]answer{votes(1, complete), {diskOf(4), paxos.Waiting, complete}}, nil},
		"another disk of a listed id":       {[]answer{votes(2, complete), {twin.disk, paxos.Member, complete}}, nil},
		"a twin that speaks last":           {[]answer{votes(1, complete), twin, votes(2, complete)}, complete},
		"fewer than the larger quorum":      {[]answer{votes(1, readsAll), votes(2, readsAll)}, nil},
	} {
		var a paxos.Adoption
		for _, s := range c.answers {
			a.Hear(three, s.disk.Acceptor, ours,
				paxos.Surveyed{Standing: s.standing, Store: s.disk.Store, Configuration: s.c})
		}
		if a.Configuration != c.want {
			t.Errorf("%s: %+v", name, a.Configuration)
		}
	}
}

func TestNodeWithoutAClusterAsksSeedsDiscoveredNodesAndTheirMembers(t *testing.T) {
	var a paxos.Adoption
	a.Hear(three, "a3", ours, paxos.Surveyed{Standing: paxos.Left, Store: 13, Configuration: complete})
	if got := a.Candidates(three, []paxos.NodeID{"a2", "a7"}); len(got) != 5 || got[3] != "a7" || got[4] != "a4" {
		t.Errorf("%v", got)
	}
}

func TestAKnownConfigurationOnlyGetsNewer(t *testing.T) {
	if new(paxos.Adoption).Take(paxos.ClusterID{}, begun) {
		t.Error("one node's claim was enough to adopt a cluster")
	}
	a := paxos.Adoption{Cluster: ours, Configuration: decided}
	if a.Take(ours, initial) || a.Take(ours, decided) || a.Take(theirs, begun) || !a.ReplacedBy.IsZero() {
		t.Errorf("%+v", a)
	}
	if !a.Take(ours, begun) || !a.IsVoter("a3", 13) || !a.IsVoter("a4", 14) {
		t.Errorf("begun: %+v", a)
	}
	if !a.Hear(three, "a1", ours, paxos.Surveyed{Configuration: complete}) || a.IsVoter("a3", 13) {
		t.Errorf("complete: %+v", a)
	}
	if a.Take(theirs, &paxos.Configuration{At: 99, Instead: []paxos.ClusterID{ours}}) || a.ReplacedBy != theirs {
		t.Errorf("recovered: %+v", a)
	}
}

func TestLaggingNodeIsUpdatedAtOnceAndThenRarely(t *testing.T) {
	a := paxos.Adoption{Cluster: ours, Configuration: decided}
	for _, c := range []struct {
		tick int
		e    paxos.Envelope
		want bool
	}{
		{0, paxos.Envelope{From: "p1", Cluster: ours, At: 5}, false},
		{0, paxos.Envelope{From: "p1", Cluster: theirs}, false},
		{0, paxos.Envelope{From: paxos.Keeper, Cluster: ours}, false},
		{0, paxos.Envelope{From: "p1", Cluster: ours, At: 2}, true},
		{9, paxos.Envelope{From: "p1", Cluster: ours, At: 2}, false},
		{9, paxos.Envelope{From: "p2", Cluster: ours, At: 2}, true},
		{10, paxos.Envelope{From: "p1", Cluster: ours, At: 2}, true},
	} {
		if m, told := a.Tell(&c.e, c.tick, 10); told != c.want || told && m.Configuration != decided {
			t.Errorf("%+v: %v", c, told)
		}
	}
	a.Take(ours, begun)
	if _, told := a.Tell(&paxos.Envelope{From: "p1", Cluster: ours, At: 5}, 11, 10); !told {
		t.Error("the next configuration is not told at once")
	}
}

func TestOtherSeedsAreRefusedOnlyUntilAConfigurationIsInTheLog(t *testing.T) {
	for _, c := range []struct{ own, other paxos.Slot }{{0, 0}, {2, 0}, {0, 2}, {2, 9}} {
		h := paxos.Header{Node: "a1", Cluster: ours, Config: three.Stamp(), At: c.own}
		err := h.Check(paxos.Header{Node: "p1", Cluster: ours, At: c.other}.Envelope("a1", paxos.Prepare{}))
		if (err != nil) != (c.own+c.other == 0) {
			t.Errorf("%+v: %v", c, err)
		}
	}
}

func TestConfigurationOfAnotherClusterReachesOnlyAffectedNodes(t *testing.T) {
	recovered := &paxos.Configuration{At: 99, Instead: []paxos.ClusterID{ours}}
	for name, c := range map[string]struct {
		own, other paxos.ClusterID
		c          *paxos.Configuration
		passes     bool
	}{
		"a node without a cluster": {paxos.ClusterID{}, theirs, complete, true},
		"a node of a replaced one": {ours, theirs, recovered, true},
		"a node of a third one":    {ours, theirs, complete, false},
		"from no cluster":          {ours, paxos.ClusterID{}, recovered, false},
	} {
		e := paxos.Header{Node: "l1", Cluster: c.other, At: c.c.At}.Envelope("a1", paxos.Configured{Configuration: c.c})
		if err := (paxos.Header{Node: "a1", Cluster: c.own}).Check(e); (err == nil) != c.passes {
			t.Errorf("%s: %v", name, err)
		}
	}
}
