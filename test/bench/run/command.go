package run

import (
	"cmp"
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"paxos/test/bench/peers"
	"paxos/test/bench/report"
	"paxos/test/support/tool"
)

const usage = `usage: bench [-rows NAMES] [-pairs N] [flags]

Starts our cluster and a peer's in turn, on empty directories and never two at
once, drives the same load against each, reads back what was acknowledged, and
compares the two pair by pair. Every write is synced on a quorum before it is
answered, on either side.

Most rows start three machines, each in a network namespace with its own
callers. They need root, iproute2 and /dev/net/tun. The rows values-*, keys-* and
overload-listers need 12 GiB of memory and 20 GiB of disk.

Times are durations such as 2s or 500ms. Results go to stdout as text, and into
files with -json, -table and -chart; progress goes to stderr.

Exit code 0: everything was measured; 1: something was lost, or failed, or a row
could not be measured; 2: wrong usage. A row that misses what is demanded of it
is a result, and no failure.

`

// options holds the flags. A row is one line of the result table: it compares our system with its peers (other systems,
// such as etcd) under one load. A cell is one of these systems under that load.
type options struct {
	bench
	rowNames, only  string
	root, bin, node string
	json            string
	list            bool
	page, chart     string
}

// Command runs the program, and returns the exit code.
func Command(ctx context.Context, args []string, stdout, stderr io.Writer) int {
	o, code, ok := parse(args, stdout, stderr)
	if !ok {
		return code
	}
	rows, err := selectRows(o.rowNames)
	if err != nil {
		return reportUsageError(stderr, err)
	}
	switch {
	case o.list:
		for _, r := range rows {
			fmt.Fprintf(stdout, "%-26s %s\n", r.Name, r.Description)
		}
		return 0
	case o.page != "" || o.chart != "":
		return reportFailure(stderr, o.publish())
	}
	if err := o.checkKeepsPeerResults(rows); err != nil {
		return reportUsageError(stderr, err)
	}
	if err := o.prepare(stderr); err != nil {
		return reportUsageError(stderr, err)
	}
	list, err := o.measureRows(ctx, rows)
	// Clean up and save before printing anything, because a closed pipe would end the process.
	err = errors.Join(err, os.RemoveAll(o.dir), o.saveResults(list), report.Text(stdout, list))
	for _, reason := range failureReasons(list) {
		err = errors.Join(err, errors.New(reason))
	}
	return reportFailure(stderr, err)
}

// publish writes the tables, the chart or both, as the flags request.
func (o *options) publish() (err error) {
	if o.page != "" {
		err = report.Rewrite(o.page, o.json)
	}
	if o.chart != "" {
		err = errors.Join(err, report.WriteChart(o.chart, o.json))
	}
	return err
}

func reportFailure(stderr io.Writer, err error) int {
	if err != nil {
		fmt.Fprintln(stderr, "bench:", err)
		return 1
	}
	return 0
}

func reportUsageError(stderr io.Writer, err error) int {
	fmt.Fprintf(stderr, "bench: %v; see -h\n", err)
	return 2
}

func parse(args []string, stdout, stderr io.Writer) (o *options, code int, ok bool) {
	o = &options{}
	flags := flag.NewFlagSet("bench", flag.ContinueOnError)
	flags.SetOutput(stderr)
	flags.StringVar(&o.rowNames, "rows", "demanded",
		"the rows to measure, separated by commas: names, patterns such as put-*, all, or demanded "+
			"(the rows with a required ratio to a peer, which take two hours)")
	flags.BoolVar(&o.list, "list", false, "list the rows that -rows means, and end")
	flags.IntVar(&o.pairs, "pairs", 3, "how often each row with a peer is measured; the others are measured once")
	flags.StringVar(&o.only, "only", "", "only these systems, separated by commas, and their variants: paxos, "+
		strings.Join(peers.Names(), ", ")+"; ratios need both sides, so it cannot replace a row of -json")
	flags.StringVar(&o.dir, "dir", ".", "a directory on a real disk, for the data of all servers")
	flags.DurationVar(&o.warmup, "warmup", 2*time.Second, "load that is not counted")
	flags.DurationVar(&o.interval, "interval", 3*time.Second, "how long a counted interval is")
	flags.IntVar(&o.intervals, "intervals", 3, "how many intervals are counted")
	flags.IntVar(&o.keys, "keys", 1000, "keys of each user")
	flags.IntVar(&o.sizeDivisor, "shrink", 1,
		"divide the keys, watchers and leases of large stores by this, for a trial")
	flags.BoolVar(&o.preemptServers, "interrupting", false,
		"let a load generator that gets an answer preempt the servers, whose processors it shares; "+
			"by default it waits for a free processor (SCHED_BATCH)")
	flags.IntVar(&o.sample, "sample", 4096, "how many keys are read back after each cell, all if there are not more; 1000 at least")
	flags.StringVar(&o.json, "json", "", "a file for all results, e.g. docs/figures/bench/bench.json; rows that it has already are replaced")
	flags.StringVar(&o.page, "table", "",
		"measure nothing; write the tables of this page anew from the file of -json, e.g. docs/design/performance.md")
	flags.StringVar(&o.chart, "chart", "",
		"measure nothing; draw the rows of machines in the file of -json into this SVG file")
	flags.StringVar(&o.profile, "profile", "", "a directory for CPU profiles of our processes over the counted time; costs some speed")
	flags.StringVar(&o.node, "node", "", "a program to run as our nodes, instead of the one that is built from this tree")
	flags.StringVar(&o.root, "root", cmp.Or(os.Getenv("PAXOS_BENCH_ROOT"), "."),
		"the top of the repository, to build programs from; test/cmd/bench sets PAXOS_BENCH_ROOT")
	flags.StringVar(&o.bin, "bin", "", "where programs are built (default ROOT/bin/bench)")
	if code, ok := tool.ParseFlags(flags, usage, args, stdout); !ok {
		return o, code, false
	}
	if err := o.check(flags.Args()); err != nil {
		return o, reportUsageError(stderr, err), false
	}
	return o, 0, true
}

