//go:build full

package mutants

import (
	"bytes"
	"testing"
)

// savedScenarios maps each scenario in internal/sim/testdata to the mutant (the planted bug) that it reveals.
var savedScenarios = map[string]string{
	"chosen-where-no-learner-hears": "own-slots-not-finished",
	"late-page-of-an-election":      "finish-believes-late-pages",
	"learner-that-is-passed-over":   "finish-request-dropped",
	"old-volume-answers-first":      "old-volume-still-counted",
	"first-voters-restarted":        "value-asked-of-first-quorum",
}

// To shrink is to find a seed with which the simulator fails, and then the smallest scenario that still fails. The fake
// simulator fails at seed 4 if the mutant's body returns true, and prints "smaller" as its scenario.
func TestAScenarioIsShrunkFromAMutant(t *testing.T) {
	root := fakeRepository(t)
	t.Chdir(root)
	caught, survivor := fakeMutant(t, "caught", "return true"), fakeMutant(t, "survivor", "return 1 > 2")
	o := options{program: "./test/cmd/sim", swarm: Swarm{First: 1, For: 20e9, Workers: 1}}
	var out, errs bytes.Buffer
	if err := o.shrink(t.Context(), caught, &out, &errs); err != nil || out.String() != "smaller\n" ||
		!bytes.Contains(errs.Bytes(), []byte("seed 4: agreement")) {
		t.Errorf("shrinking a mutant that is caught: error %v, stdout %q, stderr %q", err, &out, &errs)
	}
	if err := o.shrink(t.Context(), survivor, &out, &errs); err == nil ||
		!bytes.Contains([]byte(err.Error()), []byte("9 seeds, and none shows survivor")) {
		t.Errorf("a mutant that no seed reveals: %v", err)
	}
}
