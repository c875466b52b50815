//go:build full

package members

import "testing"

func TestTheRulesHaveNoViolation(t *testing.T) {
	for _, s := range soundSpaces(200) {
		if s.long {
			continue
		}
		t.Run(s.name, func(t *testing.T) {
			r := s.run()
			if r.violation != "" {
				t.Fatal(r)
			}
			t.Log(r.states, "states")
		})
	}
}

// With -v this test prints a shortest trace of each bug.
func TestEveryPlantedBugAndLimitIsFound(t *testing.T) {
	for _, s := range append(plantedSpaces(), knownLimits()...) {
		t.Run(s.name, func(t *testing.T) {
			r := s.run()
			if r.violation == "" {
				t.Fatalf("no violation in %d states", r.states)
			}
			t.Log(r)
		})
	}
}

func TestRandomWalksFindABugAfterTwoChanges(t *testing.T) {
	m := chain(6, []int{0, 1, 0, 1, 2}, majorities("abc"), majorities("def"), majorities("gh"))
	m.bug = nextBeforeBegun
	if r := walk(m, shortWalks); r.violation == "" {
		t.Fatalf("no violation in %d steps", r.states)
	}
}

// The bug replaces a disk even if it still votes. A disk that has left does not wait to join again, so this happens
// once, and not endlessly.
func TestReplacementsEndUnlessDisksAreEmptied(t *testing.T) {
	if r := search(&healingModel{bug: healsAVotingDisk}); r.violation != "" {
		t.Fatal(r)
	}
}

// A leader must hear from the old disks before it moves only if Read is greater than Write.
func TestMajoritiesMayMoveWithoutOldDisks(t *testing.T) {
	for _, next := range []string{"abd", "ade", "def", "abcde", "a"} {
		for _, c := range []claim{whenPossible, unlessEverReady} {
			if r := search(election(majorities("abc"), majorities(next), c, movesWithoutOldDisks)); r.violation != "" {
				t.Errorf("to %s: %v", next, r)
			}
		}
	}
}
