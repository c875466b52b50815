//go:build release

package sim

import (
	"testing"
)

// The test simulates random scenarios whose members change, until each kind of membership fault and each effect has
// been counted. A fault is counted only if it had a target. Objections are the violations that a run has found.
func TestEveryMembershipFaultHappensAndHasItsEffect(t *testing.T) {
	var all Counts
	missing := func() (list []string) {
		for _, m := range memberFaultWeights {
			if all.Faults[m.kind] == 0 {
				list = append(list, string(m.kind))
			}
		}
		for what, n := range map[string]int64{
			"a complete change": all.CompletedChanges, "a disk healed": all.DisksHealed,
			"a damaged disk restarted blank": all.DisksPutAside,
			"a cluster recovered":            all.ClustersRecovered,
		} {
			if n == 0 {
				list = append(list, what)
			}
		}
		return list
	}
	for seed := uint64(1); seed <= 200 && len(missing()) > 0; seed++ {
		s := DrawChanging(seed)
		r := Run(&s, nil)
		if len(r.Objections) > 0 {
			t.Fatalf("seed %d: %v", seed, r.Objections[0])
		}
		all.Add(r.Counts)
	}
	if list := missing(); len(list) > 0 {
		t.Errorf("these faults and effects never occurred: %q", list)
	}
}
