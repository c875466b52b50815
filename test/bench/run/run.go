package run

import (
	"context"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"
	"sync"
	"time"

	"paxos/test/bench/report"
	"paxos/test/support/tool"
)

// bench is the state of one run of the benchmark.
//
// A cell is one system under one load. A row compares a cell of our system with the cells of its peers, such as etcd. A
// pair is one run of each of these cells.
type bench struct {
	settings
	factory *systemFactory
	only    map[string]bool // the systems to measure; empty means all
	pairs   int
	stderr  io.Writer

	mu       sync.Mutex
	activity string
}

// logf writes a line of progress to stderr.
func (b *bench) logf(format string, args ...any) {
	b.mu.Lock()
	defer b.mu.Unlock()
	fmt.Fprintf(b.stderr, "%s %s\n", time.Now().UTC().Format(time.TimeOnly), fmt.Sprintf(format, args...))
}

// setStatus sets the current activity, which logProgress logs every ten seconds.
func (b *bench) setStatus(format string, args ...any) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.activity = fmt.Sprintf(format, args...)
}

func (b *bench) logProgress(ctx context.Context) {
	ticker := time.NewTicker(10 * time.Second)
	defer ticker.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-ticker.C:
			b.mu.Lock()
			activity := b.activity
			b.mu.Unlock()
			b.logf("… %s", activity)
		}
	}
}

// isSelected reports whether -only includes the cell's system.
func (b *bench) isSelected(c report.Cell) bool {
	kind, _, _ := strings.Cut(c.System, "/")
	return len(b.only) == 0 || b.only[c.System] || b.only[kind]
}

// measureRows measures rows in pairs of runs: ours and the peers'. In each pair every cell is measured once, however
// many rows need it. The cells of a row run as close together as possible, because the host's speed changes within
// minutes. If ctx ends, it returns the results so far.
func (b *bench) measureRows(ctx context.Context, rows []report.Row) ([]report.Comparison, error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	go b.logProgress(ctx)
	list := make([]report.Comparison, len(rows))
	machine, err := report.ThisMachine(b.dir)
	if err != nil {
		return nil, err
	}
	command, commit := tool.CommandLine(os.Args), tool.Commit()
	for i, r := range rows {
		list[i] = report.Comparison{Row: r, Source: report.Source{Command: command, Commit: commit,
			Date: time.Now().UTC().Format(time.DateTime), Machine: machine}}
	}
	for pair := range b.pairs {
		measured := results{}
		for i, row := range rows {
			// A row without a peer is measured only once.
			if len(row.Peers) == 0 && pair > 0 {
				continue
			}
			b.logf("pair %d of %d: %s", pair+1, b.pairs, row.Name)
			p, err := b.measurePair(ctx, row, pair, measured)
			if err != nil {
				return list, err
			}
			list[i].Pairs = append(list[i].Pairs, p)
		}
	}
	return list, nil
}

// cellOrder returns the cells of a row in the order in which they run. Ours is first in even pairs and last in odd
// pairs, so that neither side always inherits the state that the other left in the caches and on the disk.
func cellOrder(row report.Row, pair int) []report.Cell {
	if pair%2 == 1 {
		return append(slices.Clone(row.Peers), row.Ours)
	}
	return append([]report.Cell{row.Ours}, row.Peers...)
}

// measurePair measures one row once. It reuses the results in measured, and adds the new results to it.
func (b *bench) measurePair(ctx context.Context, row report.Row, n int, measured results) (p report.Pair, err error) {
	for _, c := range cellOrder(row, n) {
		if _, ok := measured[c]; ok {
			continue
		}
		r := report.Result{Cell: c, Failure: leftOut}
		if b.isSelected(c) {
			if r, err = b.measure(ctx, c); err != nil {
				return p, err
			}
		}
		measured[c] = r
	}
	p.Ours = measured[row.Ours]
	for _, c := range row.Peers {
		p.Peers = append(p.Peers, measured[c])
	}
	return p, nil
}

// results holds the results of one pair of runs, which the rows share.
type results map[report.Cell]report.Result

// leftOut is the failure text of a result that was not requested.
const leftOut = "left out by -only"

// failureReasons returns the distinct failures in list. Any of them makes the whole run fail.
func failureReasons(list []report.Comparison) (reasons []string) {
	for _, c := range list {
		for _, p := range c.Pairs {
			for _, r := range append([]report.Result{p.Ours}, p.Peers...) {
				if r.Failure != "" && r.Failure != leftOut &&
					!slices.Contains(reasons, r.Cell.String()+": "+r.Failure) {
					reasons = append(reasons, r.Cell.String()+": "+r.Failure)
				}
			}
		}
	}
	return reasons
}

// makeDataDir makes the directory for all data of a run.
func makeDataDir(dir string) (string, error) {
	if _, err := report.FileSystem(dir); err != nil {
		return "", err
	}
	return os.MkdirTemp(dir, "bench-data-")
}
