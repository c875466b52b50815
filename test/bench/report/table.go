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

	"paxos/internal/base/figures"
)

// Text writes comparisons for a terminal.
func Text(w io.Writer, list []Comparison) error {
	t := tabwriter.NewWriter(w, 0, 4, 2, ' ', 0)
	fmt.Fprintln(t, "ROW\tFIGURE\tOURS\tPEER\tRATIO\t(LOWEST–HIGHEST)\tPAIRS\tDEMANDED\tSTRETCH\tVERDICT")
	for _, c := range list {
		ours, peer, name := c.Sides()
		ratios := c.Ratios()
		fmt.Fprintf(t, "%s\t%s\t%s\t%s %s\t%s\t%s\t%d of %d\t%s\t%s\t%s\n", c.Name, c.Figure, figure(ours), figure(peer), name,
			times(Median(ratios)), span(ratios), len(ratios), len(c.Pairs), goal(c, c.AtLeast), goal(c, c.Stretch), c.Verdict())
	}
	if err := t.Flush(); err != nil {
		return err
	}
	fmt.Fprintln(w)
	t = tabwriter.NewWriter(w, 0, 4, 2, ' ', 0)
	fmt.Fprintln(t, strings.ToUpper(strings.Join(columns, "\t")))
	for _, s := range Summaries(list) {
		fmt.Fprintln(t, strings.Join(s.cells(), "\t"))
	}
	if err := t.Flush(); err != nil {
		return err
	}
	return writeMachines(w, Summaries(list))
}

// demanded returns the rows that have a bound. A page shows only these.
func demanded(list []Comparison) []Comparison {
	return slices.DeleteFunc(slices.Clone(list), func(c Comparison) bool { return c.AtLeast == 0 })
}

// rowTable returns a page's table of the slowest requests, or of the other results. Only Text shows the bounds.
func rowTable(list []Comparison, tails bool) string {
	var b strings.Builder
	b.WriteString("| load | unit | ours | peer | ratio | lowest–highest |\n")
	b.WriteString("| --- | --- | ---: | ---: | ---: | ---: |\n")
	for _, c := range demanded(list) {
		if c.Figure.IsTail() != tails {
			continue
		}
		ours, peer, _ := c.Sides()
		ratios := c.Ratios()
		median := times(Median(ratios))
		if c.lost() {
			median = "**" + median + "**"
		}
		fmt.Fprintf(&b, "| %s | %s | %s | %s | %s | %s |\n",
			c.What, c.Figure.unit(), figure(ours), figure(peer), median, span(ratios))
	}
	return b.String()
}

// lost reports whether the peer is better.
func (c Comparison) lost() bool { return Median(c.Ratios()) > 1 == c.Figure.Lower() }

// sources returns a page's list of the hosts on which the demanded rows were measured. The file of results has each
// row's command, commit and date.
func sources(list []Comparison) string {
	hosts := map[string]bool{}
	for _, c := range demanded(list) {
		c.Machine.Call = "" // it differs from run to run
		hosts["Measured on "+c.Machine.String()+".\n"] = true
	}
	return strings.Join(slices.Sorted(maps.Keys(hosts)), "")
}

// Sides returns the medians of a row's figure for ours and for each pair's best peer, and that peer's name.
func (c Comparison) Sides() (ours, peer float64, name string) {
	var a, b []float64
	names := map[string]bool{}
	for _, p := range c.Pairs {
		if p.Ours.Failed == "" {
			a = append(a, c.Figure.Of(p.Ours))
		}
		if r, ok := p.Best(c.Figure); ok {
			b = append(b, c.Figure.Of(r))
			names[r.System+" "+r.Protocol] = true
		}
	}
	return Median(a), Median(b), strings.Join(slices.Sorted(maps.Keys(names)), ", ")
}

// Summary is a cell over all pairs in which it was measured.
type Summary struct {
	Cell
	results []Result
	failed  int
}

// Summaries collects the results of each cell. Rows share results: each turn
// counts once.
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
		if r.Failed != "" {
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

var columns = []string{"system", "protocol", "operation", "users", "bytes", "ops/s", "p50 ms", "p99 ms", "p99.9 ms",
	"CPU s/1,000", "loader CPU s/1,000", "written/op", "MiB", "peak MiB", "errors", "turns"}

func (s Summary) median(of func(Result) float64) float64 {
	var list []float64
	for _, r := range s.results {
		list = append(list, of(r))
	}
	return Median(list)
}

func (s Summary) cells() []string {
	errors := int64(0)
	for _, r := range s.results {
		for _, n := range r.Errors {
			errors += n
		}
	}
	turns := strconv.Itoa(len(s.results))
	if s.failed > 0 {
		turns += fmt.Sprintf(", %d failed", s.failed)
	}
	const mib = 1 << 20
	of := func(f func(Result) float64) string {
		if n := s.median(f); n != 0 {
			return figure(n)
		}
		return "–" // nobody measured it
	}
	return []string{s.System, s.Protocol, s.operation(), strconv.Itoa(s.Users), strconv.Itoa(s.Size),
		of(func(r Result) float64 { return r.Rate }),
		of(func(r Result) float64 { return r.P50 }), of(func(r Result) float64 { return r.P99 }), of(func(r Result) float64 { return r.P999 }),
		of(func(r Result) float64 { return r.CPU }), of(func(r Result) float64 { return r.Loader }),
		of(func(r Result) float64 { return r.Written }),
		of(func(r Result) float64 { return float64(r.Memory) / mib }),
		of(func(r Result) float64 { return float64(r.Peak) / mib }), figures.Grouped(errors), turns}
}

// figure formats a number with three significant digits, but keeps all digits before the point.
func figure(f float64) string {
	switch {
	case math.IsNaN(f):
		return "–"
	case f >= 100:
		return figures.Grouped(int64(math.Round(f)))
	case f >= 10:
		return strconv.FormatFloat(f, 'f', 1, 64)
	case f >= 1:
		return strconv.FormatFloat(f, 'f', 2, 64)
	case f == 0:
		return "0"
	}
	return strconv.FormatFloat(f, 'f', 3, 64)
}

func times(f float64) string {
	if math.IsNaN(f) {
		return "–"
	}
	return ratio(f) + " ×"
}

func span(list []float64) string {
	if len(list) == 0 {
		return "–"
	}
	return ratio(slices.Min(list)) + "–" + ratio(slices.Max(list))
}

// ratio returns two decimals, or more if they would be zeros.
func ratio(f float64) string {
	if f > 0 && f < 0.01 {
		return strconv.FormatFloat(f, 'f', 4, 64)
	}
	return strconv.FormatFloat(f, 'f', 2, 64)
}

func goal(c Comparison, f float64) string {
	switch {
	case f == 0:
		return "–"
	case c.Figure.Lower():
		return "≤ " + strconv.FormatFloat(f, 'g', 3, 64) + " ×"
	}
	return "≥ " + strconv.FormatFloat(f, 'g', 3, 64) + " ×"
}
