package report

import (
	"errors"
	"fmt"
	"math"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

// A row compares our system with its peers (other systems) on one figure, such as the rate. A pair holds one run of
// each system. Bound is the ratio of ours to the best peer that the row requires, and Stretch a more ambitious ratio.

func newResult(system string, rate, p50 float64) Result {
	return Result{Cell: Cell{System: system, Protocol: "http", Op: "put", Users: 1, Size: 256}, Rate: rate, P50: p50}
}

func TestMedianIsTheMiddleValue(t *testing.T) {
	for want, list := range map[float64][]float64{3: {9, 3, 1}, 2.5: {1, 4, 2, 3}, 7: {7}} {
		if got := Median(list); got != want {
			t.Errorf("Median(%v) = %v, want %v", list, got, want)
		}
	}
	if !math.IsNaN(Median(nil)) {
		t.Error("Median(nil) is not NaN")
	}
}

// The report shows the median of the ratios, not the ratio of the medians. Each ratio compares ours with the best valid
// peer result of the same pair of runs.
func TestRatiosAreComputedPerPair(t *testing.T) {
	failed := newResult("c", 1000, 1)
	failed.Failure = "it lost a key"
	pair := func(ours float64, peers ...float64) Pair {
		p := Pair{Ours: newResult("paxos", ours, ours/10), Peers: []Result{failed}}
		for i, rate := range peers {
			p.Peers = append(p.Peers, newResult(string(rune('a'+i)), rate, rate/10))
		}
		return p
	}
	c := Comparison{Row: Row{Figure: Rate, Bound: 2, Stretch: 4},
		Pairs: []Pair{pair(10, 1, 5), pair(100, 20, 10), pair(30, 30, 2)}}
	if got := c.Ratios(); len(got) != 3 || got[0] != 2 || got[1] != 5 || got[2] != 1 {
		t.Errorf("ratios of the rates = %v, want [2 5 1]", got)
	}
	if ours, peer, name := c.Medians(); ours != 30 || peer != 20 || name != "a http, b http" {
		t.Errorf("medians = %v, %v of the peers %q; want 30, 20 of a and b", ours, peer, name)
	}
	if c.Verdict() != "holds" {
		t.Errorf("verdict for a ratio of 2 with a bound of 2 = %q, want holds", c.Verdict())
	}
	c.Figure = P50
	if got := c.Ratios(); got[0] != 10 || got[1] != 10 || got[2] != 15 {
		t.Errorf("ratios of the p50 = %v, want [10 10 15], against the fastest peer", got)
	}
	c.Peers = []Cell{{System: "a"}}
	c.Pairs = []Pair{{Ours: failed, Peers: []Result{newResult("a", 1, 1)}},
		{Ours: newResult("paxos", 1, 1), Peers: []Result{failed}}}
	if len(c.Ratios()) != 0 || c.Verdict() != "nothing measured" {
		t.Errorf("a failed result is compared: %v", c.Ratios())
	}
}

func TestVerdictKnowsWhetherHigherOrLowerIsBetter(t *testing.T) {
	for _, v := range []struct {
		figure           Figure
		ratio            float64
		atLeast, stretch float64
		want             string
	}{
		{Rate, 2.9, 3, 4, "missed"}, {Rate, 3, 3, 4, "holds"}, {Rate, 4, 3, 4, "stretch"}, {Rate, 9, 0, 0, "for information"},
		{P50, 0.6, 0.5, 0.3, "missed"}, {P50, 0.5, 0.5, 0.3, "holds"}, {P50, 0.3, 0.5, 0.3, "stretch"},
	} {
		c := Comparison{Row: Row{Figure: v.figure, Bound: v.atLeast, Stretch: v.stretch},
			Pairs: []Pair{{Ours: newResult("paxos", v.ratio, v.ratio), Peers: []Result{newResult("a", 1, 1)}}}}
		if got := c.Verdict(); got != v.want {
			t.Errorf("%+v: Verdict = %q, want %q", v, got, v.want)
		}
	}
}

func TestRowsOfAFileAreReplacedByName(t *testing.T) {
	path := filepath.Join(t.TempDir(), "new", "bench.json")
	for _, rate := range []float64{1, 2} {
		f, err := Read(path)
		if err != nil {
			t.Fatal(err)
		}
		f.Put(Comparison{Row: Row{Name: "other", Figure: Rate}})
		f.Put(Comparison{Row: Row{Name: "puts", Figure: Rate}, Pairs: []Pair{{Ours: newResult("paxos", rate, 1)}}})
		if err := f.Write(path); err != nil {
			t.Fatal(err)
		}
	}
	f, err := Read(path)
	if err != nil || len(f.Rows) != 2 || f.Rows[1].Pairs[0].Ours.Rate != 2 {
		t.Errorf("Read = %+v, %v; want 2 rows, with the later rate", f, err)
	}
	if err := os.WriteFile(path, []byte(`{"legs":[]}`), 0o644); err != nil {
		t.Fatal(err)
	}
	if _, err := Read(path); err == nil {
		t.Error("Read accepts a file with unknown fields")
	}
}

func TestPageBlocksAreRegenerated(t *testing.T) {
	source := Source{Command: "go run ./test/cmd/bench", Commit: "abc1234", Date: "2026-01-02 03:04:05",
		Machine: Machine{Cores: 2, Memory: "8 GiB", Disk: "ext4", Kernel: "linux", Go: "go1"}}
	etcd := []Result{newResult("etcd", 10000, 1)}
	list := []Comparison{
		{Row: Row{Name: "put-rate", Description: "puts of all", Ours: newResult("paxos", 0, 0).Cell,
			Figure: Rate, Bound: 3},
			Source: source,
			Pairs: []Pair{{Ours: newResult("paxos", 31000, 1), Peers: etcd},
				{Ours: newResult("paxos", 29000, 1), Peers: etcd}}},
		{Row: Row{Name: "get-rate", Description: "against before", Figure: Rate,
			Peers: []Cell{{System: "paxos/before"}}},
			Pairs: []Pair{{Ours: newResult("paxos/now", 500, 1), Peers: []Result{newResult("paxos/before", 100, 1)}}}},
	}
	const page = "# A\n<!-- bench: rates -->\nstale table\n<!-- end -->\nbetween\n<!-- bench: sources -->\n<!-- end " +
		"-->\nbehind\n"
	text, err := Page(page, list)
	if err != nil {
		t.Fatal(err)
	}
	for _, want := range []string{"# A\n", "between\n", "behind\n",
		"| puts of all | a second | 30,000 | 10,000 | 3.00 × | 2.90–3.10 |\n",
		"\nMeasured on 2 cores, 8 GiB of memory, ext4, linux, go1.\n"} {
		if !strings.Contains(text, want) {
			t.Errorf("%q is not in\n%s", want, text)
		}
	}
	for _, not := range []string{"stale table", "against before"} {
		if strings.Contains(text, not) {
			t.Errorf("%q is in\n%s", not, text)
		}
	}
	var terminal strings.Builder
	if err := Text(&terminal, list); err != nil || !strings.Contains(terminal.String(), "≥ 3 ×") ||
		!strings.Contains(terminal.String(), "holds") {
		t.Errorf("the table for the terminal lacks the bound or the verdict: %v\n%s", err, &terminal)
	}
	again, err := Page(text, list)
	if err != nil || again != text {
		t.Errorf("regenerating changes the page: %v", err)
	}
	second := list[0]
	second.Name, second.Description, second.Commit = "steady-large", "slow puts", "def5678"
	text, err = Page(page+"<!-- bench: latency -->\n<!-- end -->", append(list, second))
	if err != nil || strings.Count(text, "Measured on") != 1 || strings.Count(text, "puts of all") != 1 ||
		strings.Index(text, "slow puts") < strings.Index(text, "behind") {
		t.Errorf("want the host once, and each row in its own table: %v\n%s", err, text)
	}
	if text, err := Page(page, list[1:]); err != nil || strings.Count(text, "Not measured yet.") != 2 {
		t.Errorf("with no row that has a bound, want two empty blocks: %v\n%s", err, text)
	}
	for _, broken := range []string{"no block", "<!-- bench: rates -->\n", "<!-- bench: nothing -->\n<!-- end -->",
		"<!-- bench: rates -->\n<!-- bench: sources -->\n<!-- end -->"} {
		if _, err := Page(broken, list); err == nil {
			t.Errorf("Page accepts the malformed page %q", broken)
		}
	}
}

func TestPageOrderDoesNotDependOnTheOrderOfMeasurements(t *testing.T) {
	var list []Comparison
	for _, name := range []string{"rest-puts", "client-gets", "put-rate"} {
		list = append(list, Comparison{Row: Row{Name: name, Description: name, Bound: 1}})
	}
	text, err := Page("<!-- bench: rates -->\n<!-- end -->", list)
	if err != nil || !regexp.MustCompile(`(?s)client-gets.*put-rate.*rest-puts`).MatchString(text) {
		t.Errorf("want the order of the group: %v\n%s", err, text)
	}
}

// Several rows may use the same run of a system.
func TestSharedResultCountsOnce(t *testing.T) {
	p := []Pair{{Ours: newResult("paxos", 5, 1)}, {Ours: newResult("paxos", 7, 1)}}
	list := Summaries([]Comparison{{Row: Row{Name: "a"}, Pairs: p}, {Row: Row{Name: "b"}, Pairs: p}})
	if len(list) != 1 || len(list[0].results) != 2 {
		t.Errorf("Summaries = %+v, want one with 2 results", list)
	}
}

func TestFileSystemRefusesTmpfs(t *testing.T) {
	if _, err := FileSystem("/dev/shm"); err == nil {
		t.Error("/dev/shm counts as a disk")
	}
	if _, err := FileSystem(t.TempDir()); err != nil && !strings.Contains(err.Error(), "memory") {
		t.Error(err)
	}
}

func TestFormatNumberKeepsThreeDigits(t *testing.T) {
	for want, f := range map[string]float64{"1,234,567": 1234567, "999": 999.4, "12.3": 12.34, "1.23": 1.234, "0.012": 0.0123, "0": 0, "–": math.NaN()} {
		if got := formatNumber(f); got != want {
			t.Errorf("formatNumber(%v) = %q, want %q", f, got, want)
		}
	}
}

// The cost of a system call affects the ratios for small requests.
func TestMachineReportsTheCostOfASystemCall(t *testing.T) {
	m, err := ThisMachine(".")
	if err != nil && !errors.Is(err, ErrNoDisk) {
		t.Fatal(err)
	}
	var µs float64
	if _, err := fmt.Sscanf(m.SyscallCost, "%f µs", &µs); err != nil || µs <= 0 {
		t.Errorf("a system call costs %q: %v", m.SyscallCost, err)
	}
	if !strings.HasSuffix(m.String(), m.SyscallCost+" for a system call") {
		t.Errorf("the machine is described as %s", m)
	}
}
