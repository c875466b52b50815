//go:build full

package crash

import "testing"

func TestPacksSurviveEveryCrashState(t *testing.T) {
	least := bounds{whole: 4, some: 4, again: 256, kills: 256, harms: 64}
	l := birth("packs", 0)
	l.after = l.after[1:] // a transfer after each recovery is left to test/cmd/crash
	sums, failed := exploreLife(&explorer{kind: "packs", bounds: least}, l)
	if failed != nil {
		t.Fatal(failed)
	}
	for _, label := range []string{"save", "transfer", "import"} {
		if have := sums[states+": "+label]; have < 20 {
			t.Errorf("only %d states during a %s", have, label)
		}
	}
	t.Log(sums)
}
