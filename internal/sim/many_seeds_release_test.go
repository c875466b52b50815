//go:build release

package sim

import (
	"testing"
)

// A fault is counted only if it had a target.
func TestEveryMembershipFaultHappensAndHasItsEffect(t *testing.T) {
	var all Counts
	missing := func() (list []string) {
		for _, m := range memberMixture {
			if all.Faults[m.kind] == 0 {
				list = append(list, string(m.kind))
			}
		}
		for what, n := range map[string]int64{
			"a complete change": all.Completed, "a disk healed": all.Healed, "a disk put aside": all.PutAside,
			"a cluster recovered": all.Recovered,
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
		t.Errorf("this did not happen: %q", list)
	}
}
