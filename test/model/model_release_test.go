//go:build release

package model

import (
	"context"
	"testing"
)

// TestSymmetryReductionCoversAllStates compares two searches. The reduced search visits only one of the states that
// differ in the acceptors' names, and counts in Families how many states those stand for. The other visits them all.
func TestSymmetryReductionCoversAllStates(t *testing.T) {
	for name, o := range smallSpaces {
		t.Run(name, func(t *testing.T) {
			reduced := mustSearch(t, o)
			o.NoSymmetry = true
			all := mustSearch(t, o)
			if reduced.Families != all.States || reduced.States >= all.States || reduced.Depth != all.Depth {
				t.Errorf("the searches disagree\nreduced: %+v\nall states: %+v", reduced, all)
			}
		})
	}
}

// TestRunReportsUnexpandedStates stops a run at every possible number of states. The run must be reported as complete
// exactly if no state is left to expand (Frontier).
func TestRunReportsUnexpandedStates(t *testing.T) {
	o := Options{Campaigns: [2]int{1, 0}, Commands: 1, Slots: 1, Window: 1, Workers: 1}
	unbounded, err := Run(context.Background(), o)
	if err != nil || !unbounded.Complete {
		t.Fatalf("the unbounded search is not complete: %+v, %v", unbounded, err)
	}
	for o.States = 1; o.States <= unbounded.States; o.States++ {
		r, err := Run(context.Background(), o)
		if err != nil || r.Complete != (r.Frontier == 0) || r.Complete != (r.StopReason == "") ||
			r.Complete && r.States != unbounded.States {
			t.Errorf("-states %d: %+v, %v", o.States, r, err)
		}
	}
}

func TestSmallSpacesAreCompleteAndDeterministic(t *testing.T) {
	for name, o := range smallSpaces {
		t.Run(name, func(t *testing.T) {
			serial := mustSearch(t, o)
			if !serial.Complete || serial.States < 100 {
				t.Fatalf("want a complete search of at least 100 states: %+v", serial)
			}
			o.Workers = 2
			parallel := mustSearch(t, o)
			if serial.States != parallel.States || serial.Families != parallel.Families ||
				serial.Transitions != parallel.Transitions || serial.Depth != parallel.Depth ||
				serial.Chosen != parallel.Chosen {
				t.Errorf("one worker: %+v\ntwo workers: %+v", serial, parallel)
			}
			t.Logf("%d states (%d without the symmetry reduction), %d transitions, depth %d, %d times chosen",
				serial.States, serial.Families, serial.Transitions, serial.Depth, serial.Chosen)
			if o.Commands > 0 && serial.Chosen == 0 {
				t.Error("nothing was ever chosen")
			}
		})
	}
}

// A role's state may be reached by two paths and recorded as one. Both copies must then behave alike. If the comparison
// of states (dump.go) omitted a field that matters, some step would tell them apart.
func TestEqualNodeStatesBehaveAlike(t *testing.T) {
	for name, o := range map[string]Options{
		"crashes and restarts": {Campaigns: [2]int{2, 1}, Commands: 2, Slots: 2, Crashes: 1, Restarts: 1,
			Heartbeats: true, Finish: true},
		"pages and lives": {Campaigns: [2]int{2, 1}, Commands: 2, Slots: 2, Crashes: 1, Restarts: 1, Pages: true,
			Lives: true},
	} {
		t.Run(name, func(t *testing.T) {
			o.Window, o.Workers, o.States = 2, 1, 300_000
			s := newSearch(o)
			if r := s.run(context.Background()); r.Violation != nil {
				t.Fatal(r.Violation)
			}
			duplicates, compared := s.space.compareEqualRoles(t)
			if duplicates < 100 || compared < 1000 {
				t.Errorf("%d role states were reached in two ways, %d steps were compared: too few",
					duplicates, compared)
			}
			t.Logf("%d role states reached in two ways, %d steps compared", duplicates, compared)
		})
	}
}
