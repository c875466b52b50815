//go:build full

package replicatest_test

import (
	"strings"
	"testing"

	"paxos/replica/replicatest"
)

func TestSimulatePassesACorrectMachine(t *testing.T) { replicatest.Simulate(t, simulation("")) }

// Each key of the map selects a deliberate bug of guests, the state machine in simulate_test.go.
func TestFindNamesAndShrinksEachFault(t *testing.T) {
	for bug, want := range map[string]struct {
		cause    replicatest.Cause
		commands int
		detail   string
	}{
		"clock":         {replicatest.Clock, 1, "Last"},
		"map order":     {replicatest.MapOrder, 3, ""},
		"missing field": {replicatest.MissingField, 1, "Visits"},
		"stale state":   {replicatest.StaleState, 1, "Present"},
		"shared freeze": {replicatest.SharedFreeze, 1, "Present"},
		"panic":         {replicatest.Panics, 2, "nobody leaves"},
	} {
		t.Run(bug, func(t *testing.T) {
			s := simulation(bug)
			f := replicatest.Find(t, s)
			if f == nil || f.Cause != want.cause || len(f.Commands) > 2*want.commands {
				t.Fatalf("got %v\nwant %q with about %d commands", f, want.cause, want.commands)
			}
			if bug != "map order" && (len(f.Commands) != want.commands || !strings.Contains(f.Detail, want.detail)) {
				t.Errorf("got %v\nwant %d commands and %q", f, want.commands, want.detail)
			}
			t.Log(f)
			s.Seed, s.Seeds = f.Seed, 1
			if again := replicatest.Find(t, s); bug != "map order" && (again == nil || again.Cause != f.Cause) {
				t.Errorf("replay of the seed = %v, want the same cause", again)
			}
		})
	}
}
