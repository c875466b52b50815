//go:build full

package mutants

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/fstest"
	"time"

	"paxos/test/support/testutil"
)

func allMutants(t *testing.T) []Mutant {
	t.Helper()
	all, err := All()
	if err != nil {
		t.Fatal(err)
	}
	return all
}

func TestThereAreMutantsOfEachKind(t *testing.T) {
	// These mutants must exist, whatever others are added.
	kinds := []string{"promise-not-durable", "reply-before-sync", "ballot-reused", "promise-lowered",
		"stale-promises-counted", "stale-accepteds-counted",
		"acceptor-counted-twice", "lower-ballot-value", "upper-slots-forgotten", "gap-never-filled",
		"quorum-of-those-heard", "empty-disk-votes",
		"learner-counts-across-ballots", "slot-skipped", "session-table-not-in-snapshot", "truncated-above-snapshot",
		"snapshot-regresses",
		"read-without-quorum", "read-index-reused", "torn-tail-kept", "segment-name-not-synced", "sync-error-ignored",
		"leader-keeps-leading",
		"lease-expired-unchecked", "window-ignored", "accept-keeps-promise"}
	all := allMutants(t)
	if len(all) < 30 {
		t.Errorf("there are %d mutants, want at least 30", len(all))
	}
	for _, name := range kinds {
		if !slices.ContainsFunc(all, func(m Mutant) bool { return m.Name == name }) {
			t.Errorf("there is no mutant %q", name)
		}
	}
}

func TestPlantWritesOnlyCopies(t *testing.T) {
	root, dir := fakeRepository(t), t.TempDir()
	t.Chdir(root)
	m := fakeMutant(t, "caught", "return true")
	var out bytes.Buffer
	testutil.Must(t, writeOverlay(m, dir, &out))
	if err := writeOverlay(m, ".", &out); err == nil {
		t.Error("the mutant was planted in the repository")
	}
	copied, original := filepath.Join(dir, "test/cmd/sim/main.go"), filepath.Join(root, "test/cmd/sim/main.go")
	for path, want := range map[string]string{
		strings.TrimSpace(out.String()): fmt.Sprintf("%q:%q", original, copied),
		copied:                          "func wrong() bool { return true }",
		original:                        fakeSimulatorSource,
	} {
		if text, err := os.ReadFile(path); err != nil || !strings.Contains(string(text), want) {
			t.Errorf("%s lacks %q (%v):\n%s", path, want, err, text)
		}
	}
}

func TestEditNeedsItsOldLinesExactlyOnce(t *testing.T) {
	const text = "a\n\tb\nc\n\t\tb\nd\n"
	for lines, want := range map[string]string{
		"-b\n-d\n+x\n": "a\n\tb\nc\nx\n",
		"-a\n":         "\tb\nc\n\t\tb\nd\n",
		"-b\n+x\n":     "f has these lines 2 times",
		"-e\n+x\n":     "f has these lines 0 times",
	} {
		edits, err := parseEdits("@ f\n" + lines)
		testutil.Must(t, err)
		if got, err := edits[0].apply(text); got != want && (err == nil || !strings.HasPrefix(err.Error(), want)) {
			t.Errorf("%q: got %q, %v; want %q", lines, got, err, want)
		}
	}
}

func TestMutantHeaderMustBeComplete(t *testing.T) {
	head, tail := "# Bug: b\n# Shipped: s\n# Notice: n\n", "@ go.mod\n-module paxos\n"
	m, err := parse("x", "# Bug: first\n#   and on\n# Shipped: somebody: twice\n# Notice: n\n"+tail)
	if err != nil || m.Bug != "first and on" || m.Shipped != "somebody: twice" || m.Notice != "n" ||
		!slices.Equal(m.Files, []string{"go.mod"}) {
		t.Errorf("the complete header is parsed as %+v, %v", m, err)
	}
	for text, why := range map[string]string{
		"# Bug: b\n# Notice: n\n" + tail: `does not say "# Shipped:"`,
		"# words\n" + tail:               "begins with",
		tail:                             "does not say",
		head:                             "changes nothing",
		head + "--- a/go.mod\n":          `is not "@ FILE"`,
		head + "@ go.mod\n+x\n":          `has no "-" line`,
	} {
		_, err := loadMutants(fstest.MapFS{"bad.mutant": {Data: []byte(text)}})
		if err == nil || !strings.HasPrefix(err.Error(), "test/mutants/bad.mutant: ") {
			t.Errorf("%q: the error %v does not name the file", text, err)
		}
		if _, err := parse("x", text); err == nil || !strings.Contains(err.Error(), why) {
			t.Errorf("%q: the error is %v and should say %s", text, err, why)
		}
	}
}

