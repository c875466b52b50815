package paxos_test

import (
	"testing"

	"paxos/paxos"
)

func TestLineageExcludesOnlyUnrelatedClusters(t *testing.T) {
	lineage := func(cluster, origin byte) paxos.Lineage {
		return paxos.Lineage{Cluster: paxos.ClusterID{cluster}, Origin: paxos.ClusterID{origin}}
	}
	for _, c := range []struct {
		a, b paxos.Lineage
		want bool
	}{
		{lineage(1, 1), lineage(2, 2), true}, {lineage(3, 1), lineage(4, 2), true},
		{lineage(1, 1), lineage(0, 0), false}, {lineage(1, 1), lineage(2, 1), false}, {lineage(3, 1), lineage(2, 1),
			false},
		{lineage(2, 2), lineage(2, 1), false},
	} {
		if c.a.Excludes(c.b) != c.want || c.b.Excludes(c.a) != c.want {
			t.Errorf("%q excludes %q: want %v", c.a, c.b, c.want)
		}
		if got, err := paxos.ParseLineage(c.b.String()); err != nil || got != c.b {
			t.Errorf("%q parses as %q, %v", c.b, got, err)
		}
	}
	if _, err := paxos.ParseLineage("production"); err == nil {
		t.Error("a name parses as a cluster id")
	}
}