func (o *options) check(rest []string) error {
	switch {
	case len(rest) > 0:
		return fmt.Errorf("unexpected argument %q; write a boolean flag as -list or -list=false", rest[0])
	case o.pairs < 1, o.intervals < 1, o.keys < 1:
		return errors.New("-pairs, -intervals and -keys must be at least 1")
	case o.interval < 10*time.Millisecond, o.warmup < 0:
		return errors.New("-interval must be at least 10ms, and -warmup must not be negative")
	case o.sizeDivisor < 1, o.sizeDivisor > 200:
		return errors.New("-shrink must be between 1 and 200")
	case o.sizeDivisor > 1 && o.json != "":
		return errors.New("-json keeps only results of the full size: leave out -shrink")
	case o.sample < 1000:
		return errors.New("-sample must be at least 1000: fewer keys say little about what was lost")
	case o.page != "" && o.json == "":
		return errors.New("-table needs -json, the file with the results")
	case o.chart != "" && o.json == "":
		return errors.New("-chart needs -json, the file with the results")
	}
	return nil
}

// prepare resolves the paths, parses -only, and creates the directories of a run.
func (o *options) prepare(stderr io.Writer) (err error) {
	o.stderr = stderr
	if o.root, err = filepath.Abs(o.root); err != nil {
		return err
	}
	if _, err := os.Stat(filepath.Join(o.root, "test", "bench", "go.mod")); err != nil {
		return fmt.Errorf("-root: %w", err)
	}
	if o.bin == "" {
		o.bin = filepath.Join(o.root, "bin", "bench")
	}
	if o.bin, err = filepath.Abs(o.bin); err != nil { // programs are built from other directories
		return err
	}
	if o.node != "" {
		if o.node, err = filepath.Abs(o.node); err != nil {
			return err
		}
	}
	if o.only != "" {
		o.bench.only = map[string]bool{}
		for name := range strings.SplitSeq(o.only, ",") {
			name = strings.TrimSpace(name)
			if !isKnownSystem(name) {
				return fmt.Errorf("-only: there is no system %q", name)
			}
			o.bench.only[name] = true
		}
	}
	o.factory = &systemFactory{root: o.root, bin: o.bin, node: o.node, pprof: o.profile != "", logf: o.logf,
		built: map[string]bool{}}
	if o.dir, err = filepath.Abs(o.dir); err != nil {
		return err
	}
	if err := os.MkdirAll(o.bin, 0o755); err != nil {
		return err
	}
	o.dir, err = makeDataDir(o.dir)
	return err
}

// isKnownSystem reports whether any row has this system, or variant of one.
func isKnownSystem(name string) bool {
	kind, _, _ := strings.Cut(name, "/")
	if name == kind && slices.Contains(peers.Names(), name) {
		return true
	}
	return slices.ContainsFunc(allRows(), func(r report.Row) bool {
		return slices.ContainsFunc(append([]report.Cell{r.Ours}, r.Peers...), func(c report.Cell) bool { return c.System == name })
	})
}

// checkKeepsPeerResults returns an error if -only would replace a row of the results file, which would erase the
// results of that row's peers.
func (o *options) checkKeepsPeerResults(rows []report.Row) error {
	if o.only == "" || o.json == "" {
		return nil
	}
	f, err := report.Read(o.json)
	if err != nil {
		return err
	}
	for _, r := range rows {
		if slices.ContainsFunc(f.Rows, func(c report.Comparison) bool { return c.Name == r.Name }) {
			return fmt.Errorf("-only leaves peers out, and %s has the row %s with them: give -json another file", o.json, r.Name)
		}
	}
	return nil
}

// saveResults adds results to the file of -json.
func (o *options) saveResults(list []report.Comparison) error {
	if o.json == "" {
		return nil
	}
	f, err := report.Read(o.json)
	if err != nil {
		return err
	}
	for _, c := range list {
		if len(c.Pairs) > 0 {
			f.Put(c)
		}
	}
	return f.Write(o.json)
}
