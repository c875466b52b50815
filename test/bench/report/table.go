package report

import (
	"fmt"
	"io"
	"maps"
	"math"
	"slices"
	"strconv"
	"strings"
	"text/tabwriter"

	"github.com/dustin/go-humanize"
)

// This file formats results as tables. A Comparison, or row, compares our system with its peers (such as etcd) on one
// figure (such as the p99). It is measured in several pairs of runs, and each pair yields one ratio of ours to the best
// peer. The row's bound is the ratio that ours must reach, and its stretch a more ambitious ratio. A Cell is not a cell
// of a table, but one system under one load.

// Text writes comparisons for a terminal.
func Text(w io.Writer, list []Comparison) error {
	t := tabwriter.NewWriter(w, 0, 4, 2, ' ', 0)
	fmt.Fprintln(t, "ROW\tFIGURE\tOURS\tPEER\tRATIO\t(LOWEST–HIGHEST)\tPAIRS\tDEMANDED\tSTRETCH\tVERDICT")
	for _, c := range list {
		ours, peer, name := c.Medians()
		ratios := c.Ratios()
		fmt.Fprintf(t, "%s\t%s\t%s\t%s %s\t%s\t%s\t%d of %d\t%s\t%s\t%s\n", c.Name, c.Figure, formatNumber(ours),
			formatNumber(peer), name, formatFactor(Median(ratios)), formatRange(ratios), len(ratios), len(c.Pairs),
			formatBound(c, c.Bound), formatBound(c, c.Stretch), c.Verdict())
	}
	if err := t.Flush(); err != nil {
		return err
	}
	fmt.Fprintln(w)
	t = tabwriter.NewWriter(w, 0, 4, 2, ' ', 0)
	fmt.Fprintln(t, strings.ToUpper(strings.Join(columns, "\t")))
	for _, s := range Summaries(list) {
		fmt.Fprintln(t, strings.Join(s.columnValues(), "\t"))
	}
	if err := t.Flush(); err != nil {
		return err
	}
	return writeMachines(w, Summaries(list))
}

// rowsWithBound returns the rows that have a bound. The docs show only these.
func rowsWithBound(list []Comparison) []Comparison {
	return slices.DeleteFunc(slices.Clone(list), func(c Comparison) bool { return c.Bound == 0 })
}

// rowTable returns a Markdown table of rows. It omits the bounds, which only Text shows.
func rowTable(list []Comparison) string {
	var b strings.Builder
	b.WriteString("| load | unit | ours | peer | ratio | lowest–highest |\n")
	b.WriteString("| --- | --- | ---: | ---: | ---: | ---: |\n")
	for _, c := range list {
		ours, peer, _ := c.Medians()
		ratios := c.Ratios()
		median := formatFactor(Median(ratios))
		if c.peerIsBetter() {
			median = "**" + median + "**"
		}
		fmt.Fprintf(&b, "| %s | %s | %s | %s | %s | %s |\n",
			c.Description, c.Figure.unit(), formatNumber(ours), formatNumber(peer), median, formatRange(ratios))
	}
	return b.String()
}

// peerIsBetter reports whether the median ratio favours the peer.
func (c Comparison) peerIsBetter() bool { return Median(c.Ratios()) > 1 == c.Figure.LowerIsBetter() }

// hostList returns, for the docs, one line for each host on which rows with a bound were measured. The results file has
// each row's command, commit and date.
func hostList(list []Comparison) string {
	hosts := map[string]bool{}
	for _, c := range rowsWithBound(list) {
		c.Machine.SyscallCost = "" // the cost of a system call differs from run to run
		hosts["Measured on "+c.Machine.String()+".\n"] = true
	}
	return strings.Join(slices.Sorted(maps.Keys(hosts)), "")
}

// Medians returns the medians of a row's figure for ours and for each pair's best peer, and that peer's name.
func (c Comparison) Medians() (ours, peer float64, name string) {
	var ourValues, peerValues []float64
	names := map[string]bool{}
	for _, p := range c.Pairs {
		if p.Ours.Failure == "" {
			ourValues = append(ourValues, c.Figure.ValueIn(p.Ours))
		}
		if r, ok := p.Best(c.Figure); ok {
			peerValues = append(peerValues, c.Figure.ValueIn(r))
			names[r.System+" "+r.Protocol] = true
		}
	}
	return Median(ourValues), Median(peerValues), strings.Join(slices.Sorted(maps.Keys(names)), ", ")
}

