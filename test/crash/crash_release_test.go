//go:build release

package crash

import "testing"

// TestFixedLifecyclesCoverEveryKindOfOperation crashes the handwritten lifecycles (sequences of disk operations) of
// seed 0. Each kind of operation that the totals count must really have been in progress during a power cut, and each
// result of recovering a damaged disk must occur.
func TestFixedLifecyclesCoverEveryKindOfOperation(t *testing.T) {
	want := map[string]map[string]int64{
		"acceptor": {"start": 50, "identity": 50, "journal": 500, "truncation": 100},
		"learner":  {"start": 50, "identity": 10, "snapshot": 300, "transfer": 100},
	}
	verdicts := map[string][]verdict{"acceptor": {refusedDisk, lastBatchLost},
		"learner": {sameState, refusedDisk, refusedFile}}
	for kind, labels := range want {
		sums, failed := explore(&explorer{kind: kind, bounds: smallBounds})
		if failed != nil {
			t.Fatal(failed)
		}
		for label, n := range labels {
			if have := sums[statesKey+": "+label]; have < n {
				t.Errorf("%s: %d states while %s, want %d", kind, have, label, n)
			}
		}
		for _, v := range verdicts[kind] {
			if sums[damagedKey+": "+string(v)] == 0 {
				t.Errorf("%s: no damaged disk had the result %q", kind, v)
			}
		}
		if sums[distinctKey] < 500 || sums[statesKey] < sums[distinctKey] {
			t.Errorf("%s: %d distinct of %d states", kind, sums[distinctKey], sums[statesKey])
		}
		t.Log(kind, sums)
	}
}

func TestLifecycleOfASeedIsDeterministic(t *testing.T) {
	for _, kind := range jobOrder {
		first, _ := explore(&explorer{kind: kind, seed: 5, bounds: bounds{4, 4, 16, 16, 64}})
		second, _ := explore(&explorer{kind: kind, seed: 5, bounds: bounds{4, 4, 16, 16, 64}})
		for name, n := range first {
			if second[name] != n {
				t.Errorf("%s: %d %s in the first run, and %d in the second", kind, n, name, second[name])
			}
		}
	}
}
