//go:build full

package main

import (
	"bytes"
	"context"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"paxos/internal/base/figures"
	"paxos/internal/sim"
)

func runCommand(args ...string) (code int, output string) {
	var out, errs bytes.Buffer
	code = run(args, &out, &errs)
	return code, out.String() + errs.String()
}

func TestWrongUsageIsExitCode2(t *testing.T) {
	for why, args := range map[string][]string{
		"there are only flags":        {"x"},
		"draw different worlds":       {"-seed", "1", "-members", "-machines"},
		"is needed":                   {},
		"must not be negative":        {"-seeds", "3", "-within", "-1s"},
		"-within are for many seeds":  {"-seed", "3", "-within", "1s"},
		"-sums, -last and -within":    {"-seed", "3", "-last", "x"},
		"give one of them":            {"-seeds", "3", "-last", "x", "-sums", "y"},
		"-sums chooses the seeds":     {"-seeds", "3", "-seed", "2", "-sums", "y"},
		"at most; long runs are many": {"-for", "2h"},
	} {
		if code, output := runCommand(args...); code != 2 || !strings.Contains(output, why) {
			t.Errorf("%v: exit code %d, %q, which should say %q", args, code, output, why)
		}
	}
	if code, output := runCommand("-h"); code != 0 || !strings.Contains(output, "-within") {
		t.Errorf("-h: exit code %d, %q", code, output)
	}
}

func TestFailurePrintsItsReplayCommand(t *testing.T) {
	failed := sim.Sums{Seeds: 1, Failures: []sim.Failure{{Seed: 17}}}
	for want, o := range map[string]options{
		"go run ./test/cmd/sim -seed 17 -v":           {},
		"go run ./test/cmd/sim -members -seed 17 -v":  {members: true},
		"go run ./test/cmd/sim -machines -seed 17 -v": {machines: true},
		"go run ./test/cmd/sim -scenario x.json -v":   {members: true, scenario: "x.json"},
	} {
		var out, errs bytes.Buffer
		if code := o.report(failed, &out, &errs); code != 1 || !strings.Contains(errs.String(), want) {
			t.Errorf("exit code %d, %q, which should say %q", code, &errs, want)
		}
	}
}

func TestRunThatTimesOutDoesNotPass(t *testing.T) {
	for within, want := range map[string]int{"1ns": 1, "10m": 0} {
		if code, output := runCommand("-seeds", "2", "-within", within); code != want ||
			strings.Contains(output, "-within demands") != (want == 1) {
			t.Errorf("-within %s: exit code %d\n%s", within, code, output)
		}
	}
}

// Both flags save a run's counts in a file, in which each run is one "leg". -last replaces the saved run, and -sums
// adds to the saved runs.
func TestLastReplacesAndSumsAccumulates(t *testing.T) {
	last, sums := filepath.Join(t.TempDir(), "last.json"), filepath.Join(t.TempDir(), "sums.json")
	for i, flag := range []string{"-last", "-last", "-sums", "-sums"} {
		path := map[string]string{"-last": last, "-sums": sums}[flag]
		if code, output := runCommand("-seeds", "2", flag, path); code != 0 {
			t.Fatalf("run %d: exit code %d\n%s", i, code, output)
		}
	}
	short, err := figures.Read(last)
	long, err2 := figures.Read(sums)
	if err != nil || err2 != nil || len(short.Legs) != 1 || short.Sums()["seeds"] != 2 || len(long.Legs) != 2 || long.Sums()["seeds"] != 4 || len(long.Notes()) != 0 {
		t.Fatalf("%v, %v\n%+v\n%+v", err, err2, short, long)
	}
	if code, output := runCommand("-seeds", "2", "-last", sums); code != 1 ||
		!strings.Contains(output, "name another file") {
		t.Errorf("the file of another test: exit code %d\n%s", code, output)
	}
}

func TestInterruptedRunIsMarked(t *testing.T) {
	sums := filepath.Join(t.TempDir(), "sums.json")
	ctx, cancel := context.WithCancel(t.Context())
	var out, errs bytes.Buffer
	o := options{workers: 1, seed: 7, length: time.Hour, sums: sums, output: "text"}
	// The test interrupts the run at its first line of progress.
	code := o.runSeeds(ctx, &out, cancelOnWrite{&errs, cancel})
	file, err := figures.Read(sums)
	if code != 1 || err != nil || len(file.Legs) != 1 || !strings.Contains(file.Notes()["the leg from seed 7 on"], "was interrupted after") || !strings.Contains(errs.String(), "interrupted after") {
		t.Errorf("exit code %d, %v\n%+v\n%s", code, err, file, &errs)
	}
}

type cancelOnWrite struct {
	*bytes.Buffer
	cancel func()
}

func (c cancelOnWrite) Write(b []byte) (int, error) {
	c.cancel()
	return c.Buffer.Write(b)
}
