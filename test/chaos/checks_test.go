//go:build full && linux

package chaos

import (
	"bytes"
	"math"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/anishathalye/porcupine"

	"paxos/client"
	"paxos/internal/disk/wal/memfs"
	"paxos/test/support/testutil"
)

// These tests check the chaos test itself: that its checks report what they should, and that its fault injector (the
// nemesis) covers every kind of fault.

func silentReport() *report { return &report{Logf: func(string, ...any) {}} }

// wantFinding fails unless the report has a finding (a reported failure) that contains want. For "", the report must
// have no finding.
func wantFinding(t *testing.T, r *report, want string) {
	t.Helper()
	all := strings.Join(r.allFindings(), "\n")
	if (want == "") != (all == "") || !strings.Contains(all, want) {
		t.Errorf("found %q, want %q", all, want)
	}
}

func TestIllegalHistoryIsReportedAndVisualized(t *testing.T) {
	put := opInput{key: "k/1", kind: "put", value: "a"}
	readOf := func(v string) []porcupine.Operation {
		return []porcupine.Operation{op(1, 2, put, okOutput), op(3, 4, opInput{key: "k/1", kind: "read"}, withValue(v)),
			op(3, 4, opInput{key: "k/2", kind: "read"}, withValue(""))}
	}
	for value, want := range map[string]string{"a": "", "b": "the history of k/1 is certain not to be linearizable"} {
		r, dir := newRecorder(silentReport()), t.TempDir()
		r.ops = readOf(value)
		r.checkLinearizable("registers", registerModel, dir)
		wantFinding(t, r.report, want)
		pages, err := filepath.Glob(filepath.Join(dir, "*"))
		if err != nil || (len(pages) > 0) != (want != "") {
			t.Errorf("HTML pages = %q, %v; want some only for an illegal history", pages, err)
		}
		if len(pages) > 0 {
			page, err := os.ReadFile(filepath.Join(dir, "registers-k-1.html"))
			if err != nil || !bytes.Contains(page, []byte("kind:put")) {
				t.Errorf("the HTML page (%d bytes, %v) does not show the put", len(page), err)
			}
		}
	}
}

// A forgery falsifies one answer in a legal history. The run must fail if the checker accepts the result, or if no
// answer can be forged.
func TestUndetectedForgeryIsAFailure(t *testing.T) {
	legal := []porcupine.Operation{op(1, 2, opInput{kind: "put", value: "a"}, okOutput),
		op(3, 4, opInput{kind: "put", value: "b"}, okOutput), op(5, 6, readInput, withValue("b"))}
	blind := newModel(func(state string, _ opInput, _ opOutput) (bool, string) { return true, state })
	for want, m := range map[string]porcupine.Model{"": registerModel,
		"a value that nobody wrote goes unnoticed": blind} {
		r := newRecorder(silentReport())
		r.checkForgeriesRejected(m, legal, unwrittenValue)
		wantFinding(t, r.report, want)
	}
	r := newRecorder(silentReport())
	r.checkForgeriesRejected(registerModel, legal, lostAppend)
	wantFinding(t, r.report, "there is no answer in the history to forge a lost append")
}

func TestWriteWithUnknownOutcomeDoesNotCountAsProgress(t *testing.T) {
	r := newRecorder(silentReport())
	r.record(1, r.now(), opInput{key: "k", kind: "put", value: "a"}, opOutput{})
	r.record(1, r.now(), opInput{key: "k", kind: "put", value: "b"}, opOutput{outcome: unknown})
	if got := countKnownOutcomes([]*workload{{rec: r}}); got != 1 {
		t.Errorf("%d operations count, want 1", got)
	}
}

func TestRunWithTooLittleActivityFails(t *testing.T) {
	r := newRecorder(silentReport())
	r.record(1, r.now(), opInput{key: "k", kind: "put", value: "a"}, opOutput{})
	r.checkMinimums(map[string]int{"put acknowledged": 1})
	wantFinding(t, r.report, "")
	r.checkMinimums(map[string]int{"put acknowledged": 2})
	wantFinding(t, r.report, `too little happened: 1 of "put acknowledged"`)
	r = newRecorder(silentReport())
	r.record(1, r.now(), opInput{key: "k", kind: "put", value: "a"}, opOutput{outcome: unknown})
	r.checkMinimums(nil)
	wantFinding(t, r.report, "too little is known")
	if r.ops[0].Return != math.MaxInt64 {
		t.Error("a write with an unknown outcome has an end time")
	}

	for _, kind := range MachineFaults {
		n := newNemesis(&cluster{report: silentReport()}, nil)
		n.checkCoverage([]string{kind})
		wantFinding(t, n.c.report, "too little happened: no")
		for _, variant := range faultVariants[kind].variants {
			n.counts["fault: "+variant]++
		}
		if kind == "power" {
			n.counts["fault: power failure"], n.counts["unsynced changes kept"] = 3, 1
		}
		n.c.report.findings = nil
		n.checkCoverage([]string{kind})
		wantFinding(t, n.c.report, map[bool]string{true: "no unsynced changes lost"}[kind == "power"])
	}
}

