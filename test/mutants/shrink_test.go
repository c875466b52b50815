//go:build full

package mutants

import (
	"bytes"
	"testing"
)

// savedScenarios maps each saved scenario to the mutant whose bug it showed.
var savedScenarios = map[string]string{
	"chosen-where-no-learner-hears": "own-slots-not-finished",
	"late-page-of-an-election":      "finish-believes-late-pages",
	"learner-that-is-passed-over":   "finish-request-dropped",
	"old-volume-answers-first":      "old-volume-still-counted",
}

func TestAScenarioIsShrunkFromAMutant(t *testing.T) {
	root := fakeRepository(t)
	t.Chdir(root)
	caught, survivor := fakeMutant(t, "caught", "return true"), fakeMutant(t, "survivor", "return 1 > 2")
	o := options{program: "./test/cmd/sim", swarm: Swarm{First: 1, For: 20e9, Workers: 1}}
	var out, errs bytes.Buffer
	if err := o.shrink(t.Context(), caught, &out, &errs); err != nil || out.String() != "smaller\n" ||
		!bytes.Contains(errs.Bytes(), []byte("seed 4: agreement")) {
		t.Errorf("%v: %q, %q", err, &out, &errs)
	}
	if err := o.shrink(t.Context(), survivor, &out, &errs); err == nil ||
		!bytes.Contains([]byte(err.Error()), []byte("9 seeds, and none shows survivor")) {
		t.Errorf("a mutant that no seed reveals: %v", err)
	}
}
