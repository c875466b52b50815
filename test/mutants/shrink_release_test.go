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
	root := repositoryRoot(t)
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
	for name, mutantName := range savedScenarios {
		t.Run(name, func(t *testing.T) {
			scenario := filepath.Join(root, "internal/sim", "testdata", name+".json")
			if found := failingCheckers(t, clean, scenario); len(found) > 0 {
				t.Errorf("without a bug, these checkers fail: %v", found)
			}
			all, err := Select([]string{mutantName})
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
				t.Errorf("the scenario no longer reveals %s, because the simulator has changed. Find a new one:\n"+
					"  go run ./test/cmd/mutants -only %s -shrink > internal/sim/testdata/%s.json", mutantName,
					mutantName, name)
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
	sawSummary := false
	for _, text := range bytes.Split(bytes.TrimSpace(out), []byte("\n")) {
		var l outputLine
		if err := json.Unmarshal(text, &l); err != nil {
			t.Fatalf("the simulator printed %q: %v", text, err)
		}
		if l.Checker != "" {
			list = append(list, l.Checker)
		}
		sawSummary = sawSummary || l.Sums != nil
	}
	if !sawSummary {
		t.Fatalf("the simulator printed no summary: %s", out)
	}
	return slices.Compact(list)
}
