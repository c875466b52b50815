package report

import (
	"fmt"
	"io"
	"slices"
	"strings"
	"text/tabwriter"
)

// OnMachines is the suffix of a system's name if it runs on simulated machines. Each machine is a network namespace
// with one server and its callers.
const OnMachines = "/machines"

// HasMachines reports whether the cell, one system under one load, runs on simulated machines.
func (c Cell) HasMachines() bool { return strings.HasSuffix(c.System, OnMachines) }

// MachineResult is what the callers on one machine measured.
type MachineResult struct {
	Leader bool    `json:"leader,omitempty"`
	Rate   float64 `json:"ops_per_second"`
	P50    float64 `json:"p50_ms"`
	P99    float64 `json:"p99_ms"`
}

// leaderP50 returns the p50 at the leader's machine, or 0 if no machine led.
func (r Result) leaderP50() float64 {
	if i := slices.IndexFunc(r.Machines, func(m MachineResult) bool { return m.Leader }); i >= 0 {
		return r.Machines[i].P50
	}
	return 0
}

// followerP50s returns the p50 at each machine that did not lead, the fastest first.
func (r Result) followerP50s() (list []float64) {
	for _, m := range r.Machines {
		if !m.Leader {
			list = append(list, m.P50)
		}
	}
	slices.Sort(list)
	return list
}

// writeMachines writes each machine's p50, as the median of all runs. It writes nothing if no cell ran on machines.
func writeMachines(w io.Writer, list []Summary) error {
	list = slices.DeleteFunc(slices.Clone(list), func(s Summary) bool {
		return len(s.results) == 0 || len(s.results[0].Machines) == 0 || s.results[0].leaderP50() == 0
	})
	if len(list) == 0 {
		return nil
	}
	t := tabwriter.NewWriter(w, 0, 4, 2, ' ', 0)
	fmt.Fprintln(t, "\nP50 MS OF\tAT THE LEADER\tFASTER FOLLOWER\tSLOWER FOLLOWER")
	for _, s := range list {
		fmt.Fprintf(t, "%s\t%s", s.Cell, formatNumber(s.median(Result.leaderP50)))
		for i := range s.results[0].followerP50s() {
			fmt.Fprintf(t, "\t%s", formatNumber(s.median(func(r Result) float64 { return r.followerP50s()[i] })))
		}
		fmt.Fprintln(t)
	}
	return t.Flush()
}