func TestPowerCutsRepeatUntilChangesWereLostAndKept(t *testing.T) {
	n := newNemesis(&cluster{report: silentReport()}, nil)
	for _, what := range []string{"unsynced changes lost", "unsynced changes kept"} {
		if survival := n.uncoveredSurvival(); survival == nil || (survival(2) == 0) != strings.HasSuffix(what, "lost") {
			t.Fatalf("the next power cut is not chosen to get %s", what)
		}
		n.counts[what]++
	}
	if n.uncoveredSurvival() != nil {
		t.Error("another power cut is planned, although changes were both lost and kept")
	}
}

func TestReadOlderThanItsReportedAgeIsAFailure(t *testing.T) {
	const now = int64(time.Minute)
	ms := func(n int64) *int64 { return &n }
	for name, c := range map[string]struct {
		maxAge time.Duration
		f      client.Freshness
		words  string
	}{
		"all that was shown":     {time.Second, client.Freshness{Revision: 9, Age: ms(0)}, ""},
		"as old as it says":      {time.Second, client.Freshness{Revision: 8, Age: ms(500)}, ""},
		"within the millisecond": {time.Second, client.Freshness{Revision: 8, Age: ms(499)}, ""},
		"older than it says": {time.Second, client.Freshness{Revision: 8, Age: ms(498)},
			"is of revision 8, and revision 9 was shown 500ms ago"},
		"older than the read allows": {499 * time.Millisecond, client.Freshness{Revision: 8, Age: ms(900)},
			"at most 499ms ago"},
		"older than it says, by much": {time.Second, client.Freshness{Revision: 7, Age: ms(900)},
			"revision 8 was shown 2s ago"},
		"of unknown age": {time.Second, client.Freshness{Revision: 9}, "without its age"},
	} {
		t.Run(name, func(t *testing.T) {
			r := newRecorder(silentReport())
			r.seenRevisions = []seenRevision{{now - int64(2*time.Second), 8}, {now - int64(500*time.Millisecond), 9}}
			c.f.Consistency = "bounded"
			r.checkAge(now, c.maxAge, c.f)
			wantFinding(t, r.report, c.words)
		})
	}
	r := newRecorder(silentReport())
	r.recordRevision("k", "a", 5)
	r.recordRevision("k", "b", 4) // seen later, written earlier
	r.checkAge(r.now()+int64(time.Second), time.Millisecond,
		client.Freshness{Consistency: "bounded", Revision: 4, Age: ms(0)})
	wantFinding(t, r.report, "is of revision 4, and revision 5 was shown")
}

func TestCounterMustMatchAcknowledgedIncrements(t *testing.T) {
	increment := opInput{key: "c", kind: "increment"}
	for sum, want := range map[string]string{"2": "", "1": "c is 1 in the end, and 2 increments were acknowledged",
		"3": "c is 3 in the end"} {
		r := newRecorder(silentReport())
		r.ops = []porcupine.Operation{op(1, 2, increment, withValue("1")), op(3, 4, increment, withValue("2")),
			op(5, 6, opInput{key: "c", kind: "read"}, withValue(sum))}
		if err := checkSums(t.Context(), r); err != nil {
			t.Error(err)
		}
		wantFinding(t, r.report, want)
	}
}

func TestPlanHasEveryFaultBeforeAnyRepeats(t *testing.T) {
	n := newNemesis(&cluster{report: silentReport()}, rand.New(rand.NewPCG(1, 2)))
	for range 50 {
		var seen []string
		for _, k := range n.planFaults(Faults)[:10] {
			if slices.Contains(seen, k.variant) {
				t.Errorf("%q comes twice: %q", k.variant, seen)
			}
			seen = append(seen, k.variant)
		}
	}
	if n := len(n.planFaults([]string{"disk"})); n != 12 {
		t.Errorf("%d planned disk faults, want 12: 4 variants with 3 targets each", n)
	}
}

