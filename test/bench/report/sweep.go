package report

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
)

// Sweep is the operation (Cell.Op) of the benchmarks that time each call of an API, one after another. The
// documentation shows their results in a table of their own.
const Sweep = "sweep"

// CallCPU returns the name under which Result.Extra has the CPU time for one call of a sweep.
func CallCPU(call string) Figure { return Figure(call + ", µs") }

// sweepTable returns a Markdown table with a line for each API. A ratio is our figure divided by that of the peer, the
// system that we compare with, so a ratio above 1 means that the peer is better. A line has the median of the calls'
// ratios, and names the calls at which the peer is better. Each call is measured with two sizes of the store, and the
// worse ratio counts.
func sweepTable(list []Comparison) string {
	ratios := map[string]map[string]float64{} // by API and call
	for _, c := range list {
		if c.Ours.Op != Sweep {
			continue
		}
		api, call, _ := strings.Cut(c.Description, " ")
		if ratios[api] == nil {
			ratios[api] = map[string]float64{}
		}
		ratios[api][call] = max(ratios[api][call], Median(c.Ratios()))
	}
	var b strings.Builder
	b.WriteString("| API | calls | median ratio | calls that we lose |\n| --- | ---: | ---: | --- |\n")
	for _, api := range slices.Sorted(maps.Keys(ratios)) {
		var all []float64
		var lost []string
		for call, ratio := range ratios[api] {
			if all = append(all, ratio); ratio > 1 {
				lost = append(lost, fmt.Sprintf("`%s` **%s**", call, formatFactor(ratio)))
			}
		}
		slices.Sort(lost)
		fmt.Fprintf(&b, "| %s | %d | %s | %s |\n", api, len(all), formatFactor(Median(all)),
			cmp.Or(strings.Join(lost, ", "), "none"))
	}
	return b.String()
}
