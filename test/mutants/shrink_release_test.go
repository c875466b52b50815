//go:build release

package mutants

import (
	"bytes"
	"encoding/json"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"testing"

	"paxos/test/support/testutil"
)

// Each saved scenario must fail with its mutant, and pass without. If the simulator changes how it draws random
// numbers, a scenario describes another run and no longer shows its bug. Then find it again: go run ./test/cmd/mutants
// -only MUTANT -shrink.
func TestSavedScenarioShowsOnlyItsBug(t *testing.T) {
	root := repository(t)
	testutil.DependOnProduct(t)
	testutil.DependOn(t, filepath.Join(root, "internal/sim"))
	files, err := filepath.Glob(filepath.Join(root, "internal/sim", "testdata", "*.json"))
	if err != nil || len(files) != len(savedScenarios) {
		t.Fatalf("%d scenarios are kept, and %d have a mutant here: %v", len(files), len(savedScenarios), err)
	}
	clean := filepath.Join(t.TempDir(), "clean")
	if err := Build(t.Context(), root, "", "./test/cmd/sim", clean); err != nil {
		t.Fatal(err)
	}
	for name, bug := range savedScenarios {
		t.Run(name, func(t *testing.T) {
			scenario := filepath.Join(root, "internal/sim", "testdata", name+".json")
			if found := failingCheckers(t, clean, scenario); len(found) > 0 {
				t.Errorf("without a bug it shows %v", found)
			}
			all, err := Select([]string{bug})
			if err != nil {
				t.Fatal(err)
			}
			o := options{program: "./test/cmd/sim"}
			program, cleanup, err := o.buildMutant(t.Context(), all[0])
			if err != nil {
				t.Fatal(err)
			}
			defer cleanup()
			if len(failingCheckers(t, program, scenario)) == 0 {
				t.Errorf("it does not show %s any more, because the worlds have changed. Find it anew:\n"+
					"  go run ./test/cmd/mutants -only %s -shrink > internal/sim/testdata/%s.json", bug, bug, name)
			}
		})
	}
}

// failingCheckers returns the checkers that fail on a scenario.
func failingCheckers(t *testing.T, program, scenario string) (list []string) {
	t.Helper()
	if _, err := os.Stat(scenario); err != nil {
		t.Fatal(err)
	}
	// The exit code adds nothing to the output.
	out, _ := exec.CommandContext(t.Context(), program, "-scenario", scenario, "-o", "json").Output()
	sums := false
	for _, text := range bytes.Split(bytes.TrimSpace(out), []byte("\n")) {
		var l outputLine
		if err := json.Unmarshal(text, &l); err != nil {
			t.Fatalf("it said %q: %v", text, err)
		}
		if l.Checker != "" {
			list = append(list, l.Checker)
		}
		sums = sums || l.Sums != nil
	}
	if !sums {
		t.Fatalf("it did not say that it ended: %s", out)
	}
	return slices.Compact(list)
}
