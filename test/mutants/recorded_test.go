//go:build full

package mutants

import (
	"maps"
	"os"
	"path/filepath"
	"testing"
	"time"

	"paxos/internal/base/figures"
	"paxos/test/support/testutil"
)

func TestRecordedSeedsAreThoseOfCaughtMutants(t *testing.T) {
	root := t.TempDir()
	path := filepath.Join(root, recordedFile)
	testutil.Must(t, os.MkdirAll(filepath.Dir(path), 0o755))
	leg := figures.NewLeg(time.Now())
	leg.Sums = map[string]int64{"mutants judged": 4}
	leg.Notes = map[string]string{
		"caught":   describeVerdict(Verdict{Checker: "stale-read", Seed: 17}, nil),
		"late":     describeVerdict(Verdict{Checker: "stale-read", Seed: 18, Late: true}, nil),
		"tested":   describeVerdict(Verdict{Checker: "go test"}, nil),
		"survivor": describeVerdict(Verdict{Seeds: 19}, nil),
	}
	_, err := figures.Replace(path, "mutants", leg)
	testutil.Must(t, err)
	if seeds, err := recordedSeeds(root); err != nil || !maps.Equal(seeds, map[string]uint64{"caught": 17}) {
		t.Errorf("the seeds are %v: %v", seeds, err)
	}
}

func TestRecordedSeedIsPlayedFirstIfTheSwarmHasIt(t *testing.T) {
	// Seeds 5 and 9 fail. The script logs the first seed that it is given.
	for likely, want := range map[uint64]string{5: "5\n", 4: "4\n1\n", 9: "1\n", 0: "1\n"} {
		log := filepath.Join(t.TempDir(), "seeds")
		program := fakeSimulator(t, `echo $2 >>`+log+`; echo '{"sums":{"seeds":1}}'
case $2 in 5|9) echo '{"seed":'$2',"checker":"late"}'; exit 1; esac`)
		v, err := Swarm{First: 1, Seeds: 8, For: time.Minute, Workers: 1}.judgeFrom(t.Context(), program, likely)
		played, _ := os.ReadFile(log)
		if err != nil || string(played) != want || v.Caught() != (likely == 5) {
			t.Errorf("seed %d is likely: the runs began at %q, want %q: %+v, %v", likely, played, want, v, err)
		}
	}
}