func repositoryRoot(t *testing.T) string {
	t.Helper()
	root, err := Root(".")
	if err != nil {
		t.Fatal(err)
	}
	return root
}

// fakeSimulator creates a program that prints what a simulator would.
func fakeSimulator(t *testing.T, script string) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), "sim")
	if err := os.WriteFile(path, []byte("#!/bin/sh\n"+script), 0o755); err != nil {
		t.Fatal(err)
	}
	return path
}

// A Swarm runs the simulator on a range of seeds. Each case is a shell script in place of the simulator, with the
// checker that the verdict must name, or a part of the error if there is no verdict.
func TestSimulatorOutputDecidesTheVerdict(t *testing.T) {
	sums := `echo '{"sums":{"seeds":7,"events":70},"seconds":1}'` + "\n"
	for name, c := range map[string]struct{ script, checker, wantErr string }{
		"no failure": {sums, "", ""},
		"the lowest seed counts": {`echo '{"seed":5,"checker":"late"}'; ` +
			`echo '{"seed":3,"checker":"agreement","text":"two"}'` + "\n" + sums + "exit 1", "agreement", ""},
		"a crash names no seed": {"echo 'panic: index out of range' >&2; echo 'goroutine 1' >&2; exit 2", "",
			`named no seed; it said "panic: index out of range"`},
		"a failure without a seed": {`echo '{"checker":"late"}'` + "\n" + sums + "exit 1", "",
			"named no seed"},
		"a usage error":                 {sums + "echo 'see -h' >&2; exit 2", "", "see -h"},
		"exit code 1 without a failure": {sums + "echo 'too little happened' >&2; exit 1", "", "too little happened"},
		"a failure with exit code 0": {`echo '{"seed":5,"checker":"late"}'` + "\n" + sums, "",
			`found "late"`},
		"no summary line":         {"echo '{}'", "", "how many seeds"},
		"output that is not JSON": {"echo fine", "", "not JSON"},
	} {
		v, err := Swarm{First: 1, For: 60e9, Workers: 1}.Judge(context.Background(), fakeSimulator(t, c.script))
		if c.wantErr == "" && (err != nil || v.Checker != c.checker) ||
			c.wantErr != "" && (err == nil || !strings.Contains(err.Error(), c.wantErr)) {
			t.Errorf("%s: verdict %+v, error %v; want checker %q, error %q", name, v, err, c.checker, c.wantErr)
		}
		if c.checker == "agreement" && (v.Seed != 3 || v.Text != "two" || v.Seeds != 7 || v.Events != 70) {
			t.Errorf("%s: %+v", name, v)
		}
	}
	if _, err := (Swarm{First: 1, For: 1e9, Workers: 1}).Judge(context.Background(), "/nonexistent"); err == nil {
		t.Error("a program that is not there was judged")
	}
}

// The fake simulator always reports a failure, from a checker that happens to be named "late". The mutant counts as
// caught only if the report comes within the time limit.
func TestMutantFoundTooLateIsNotCaught(t *testing.T) {
	program := fakeSimulator(t,
		`echo '{"seed":5,"checker":"late"}'`+"\n"+`echo '{"sums":{"seeds":7},"seconds":1}'`+"\nexit 1")
	for timeLimit, caught := range map[time.Duration]bool{time.Minute: true, time.Nanosecond: false} {
		v, err := Swarm{First: 1, For: timeLimit, Workers: 1}.Judge(context.Background(), program)
		if err != nil || v.Caught() != caught ||
			!caught && !strings.Contains(describeVerdict(v, err), "too late: found by late at seed 5") {
			t.Errorf("within %v: %+v, %v: %s", timeLimit, v, err, describeVerdict(v, err))
		}
	}
}

