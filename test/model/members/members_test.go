//go:build full

package members

import "testing"

// A space is an abstract model of a change of members, with bounds. These spaces follow the correct rules.
func TestTheRulesHaveNoViolation(t *testing.T) {
	for _, s := range correctSpaces(200) {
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

// Each planted bug, and each known limit of the rules, must lead to a violation. With -v this test prints a shortest
// trace of each.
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

// The model has 6 slots, five ballots and three configurations, whose acceptors are named by letters. The bug allows a
// second change before the first has taken effect.
func TestRandomWalksFindABugAfterTwoChanges(t *testing.T) {
	m := configChain(6, []int{0, 1, 0, 1, 2}, majorities("abc"), majorities("def"), majorities("gh"))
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

// Before a leader moves to a new configuration, it checks that enough old acceptors (disks) answer. That check is
// needed only if the read quorum is larger than the write quorum, so with majorities it may be skipped.
func TestMajoritiesMayMoveWithoutOldDisks(t *testing.T) {
	for _, next := range []string{"abd", "ade", "def", "abcde", "a"} {
		for _, c := range []progressClaim{whenPossible, unlessEverReady} {
			if r := search(newElectionModel(majorities("abc"), majorities(next), c,
				movesWithoutOldDisks)); r.violation != "" {
				t.Errorf("to %s: %v", next, r)
			}
		}
	}
}
