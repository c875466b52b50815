//go:build release

package model

import (
	"context"
	"testing"
)

// TestTheStatesOfAllFamiliesAreAllStates: acceptors of one room under three
// names, and families of renamed states, against three acceptors of their own.
func TestTheStatesOfAllFamiliesAreAllStates(t *testing.T) {
	for name, o := range small {
		t.Run(name, func(t *testing.T) {
			families := visit(t, o)
			o.AsIs = true
			all := visit(t, o)
			if families.Families != all.States || families.States >= all.States || families.Depth != all.Depth {
				t.Errorf("families: %+v\nall: %+v", families, all)
			}
		})
	}
}

// TestARunSaysHowManyStatesWait ends one at every possible number of states.
func TestARunSaysHowManyStatesWait(t *testing.T) {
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

func TestASmallSpaceIsVisitedToItsEndAndIsTheSameEveryTime(t *testing.T) {
	for name, o := range small {
		t.Run(name, func(t *testing.T) {
			one := visit(t, o)
			if !one.Complete || one.States < 100 {
				t.Fatalf("%+v", one)
			}
			o.Workers = 2
			two := visit(t, o)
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

// TestEqualRoomsDoEqualThings: a room that is reached in two ways, and written
// down as one, goes on as one. Were a field left out of the comparison that
// matters, some step would tell the two apart.
func TestEqualRoomsDoEqualThings(t *testing.T) {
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
			twins, compared := s.w.compareTwins(t)
			if twins < 100 || compared < 1000 {
				t.Errorf("%d rooms were reached in two ways, %d steps were compared: too few", twins, compared)
			}
			t.Logf("%d rooms reached in two ways, %d steps compared", twins, compared)
		})
	}
}