func TestSwarmIsTheSameForEveryProgram(t *testing.T) {
	dir := t.TempDir()
	argsFile := filepath.Join(dir, "args")
	program := fakeSimulator(t, `echo "$@" >>`+argsFile+"\n"+`echo '{"sums":{"seeds":7},"seconds":1}'`)
	for _, s := range []Swarm{{First: 1, For: 60e9, Workers: 2}, {First: 1, Seeds: 7, For: 60e9, Workers: 2}} {
		if _, err := s.Judge(context.Background(), program); err != nil {
			t.Fatal(err)
		}
	}
	want := "-seed 1 -for 1m0s -workers 2 -fail-fast -o json\n-seed 1 -for 1m0s -workers 2 -fail-fast -o json -seeds 7\n"
	if got, err := os.ReadFile(argsFile); err != nil || string(got) != want {
		t.Errorf("the programs were called with\n%swant\n%s%v", got, want, err)
	}
}

func TestCommandRefusesInvalidFlags(t *testing.T) {
	for why, args := range map[string][]string{
		`there is no mutant "x"`:        {"-only", "ballot-reused,x"},
		"only flags":                    {"ballot-reused"},
		"at most an hour":               {"-for", "2h"},
		"-workers and -seed":            {"-workers", "0"},
		"flag provided but not defined": {"-fro", "1s"},
		"mutants: see -h":               {"-fro=1s"},
		"-shrink is for one mutant":     {"-shrink"},
		"-plant is for one mutant":      {"-plant", "dir"},
	} {
		var out, errs bytes.Buffer
		if code := Run(context.Background(), args, &out, &errs); code != 2 || !strings.Contains(errs.String(), why) {
			t.Errorf("%v: exit code %d, %q, which should say %q", args, code, errs.String(), why)
		}
	}
	var help, nothing bytes.Buffer
	if code := Run(context.Background(), []string{"-h"}, &help, &nothing); code != 0 || nothing.Len() > 0 ||
		!strings.Contains(help.String(), "-only") {
		t.Errorf("-h: exit code %d, %q, %q", code, help.String(), nothing.String())
	}
	var out, errs bytes.Buffer
	if code := Run(context.Background(), []string{"-list", "-only", "ballot-reused"}, &out, &errs); code != 0 ||
		!strings.Contains(out.String(), "start id is a constant") {
		t.Errorf("-list: exit code %d, %q, %q", code, out.String(), errs.String())
	}
}

