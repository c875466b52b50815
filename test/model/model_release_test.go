//go:build release

package model

import (
	"context"
	"testing"
)

// TestSymmetryReductionCoversAllStates compares two searches. One shares a state machine among the three acceptors,
// and groups states that differ only in their names. The other has three separate acceptors.
func TestSymmetryReductionCoversAllStates(t *testing.T) {
	for name, o := range smallSpaces {
		t.Run(name, func(t *testing.T) {
			families := mustSearch(t, o)
			o.AsIs = true
			all := mustSearch(t, o)
			if families.Families != all.States || families.States >= all.States || families.Depth != all.Depth {
				t.Errorf("families: %+v\nall: %+v", families, all)
			}
		})
	}
}

// TestRunReportsUnexpandedStates stops a run at every possible number of states.
func TestRunReportsUnexpandedStates(t *testing.T) {
	o := Options{Campaigns: [2]int{1, 0}, Commands: 1, Slots: 1, Window: 1, Workers: 1}
	whole, err := Run(context.Background(), o)
	if err != nil || !whole.Complete {
		t.Fatalf("%+v, %v", whole, err)
	}
	for o.States = 1; o.States <= whole.States; o.States++ {
		r, err := Run(context.Background(), o)
		if err != nil || r.Complete != (r.Frontier == 0) || r.Complete != (r.Why == "") || r.Complete && r.States != whole.States {
			t.Errorf("-states %d: %+v, %v", o.States, r, err)
		}
	}
}

func TestSmallSpacesAreCompleteAndDeterministic(t *testing.T) {
	for name, o := range smallSpaces {
		t.Run(name, func(t *testing.T) {
			one := mustSearch(t, o)
			if !one.Complete || one.States < 100 {
				t.Fatalf("%+v", one)
			}
			o.Workers = 2
			two := mustSearch(t, o)
			if one.States != two.States || one.Families != two.Families || one.Transitions != two.Transitions || one.Depth != two.Depth || one.Chosen != two.Chosen {
				t.Errorf("one worker: %+v\ntwo workers: %+v", one, two)
			}
			t.Logf("%d states for %d, %d transitions, depth %d, %d times chosen", one.States, one.Families, one.Transitions, one.Depth, one.Chosen)
			if o.Commands > 0 && one.Chosen == 0 {
				t.Error("nothing was ever chosen")
			}
		})
	}
}

// A node's state may be reached by two paths and recorded as one. Both copies must then behave alike. If the comparison
// omitted a field that matters, some step would tell them apart.
func TestEqualNodeStatesBehaveAlike(t *testing.T) {
	for name, o := range map[string]Options{
		"crashes and restarts": {Campaigns: [2]int{2, 1}, Commands: 2, Slots: 2, Crashes: 1, Restarts: 1, Beats: true, Finish: true},
		"pages and lives":      {Campaigns: [2]int{2, 1}, Commands: 2, Slots: 2, Crashes: 1, Restarts: 1, Pages: true, Lives: true},
	} {
		t.Run(name, func(t *testing.T) {
			o.Window, o.Workers, o.States = 2, 1, 300_000
			s := newSearch(o)
			if r := s.run(context.Background()); r.Violation != nil {
				t.Fatal(r.Violation)
			}
			duplicates, compared := s.w.compareEqualRoles(t)
			if duplicates < 100 || compared < 1000 {
				t.Errorf("%d role states were reached in two ways, %d steps were compared: too few",
					duplicates, compared)
			}
			t.Logf("%d role states reached in two ways, %d steps compared", duplicates, compared)
		})
	}
}
