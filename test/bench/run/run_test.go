package run

import (
	"bytes"
	"encoding/json"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"paxos/test/bench/peers"
	"paxos/test/bench/peers/etcd"
	"paxos/test/bench/report"
)

// TestRunMeasuresOurSystemAndAPeer does the shortest possible complete run, with real processes. A row of the results
// compares our system with a peer, here etcd, and a pair is one run of each.
func TestRunMeasuresOurSystemAndAPeer(t *testing.T) {
	here, err := filepath.Abs("../../..")
	if err != nil {
		t.Fatal(err)
	}
	dir, err := os.MkdirTemp(".", "bench-data-")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = os.RemoveAll(dir) })
	file := filepath.Join(dir, "bench.json")
	var out, progress bytes.Buffer
	code := Command(t.Context(), []string{"-root", here, "-rows", "rest-puts", "-pairs", "1", "-dir", dir,
		"-json", file, "-warmup", "500ms", "-interval", "1s", "-intervals", "2"}, &out, &progress)
	if code != 0 {
		t.Fatalf("exit %d\n%s\n%s", code, &progress, &out)
	}
	f, err := report.Read(file)
	if err != nil || len(f.Rows) != 1 || len(f.Rows[0].Pairs) != 1 || len(f.Rows[0].Pairs[0].Peers) != 1 {
		t.Fatalf("results = %+v, %v; want one row with one pair", f, err)
	}
	p := f.Rows[0].Pairs[0]
	for _, r := range append(p.Peers, p.Ours) {
		if r.Failure != "" || r.Rate <= 0 || r.P50 <= 0 || r.P99 < r.P50 || r.CPU <= 0 || r.Written <= 0 ||
			r.Memory < 10<<20 || r.Peak < r.Memory || r.Checked < 16 {
			text, _ := json.Marshal(r)
			t.Errorf("implausible result: %s", text)
		}
	}
	alone := []string{"-root", here, "-rows", "rest-puts", "-only", "paxos", "-dir", dir, "-json", file}
	if code := Command(t.Context(), alone, &out, &progress); code != 2 ||
		!strings.Contains(progress.String(), "another file") {
		t.Errorf("exit code %d, want 2: -only must not overwrite a saved row that has peers", code)
	}
	left, err := filepath.Glob(filepath.Join(dir, "bench-data-*"))
	if err != nil || len(left) > 0 {
		t.Errorf("left behind: %v, %v", left, err)
	}
	if !strings.Contains(out.String(), "rest-puts") {
		t.Errorf("the table lacks the row:\n%s", &out)
	}
}

func TestCommandReportsUsageErrors(t *testing.T) {
	for _, args := range [][]string{{"-rows", "nothing"}, {"-pairs", "0"}, {"-interval", "1ms"}, {"-sample", "10"}, {"-table", "x.md"}, {"word"}, {"-nothing"},
		{"-chart", "x.svg"}, {"-shrink", "0"}, {"-shrink", "201"}, {"-shrink", "2", "-json", "x.json"},
		{"-only", "cassandra"}, {"-only", "paxos/nix"}, {"-list", "yes"}, {"-root", "/nowhere"},
		{"-dir", "/dev/shm", "-root", "../../.."}, {"-rows", "["}} {
		var out, err bytes.Buffer
		if code := Command(t.Context(), args, &out, &err); code != 2 || err.Len() == 0 {
			t.Errorf("%v: exit %d, %q", args, code, &err)
		}
	}
	var out, err bytes.Buffer
	if code := Command(t.Context(), []string{"-h"}, &out, &err); code != 0 || !strings.Contains(out.String(), "-rows") {
		t.Errorf("-h: exit %d, %q", code, &out)
	}
}

// Row names must be distinct, and each cell (a system under a load) must name an existing system and operation.
func TestEveryRowCanBeMeasured(t *testing.T) {
	rows, err := selectRows("all")
	if err != nil {
		t.Fatal(err)
	}
	names := map[string]bool{}
	for _, r := range rows {
		if names[r.Name] || r.Description == "" || r.Figure == "" {
			t.Errorf("row %q: duplicate, or without a description", r.Name)
		}
		names[r.Name] = true
		for _, c := range append([]report.Cell{r.Ours}, r.Peers...) {
			kind, _, _ := strings.Cut(c.System, "/")
			kind = strings.TrimSuffix(strings.TrimSuffix(kind, etcd.Secure), etcd.WithQuotas)
			if kind != "paxos" && kind != "consul" && !slices.Contains(peers.Names(), kind) &&
				c.Op != string(countOp) && c.Op != string(readCountOp) {
				t.Errorf("row %q: there is no system %q", r.Name, c.System)
			}
			if c.Users < 1 || c.Size < 1 {
				t.Errorf("row %q: %v", r.Name, c)
			}
		}
	}
	for name, want := range map[string]bool{"paxos": true, "paxos/counter": true, "etcd-tuned": true,
		"etcd/x": false, "x": false} {
		if isKnownSystem(name) != want {
			t.Errorf("isKnownSystem(%s) = %v, want %v", name, !want, want)
		}
	}
	if some, err := selectRows("put-*, leader-killed"); err != nil || len(some) < 5 || len(some) >= len(rows) {
		t.Errorf("the patterns select %d of %d rows, %v", len(some), len(rows), err)
	}
}

// The page shows the rows with a required ratio ("demanded"). It sums up those of the sweep.
func TestEachDemandedRowIsInAGroupOfAtMost30(t *testing.T) {
	rows, err := selectRows("demanded")
	if err != nil {
		t.Fatal(err)
	}
	counts := map[string]int{}
	for _, r := range rows {
		if counts[r.Group()]++; r.Group() == "" {
			t.Errorf("the row %s is in none of the groups of package report", r.Name)
		}
	}
	delete(counts, report.Sweep)
	for table, count := range counts {
		if count > 30 {
			t.Errorf("the table %q has %d rows", table, count)
		}
	}
}
