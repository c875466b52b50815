package mutants

import (
	"context"
	"fmt"
	"path/filepath"

	"paxos/internal/base/figures"
)

// recordedFile holds the verdicts of the last full run. The path is relative to the top of the repository.
const recordedFile = "docs/figures/mutants.json"

// caughtFormat begins the note of a mutant that was caught.
const caughtFormat = "caught by %s at seed %d"

// recordedSeeds returns, by name, the seed that caught each mutant in the last full run.
func recordedSeeds(root string) (map[string]uint64, error) {
	file, err := figures.Read(filepath.Join(root, recordedFile))
	seeds := map[string]uint64{}
	for name, note := range file.Notes() {
		var checker string
		var seed uint64
		if _, err := fmt.Sscanf(note, caughtFormat, &checker, &seed); err == nil {
			seeds[name] = seed
		}
	}
	return seeds, err
}

// judgeRecordedSeedFirst is like Judge, but first runs only the seed that caught the mutant last time, which usually
// saves the search. It skips a seed outside the swarm's range, because only the seeds in that range are known to pass
// without a bug.
func (s Swarm) judgeRecordedSeedFirst(ctx context.Context, program string, recordedSeed uint64) (Verdict, error) {
	if recordedSeed >= s.First && recordedSeed < s.First+uint64(s.Seeds) {
		single := Swarm{First: recordedSeed, Seeds: 1, For: s.For, Workers: 1}
		if v, err := single.Judge(ctx, program); err != nil || v.Caught() {
			return v, err
		}
	}
	return s.Judge(ctx, program)
}
