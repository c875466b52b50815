package figures

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"
)

// A leg is one finished run of a long test, with its counts (Sums). A file holds all legs of one test.

func testLeg(events int64) Leg {
	return Leg{Command: "go run ./test/cmd/sim -seeds 10", Commit: "abc1234", Date: "2026-01-02", Seconds: 1.5,
		Sums: map[string]int64{"events": events, "simulated seconds": 40_000_000}}
}

func TestLegsAddUpAcrossRuns(t *testing.T) {
	path := filepath.Join(t.TempDir(), "new", "simulation.json")
	if f, err := Read(path); err != nil || len(f.Legs) != 0 || len(f.Sums()) != 0 {
		t.Fatalf("Read of a missing file = %+v, %v; want an empty File", f, err)
	}
	for _, events := range []int64{5, 7} {
		if _, err := Add(path, "simulation", testLeg(events)); err != nil {
			t.Fatal(err)
		}
	}
	f, err := Read(path)
	if err != nil || len(f.Legs) != 2 || f.Test != "simulation" || f.Legs[1].Sums["events"] != 7 {
		t.Fatalf("Read() = %+v, %v; want both legs", f, err)
	}
	if s := f.Sums(); s["events"] != 12 || s["simulated seconds"] != 80_000_000 || f.Seconds() != 3 {
		t.Fatalf("sums = %v in %v s, want the totals of both legs", s, f.Seconds())
	}
	if files, err := os.ReadDir(filepath.Dir(path)); err != nil || len(files) != 1 {
		t.Fatalf("the directory has %v, %v; want no temporary file", files, err)
	}
}

func TestReplaceKeepsOnlyTheNewLeg(t *testing.T) {
	path := filepath.Join(t.TempDir(), "x.json")
	for _, n := range []int64{3, 4} {
		if f, err := Replace(path, "x", testLeg(n)); err != nil || len(f.Legs) != 1 || f.Sums()["events"] != n {
			t.Errorf("Replace with %d events = %+v, %v; want only that leg", n, f, err)
		}
	}
	if _, err := Replace(path, "y", testLeg(5)); err == nil {
		t.Error("the file of another test was overwritten")
	}
	if f, err := Read(path); err != nil || len(f.Legs) != 1 || f.Sums()["events"] != 4 {
		t.Errorf("Read() = %+v, %v; want the last leg unchanged", f, err)
	}
}

func TestConcurrentLegsAreBothKept(t *testing.T) {
	path := filepath.Join(t.TempDir(), "x.json")
	var all sync.WaitGroup
	for i := range 20 {
		all.Go(func() {
			if _, err := Add(path, "x", testLeg(int64(i))); err != nil {
				t.Error(err)
			}
		})
	}
	all.Wait()
	if f, err := Read(path); err != nil || len(f.Legs) != 20 || f.Sums()["events"] != 190 {
		t.Fatalf("%d legs of 20, %v, %v", len(f.Legs), f.Sums(), err)
	}
}

func TestForeignFileIsRefusedAndUnchanged(t *testing.T) {
	leg := `{"command":"c","commit":"h","date":"d","seconds":1,"sums":{"n":1}}`
	for text, why := range map[string]string{
		``:                                   "EOF",
		`{"test":"x","legs":[` + leg:         "EOF",
		`{"test":"x","legs":[` + leg + `]}{`: "data follows its end",
		`{"legs":[` + leg + `]}`:             "it names no test",
		`{"test":"x","sums":{},"legs":[]}`:   "unknown field",
		`{"test":"x","legs":[{"command":"c","commit":"h","seconds":1,"sums":{"n":1}}]}`:             "leg 1: a leg needs",
		`{"test":"x","legs":[` + leg + `,{"command":"c","commit":"h","date":"d","sums":{}}]}`:       "leg 2: a leg needs at least one sum",
		`{"test":"x","legs":[{"command":"c","commit":"h","date":"d","seconds":-1,"sums":{"n":1}}]}`: "cannot take -1 s",
		`{"test":"x","legs":[{"command":"c","commit":"h","date":"d","sums":{"n":-1}}]}`:             `"n" is -1`,
		`{"test":"y","legs":[` + leg + `]}`:                                                         `the results of test "y", not of "x"`,
	} {
		path := filepath.Join(t.TempDir(), "x.json")
		if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		_, err := Add(path, "x", testLeg(1))
		if err == nil || !strings.Contains(err.Error(), why) {
			t.Errorf("%s: the error is %v, and should say %q", text, err, why)
		}
		if now, _ := os.ReadFile(path); string(now) != text {
			t.Errorf("the refused file %s was changed to %s", text, now)
		}
	}
}

func TestLegRecordsItsCommandWithoutLocalPaths(t *testing.T) {
	for want, args := range map[string][]string{
		"go run ./test/cmd/sim -seeds 10":            {"/var/tmp/go-build1/b001/exe/sim", "-seeds", "10"},
		"go run ./test/cmd/chaos -data run1":         {"chaos", "-data", "/some/where/run1"},
		"go run ./test/cmd/chaos -data=run1 -for=5m": {"chaos", "-data=/some/where/run1", "-for=5m"},
		"go run ./test/cmd/sim -only 'a b'":          {"./sim", "-only", "a b"},
		`go run ./test/cmd/sim 'it'\''s'`:            {"./sim", "it's"},
	} {
		if got := commandLine(args); got != want {
			t.Errorf("%q is recorded as %q, want %q", args, got, want)
		}
	}
	leg := NewLeg(time.Now().Add(-2 * time.Second))
	if leg.Seconds < 2 || leg.Seconds > 60 || leg.Sums == nil || len(leg.Date) != 10 || leg.Commit == "" {
		t.Errorf("a new leg is %+v", leg)
	}
}

func TestSumsAreFormattedForPeople(t *testing.T) {
	for want, got := range map[string]string{
		"999":                     formatCount("events", 999),
		"1,000":                   formatCount("events", 1000),
		"2,147,483,648":           formatCount("events", 1<<31),
		"142,006,176 (4.5 years)": formatCount("simulated seconds", 142_006_176),
		"59":                      formatCount("simulated seconds", 59),
		"7,200 (2.0 hours)":       formatCount("simulated seconds", 7200),
		"1 h 1 min":               formatDuration(3661),
		"1 min 1 s":               formatDuration(61),
		"12 s":                    formatDuration(12.4),
	} {
		if got != want {
			t.Errorf("%q should be %q", got, want)
		}
	}
}

func writeFile(t *testing.T, dir, name, text string) {
	t.Helper()
	path := filepath.Join(dir, name)
	if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(path, []byte(text), 0o644); err != nil {
		t.Fatal(err)
	}
}

func addLegs(t *testing.T, dir, test string, legs ...Leg) {
	t.Helper()
	for _, leg := range legs {
		if _, err := Add(filepath.Join(dir, test+".json"), test, leg); err != nil {
			t.Fatal(fmt.Errorf("%s: %w", test, err))
		}
	}
}
