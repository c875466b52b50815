package mutants

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"time"

	"paxos/test/support/tool"
)

// recordedFile holds the verdicts of the last full run. The path is relative to the top of the repository.
const recordedFile = "docs/figures/mutants.json"

// caughtFormat begins the note of a mutant that was caught.
const caughtFormat = "caught by %s at seed %d"

// record is the content of recordedFile.
type record struct {
	Command  string            `json:"command"`
	Commit   string            `json:"commit"`
	Date     string            `json:"date"`
	Verdicts map[string]string `json:"verdicts"` // by mutant; see describeVerdict
}

// newRecord returns the record of a run that begins now.
func newRecord() record {
	return record{
		Command:  tool.CommandLine(os.Args),
		Commit:   tool.Commit(),
		Date:     time.Now().UTC().Format(time.DateOnly),
		Verdicts: map[string]string{},
	}
}

func (r record) write(path string) error {
	text, err := json.MarshalIndent(r, "", "  ")
	if err != nil {
		return err
	}
	return tool.ReplaceFile(path, append(text, '\n'))
}

// recordedSeeds returns, by name, the seed that caught each mutant in the last full run.
func recordedSeeds(root string) (map[string]uint64, error) {
	text, err := os.ReadFile(filepath.Join(root, recordedFile))
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	var last record
	if err == nil {
		err = json.Unmarshal(text, &last)
	}
	if err != nil {
		return nil, fmt.Errorf("read %s: %w", recordedFile, err)
	}
	seeds := map[string]uint64{}
	for name, note := range last.Verdicts {
		var checker string
		var seed uint64
		if _, err := fmt.Sscanf(note, caughtFormat, &checker, &seed); err == nil {
			seeds[name] = seed
		}
	}
	return seeds, nil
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
