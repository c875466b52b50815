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

	"paxos/internal/base/figures"
	"paxos/test/bench/report"
)

// bench is a run.
type bench struct {
	settings
	kit    *kit
	only   map[string]bool // systems; all if it is empty
	pairs  int
	stderr io.Writer

	mu    sync.Mutex
	doing string
}

// say logs an event. status sets the current activity, which is logged again every ten seconds.
func (b *bench) say(format string, args ...any) {
	b.mu.Lock()
	defer b.mu.Unlock()
	fmt.Fprintf(b.stderr, "%s %s\n", time.Now().UTC().Format(time.TimeOnly), fmt.Sprintf(format, args...))
}

func (b *bench) status(format string, args ...any) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.doing = fmt.Sprintf(format, args...)
}

func (b *bench) ticking(ctx context.Context) {
	ticker := time.NewTicker(10 * time.Second)
	defer ticker.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-ticker.C:
			b.mu.Lock()
			doing := b.doing
			b.mu.Unlock()
			b.say("… %s", doing)
		}
	}
}

// wants reports whether a system takes part.
func (b *bench) wants(c report.Cell) bool {
	kind, _, _ := strings.Cut(c.System, "/")
	return len(b.only) == 0 || b.only[c.System] || b.only[kind]
}

// rows measures rows, pair by pair. In a pair every cell is measured once, however many rows need it. The cells of a
// row run as close together as possible, because the host's speed changes within minutes. If ctx ends, rows returns the
// results so far.
func (b *bench) rows(ctx context.Context, rows []report.Row) ([]report.Comparison, error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	go b.ticking(ctx)
	list := make([]report.Comparison, len(rows))
	machine, err := report.ThisMachine(b.dir)
	if err != nil {
		return nil, err
	}
	leg := figures.NewLeg(time.Now())
	for i, r := range rows {
		list[i] = report.Comparison{Row: r, Source: report.Source{Command: leg.Command, Commit: leg.Commit, Date: time.Now().UTC().Format(time.DateTime), Machine: machine}}
	}
	for pair := range b.pairs {
		had := results{}
		for i, row := range rows {
			// A row without a peer has no pairs.
			if len(row.Peers) == 0 && pair > 0 {
				continue
			}
			b.say("pair %d of %d: %s", pair+1, b.pairs, row.Name)
			p, err := b.pair(ctx, row, pair, had)
			if err != nil {
				return list, err
			}
			list[i].Pairs = append(list[i].Pairs, p)
		}
	}
	return list, nil
}

// turns returns the cells of a row in the order in which they run. Ours is first in even pairs and last in odd
// ones, so that neither side always inherits what the other left in the caches and on the disk.
func turns(row report.Row, pair int) []report.Cell {
	if pair%2 == 1 {
		return append(slices.Clone(row.Peers), row.Ours)
	}
	return append([]report.Cell{row.Ours}, row.Peers...)
}

// pair measures one row once. It measures only the cells that had lacks, and adds them to it.
func (b *bench) pair(ctx context.Context, row report.Row, n int, had results) (p report.Pair, err error) {
	for _, c := range turns(row, n) {
		if _, ok := had[c]; ok {
			continue
		}
		r := report.Result{Cell: c, Failed: leftOut}
		if b.wants(c) {
			if r, err = b.measure(ctx, c); err != nil {
				return p, err
			}
		}
		had[c] = r
	}
	p.Ours = had[row.Ours]
	for _, c := range row.Peers {
		p.Peers = append(p.Peers, had[c])
	}
	return p, nil
}

// results are those of one pair, which its rows share.
type results map[report.Cell]report.Result

// leftOut is the failure text of a result that was not requested.
const leftOut = "left out by -only"

// lost reports whether a result failed for a reason that makes the whole run fail.
func lost(list []report.Comparison) (reasons []string) {
	for _, c := range list {
		for _, p := range c.Pairs {
			for _, r := range append([]report.Result{p.Ours}, p.Peers...) {
				if r.Failed != "" && r.Failed != leftOut && !slices.Contains(reasons, r.Cell.String()+": "+r.Failed) {
					reasons = append(reasons, r.Cell.String()+": "+r.Failed)
				}
			}
		}
	}
	return reasons
}

// scratch makes the directory for all data of a run.
func scratch(dir string) (string, error) {
	if _, err := report.FileSystem(dir); err != nil {
		return "", err
	}
	return os.MkdirTemp(dir, "bench-data-")
}