// TestJudgeAllSeparatesCaughtAndSurvivingMutants plants bugs in a small program, which
// stands in for the simulator.
func TestJudgeAllSeparatesCaughtAndSurvivingMutants(t *testing.T) {
	if _, err := exec.LookPath("go"); err != nil {
		t.Skip("no go to build with")
	}
	root := fakeRepository(t)
	caught, survivor, broken := fakeMutant(t, "caught", "return true"), fakeMutant(t, "survivor", "return 1 > 2"),
		fakeMutant(t, "broken", "return")
	t.Chdir(root)
	o := options{program: "./test/cmd/sim", recordFile: recordedFile, swarm: Swarm{First: 1, For: 20e9, Workers: 1}}
	var out, errs bytes.Buffer
	survived, err := o.judgeAll(context.Background(), []Mutant{caught, survivor, broken}, &out, &errs)
	if err != nil || survived != 2 {
		t.Fatalf("%d survived, %v:\n%s%s", survived, err, out.String(), errs.String())
	}
	for _, want := range []string{"without a bug: 9 seeds, 90 events",
		"caught                         agreement                 4", "survivor                       SURVIVED",
		"it passed 9 seeds",
		"broken                         could not be judged", "1 of 3 caught",
		`-plant DIR)" ./test/cmd/sim -seed SEED -v`} {
		if !strings.Contains(out.String(), want) {
			t.Errorf("the output lacks %q:\n%s", want, out.String())
		}
	}
	if seeds, err := recordedSeeds(root); err != nil || len(seeds) != 1 || seeds["caught"] != 4 {
		t.Errorf("the record has the seeds %v, %v; want only seed 4, of the mutant that was caught", seeds, err)
	}
	// The program without a bug ran 9 seeds, so each mutant must be limited to 9.
	args, err := os.ReadFile(filepath.Join(root, "args"))
	if lines := strings.Split(strings.TrimSpace(string(args)), "\n"); err != nil || len(lines) != 3 ||
		strings.Contains(lines[0], "-seeds") || !strings.Contains(lines[1], "-seeds 9") ||
		!strings.Contains(lines[2], "-seeds 9") {
		t.Errorf("the programs were called with\n%s%v", args, err)
	}
	if !strings.Contains(errs.String(), "not enough return values") {
		t.Errorf("the output lacks why a mutant could not be judged: %s", errs.String())
	}
	ctx, interrupt := context.WithCancel(context.Background())
	if _, err := o.judgeAll(ctx, []Mutant{caught, survivor}, interrupter{&out, "caught  ", interrupt},
		&errs); err == nil ||
		!strings.Contains(err.Error(), "interrupted after 1 of 2 mutants: nothing is said of the others") {
		t.Errorf("a run that is interrupted after one mutant: %v", err)
	}
	if _, err := o.judgeAll(ctx, []Mutant{caught}, &out, &errs); err == nil ||
		!strings.Contains(err.Error(), "nothing is said of any mutant") {
		t.Errorf("a run that is interrupted at once: %v", err)
	}
	o.swarm = Swarm{First: 8, For: 20e9, Workers: 1}
	if _, err := o.judgeAll(context.Background(), []Mutant{caught}, &out, &errs); err == nil ||
		!strings.Contains(err.Error(), "proves nothing") {
		t.Errorf("a program that fails without a bug: %v", err)
	}
}

// fakeRepository creates a repository with a small program that stands in for the simulator.
func fakeRepository(t *testing.T) (root string) {
	t.Helper()
	root = t.TempDir()
	for name, text := range map[string]string{
		"go.mod": "module small\n\ngo 1.26\n", "test/mutants/x": "", "test/cmd/sim/main.go": fakeSimulatorSource,
	} {
		path := filepath.Join(root, name)
		if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(path, []byte(text), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	return root
}

// fakeMutant returns a mutant that replaces the body of the function wrong in fakeSimulatorSource.
func fakeMutant(t *testing.T, name, body string) Mutant {
	t.Helper()
	m, err := parse(name, "# Bug: b\n# Shipped: s\n# Notice: n\n@ test/cmd/sim/main.go\n"+
		"-func wrong() bool { return false }\n+func wrong() bool { "+body+" }\n")
	if err != nil {
		t.Fatal(err)
	}
	return m
}

// interrupter is a writer that interrupts the run when it receives a given text.
type interrupter struct {
	io.Writer
	trigger   string
	interrupt func()
}

func (i interrupter) Write(b []byte) (int, error) {
	if strings.HasPrefix(string(b), i.trigger) {
		i.interrupt()
	}
	return i.Writer.Write(b)
}

// fakeSimulatorSource stands in for the simulator. It logs its arguments, and reports a failure if wrong returns true
// or the first seed is 8.
const fakeSimulatorSource = `package main

import (
	"fmt"
	"os"
)

func wrong() bool { return false }

func main() {
	f, err := os.OpenFile("args", os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o644)
	if err != nil {
		panic(err)
	}
	fmt.Fprintln(f, os.Args[1:])
	failed := wrong() || os.Args[2] == "8"
	if os.Args[len(os.Args)-1] == "-shrink" {
		fmt.Println("smaller")
		fmt.Fprintln(os.Stderr, "agreement")
		os.Exit(1)
	}
	if failed {
		fmt.Println("{\"seed\":4,\"checker\":\"agreement\",\"text\":\"two\"}")
	}
	fmt.Println("{\"sums\":{\"seeds\":9,\"events\":90},\"seconds\":1}")
	if failed {
		os.Exit(1)
	}
}
`