func TestKeysAreReplacedAfterEnoughOperations(t *testing.T) {
	r, rng := newRecorder(silentReport()), rand.New(rand.NewPCG(1, 2))
	uses := map[string]int{}
	for range 10_000 {
		uses[r.pickKey(rng, "k", 4, 25)]++
	}
	for key, n := range uses {
		if n > 60 {
			t.Errorf("%s is used %d times, want at most 60", key, n)
		}
	}
	if len(uses) < 390 {
		t.Errorf("%d keys were used, want at least 390", len(uses))
	}
}

// Optional files hold only hints, such as peers.json. A learner that is not yet a member writes only those.
func TestOnlyAFailedWriteOfDataMustEndANode(t *testing.T) {
	for variant, kind := range map[string]memfs.Kind{"failed write": memfs.WriteOp, "failed sync": memfs.SyncOp} {
		for name, want := range map[string]int64{"peers.json.tmp": 0, "tls-required.tmp": 0, "spare.tmp": 0,
			"identity.tmp": 1, "1.wal": 1, "1.snapshot.tmp": 1} {
			var failed atomic.Int64
			fault := diskFaultInjector(variant, &failed)(memfs.Op{Kind: kind, Name: "learner/" + name})
			if fault == nil || failed.Load() != want {
				t.Errorf("a %s of %s: the fault is %v and counts as %d, want %d", variant, name, fault, failed.Load(),
					want)
			}
		}
	}
}

func TestUnexpectedExitIsNoticed(t *testing.T) {
	for name, c := range map[string]struct {
		before  func(*node)
		noticed bool
	}{
		"it exits by itself":            {func(*node) {}, true},
		"its exit is allowed":           {func(n *node) { n.MayExit(true) }, false},
		"its exit is no longer allowed": {func(n *node) { n.MayExit(true); n.MayExit(false) }, true},
		"it was killed":                 {func(n *node) { _ = n.End(syscall.SIGKILL) }, false},
	} {
		exits := make(chan error, 1)
		n := &node{}
		n.Log, n.Command = filepath.Join(t.TempDir(), "log"), func() *exec.Cmd { return exec.Command("sleep", "0.3") }
		if err := n.Start(func(err error) { exits <- err }); err != nil {
			t.Fatal(err)
		}
		c.before(n)
		if err := n.Wait(); err != nil {
			t.Error(name, err)
		}
		noticed := false
		select {
		case <-exits:
			noticed = true
		case <-time.After(100 * time.Millisecond):
		}
		if noticed != c.noticed || n.Running() {
			t.Errorf("%s: exit reported: %v, running: %v; want %v, false", name, noticed, n.Running(), c.noticed)
		}
	}
}

func TestDataRaceInALogIsAFailure(t *testing.T) {
	r := &run{c: &cluster{dir: t.TempDir()}, report: silentReport()}
	logs := host{data: filepath.Join(r.c.dir, "log")}
	for _, c := range [][2]string{{"started\n", ""}, {"started\nWARNING: DATA RACE\n", "a data race in m1.log"}} {
		testutil.Must(t, logs.setFiles(files{"m1.log": []byte(c[0])}), r.findRaces())
		wantFinding(t, r.report, c[1])
	}
}

func TestMainReportsUsageErrors(t *testing.T) {
	for args, want := range map[string]string{
		"-faults flood":      `there is no "flood"; there are kill,pause`,
		"-operations 0":      "-operations 0: at least 1",
		"-faults loss":       "loss needs -machines",
		"-machines -members": "-members needs single nodes",
		"-for 2h":            "an hour at most",
		"-phase 1s":          "-phase 1s: 2s to 1m",
		"now":                "there are only flags",
		"-unknown":           "not defined: -unknown",
	} {
		var out, err bytes.Buffer
		if code := Main(strings.Fields(args), &out, &err); code != 2 || !strings.Contains(err.String(), want) ||
			out.Len() > 0 {
			t.Errorf("%s: exit code %d, %s; want 2 and %q", args, code, &err, want)
		}
	}
	var out, err bytes.Buffer
	if code := Main([]string{"-h"}, &out, &err); code != 0 || !strings.Contains(out.String(), "-faults") ||
		err.Len() > 0 {
		t.Errorf("-h: %d, %s, %s", code, &out, &err)
	}
}
