//go:build full

package mutants

import (
	"maps"
	"os"
	"path/filepath"
	"testing"
	"time"

	"paxos/test/support/testutil"
)

// A full run records a note for each mutant (a planted bug). Only the note of a mutant that a simulation caught within
// the time limit yields a seed for the next run.
func TestRecordedSeedsAreThoseOfCaughtMutants(t *testing.T) {
	root := t.TempDir()
	lastRun := newRecord()
	lastRun.Verdicts = map[string]string{
		"caught":       describeVerdict(Verdict{Checker: "stale-read", Seed: 17}, nil),
		"too slow":     describeVerdict(Verdict{Checker: "stale-read", Seed: 18, TimedOut: true}, nil),
		"by a Go test": describeVerdict(Verdict{Checker: "go test"}, nil),
		"survivor":     describeVerdict(Verdict{Seeds: 19}, nil),
	}
	testutil.Must(t, lastRun.write(filepath.Join(root, recordedFile)))
	if seeds, err := recordedSeeds(root); err != nil || !maps.Equal(seeds, map[string]uint64{"caught": 17}) {
		t.Errorf("recordedSeeds = %v, %v; want only seed 17, for the mutant that was caught", seeds, err)
	}
}

// A mutant's recorded seed is the one that caught it in the last full run. If it is among the Swarm's seeds, here 1 to
// 8, it first runs alone. The whole range then runs, from seed 1, unless that seed caught the mutant again.
func TestRecordedSeedRunsFirstIfInRange(t *testing.T) {
	// The fake simulator logs the first seed of each run, and fails if that seed is 5 or 9.
	for recordedSeed, want := range map[uint64]string{5: "5\n", 4: "4\n1\n", 9: "1\n", 0: "1\n"} {
		log := filepath.Join(t.TempDir(), "seeds")
		program := fakeSimulator(t, `echo $2 >>`+log+`; echo '{"sums":{"seeds":1}}'
case $2 in 5|9) echo '{"seed":'$2',"checker":"agreement"}'; exit 1; esac`)
		v, err := Swarm{First: 1, Seeds: 8, For: time.Minute, Workers: 1}.judgeRecordedSeedFirst(t.Context(), program,
			recordedSeed)
		firstSeeds, _ := os.ReadFile(log)
		if err != nil || string(firstSeeds) != want || v.Caught() != (recordedSeed == 5) {
			t.Errorf("recorded seed %d: the runs began at seeds %q, want %q; verdict %+v, error %v",
				recordedSeed, firstSeeds, want, v, err)
		}
	}
}
