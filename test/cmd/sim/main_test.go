//go:build full

package main

import (
	"bytes"
	"context"
	"strings"
	"testing"
	"time"

	"paxos/internal/sim"
)

func runCommand(args ...string) (code int, output string) {
	var out, errs bytes.Buffer
	code = run(args, &out, &errs)
	return code, out.String() + errs.String()
}

func TestWrongUsageIsExitCode2(t *testing.T) {
	for why, args := range map[string][]string{
		"there are only flags":      {"x"},
		"draw different worlds":     {"-seed", "1", "-members", "-machines"},
		"is needed":                 {},
		"must not be negative":      {"-seeds", "3", "-within", "-1s"},
		"-within is for many seeds": {"-seed", "3", "-within", "1s"},
		"an hour at most":           {"-for", "2h"},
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

func TestInterruptedRunDoesNotPass(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	var out, errs bytes.Buffer
	o := options{workers: 1, seed: 7, length: time.Hour, output: "text"}
	// The test interrupts the run at its first line of progress.
	code := o.runSeeds(ctx, &out, cancelOnWrite{&errs, cancel})
	if code != 1 || !strings.Contains(errs.String(), "interrupted after") {
		t.Errorf("exit code %d\n%s", code, &errs)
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