// Summary collects a cell's results from all pairs of runs.
type Summary struct {
	Cell
	results []Result
	failed  int
}

// Summaries collects the results of each cell. A result that several rows share counts once.
func Summaries(list []Comparison) []Summary {
	var all []Summary
	seen := map[string]bool{}
	add := func(source string, pair int, r Result) {
		if id := fmt.Sprint(source, pair, r.Cell, r.Rate, r.Outage, r.Memory); seen[id] {
			return
		} else {
			seen[id] = true
		}
		i := slices.IndexFunc(all, func(s Summary) bool { return s.Cell == r.Cell })
		if i < 0 {
			all, i = append(all, Summary{Cell: r.Cell}), len(all)
		}
		if r.Failure != "" {
			all[i].failed++
			return
		}
		all[i].results = append(all[i].results, r)
	}
	for _, c := range list {
		for i, p := range c.Pairs {
			add(c.Date, i, p.Ours)
			for _, r := range p.Peers {
				add(c.Date, i, r)
			}
		}
	}
	return all
}

// columns are the headings of the table of summaries. "loader" is the benchmark's own process, and "turns" is the
// number of valid runs.
var columns = []string{"system", "protocol", "operation", "users", "bytes", "ops/s", "p50 ms", "p99 ms", "p99.9 ms",
	"CPU s/1,000", "loader CPU s/1,000", "written/op", "MiB", "peak MiB", "errors", "turns"}

func (s Summary) median(value func(Result) float64) float64 {
	var list []float64
	for _, r := range s.results {
		list = append(list, value(r))
	}
	return Median(list)
}

// columnValues returns the summary's line of the table, with one value for each of columns.
func (s Summary) columnValues() []string {
	errors := int64(0)
	for _, r := range s.results {
		for _, n := range r.Errors {
			errors += n
		}
	}
	runs := strconv.Itoa(len(s.results))
	if s.failed > 0 {
		runs += fmt.Sprintf(", %d failed", s.failed)
	}
	const mib = 1 << 20
	formatMedian := func(f func(Result) float64) string {
		if n := s.median(f); n != 0 {
			return formatNumber(n)
		}
		return "–" // not measured
	}
	return []string{s.System, s.Protocol, s.operation(), strconv.Itoa(s.Users), strconv.Itoa(s.Size),
		formatMedian(func(r Result) float64 { return r.Rate }),
		formatMedian(func(r Result) float64 { return r.P50 }), formatMedian(func(r Result) float64 { return r.P99 }),
		formatMedian(func(r Result) float64 { return r.P999 }),
		formatMedian(func(r Result) float64 { return r.CPU }),
		formatMedian(func(r Result) float64 { return r.BenchCPU }),
		formatMedian(func(r Result) float64 { return r.Written }),
		formatMedian(func(r Result) float64 { return float64(r.Memory) / mib }),
		formatMedian(func(r Result) float64 { return float64(r.Peak) / mib }), humanize.Comma(errors), runs}
}

// formatNumber formats a number with three significant digits, but keeps all digits before the point.
func formatNumber(f float64) string {
	switch {
	case math.IsNaN(f):
		return "–"
	case f >= 100:
		return humanize.Comma(int64(math.Round(f)))
	case f >= 10:
		return strconv.FormatFloat(f, 'f', 1, 64)
	case f >= 1:
		return strconv.FormatFloat(f, 'f', 2, 64)
	case f == 0:
		return "0"
	}
	return strconv.FormatFloat(f, 'f', 3, 64)
}

func formatFactor(f float64) string {
	if math.IsNaN(f) {
		return "–"
	}
	return formatRatio(f) + " ×"
}

func formatRange(list []float64) string {
	if len(list) == 0 {
		return "–"
	}
	return formatRatio(slices.Min(list)) + "–" + formatRatio(slices.Max(list))
}

// formatRatio formats f with two decimals, or with four if it is below 0.01.
func formatRatio(f float64) string {
	if f > 0 && f < 0.01 {
		return strconv.FormatFloat(f, 'f', 4, 64)
	}
	return strconv.FormatFloat(f, 'f', 2, 64)
}

func formatBound(c Comparison, f float64) string {
	switch {
	case f == 0:
		return "–"
	case c.Figure.LowerIsBetter():
		return "≤ " + strconv.FormatFloat(f, 'g', 3, 64) + " ×"
	}
	return "≥ " + strconv.FormatFloat(f, 'g', 3, 64) + " ×"
}
