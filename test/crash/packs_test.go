//go:build full

package crash

import "testing"

// The test cuts the power at every point of a learner's saves, transfers and imports, with values in packs.
func TestPacksSurviveEveryCrashState(t *testing.T) {
	minimal := bounds{maxExhaustive: 4, samples: 4, recrashEvery: 256, killEvery: 256, damageEvery: 64}
	l := newLifecycle("packs", 0)
	l.afterRecovery = l.afterRecovery[1:] // a transfer after each recovery is left to test/cmd/crash
	sums, failed := exploreLifecycle(&explorer{kind: "packs", bounds: minimal}, l)
	if failed != nil {
		t.Fatal(failed)
	}
	for _, label := range []string{"save", "transfer", "import"} {
		if have := sums[statesKey+": "+label]; have < 20 {
			t.Errorf("only %d states during a %s", have, label)
		}
	}
	t.Log(sums)
}
