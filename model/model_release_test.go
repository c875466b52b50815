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
