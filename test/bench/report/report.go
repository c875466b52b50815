// Package report stores and presents the benchmark's results. It writes JSON, text, the tables of
// docs/design/performance.md, and a chart.
//
// A cell is one system under one load, and a figure is one measured quantity, such as the p99. A peer is a system that
// ours is compared with. A row compares one figure of our cell with the peers' cells. It is measured several times,
// each time as a pair of runs: ours and the peers'. The row's bound is the ratio that ours must reach.
//
// The package measures nothing, and judges only whether a row meets its bound.
package report

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strings"
)

// Cell describes one measurement: a system under one load.
type Cell struct {
	System   string `json:"system"`   // "paxos", "etcd", …
	Protocol string `json:"protocol"` // "http", "grpc", …
	Op       string `json:"op"`
	Users    int    `json:"users"`
	Size     int    `json:"size"`               // bytes of a value
	Keys     int    `json:"keys,omitempty"`     // of a large store
	Delay    int    `json:"delay_ms,omitempty"` // between two machines, one way
	Pace     int    `json:"pace,omitempty"`     // puts a second, of a steady load
}

// String describes the cell in one line.
func (c Cell) String() string {
	return fmt.Sprintf("%s over %s: %s, %d users, %d B", c.System, c.Protocol, c.operation(), c.Users, c.Size)
}

// operation returns Op, with the delay if there is one.
func (c Cell) operation() string {
	if c.Delay == 0 {
		return c.Op
	}
	return fmt.Sprintf("%s (%d ms links)", c.Op, c.Delay)
}

// Result is one measurement of a cell. Figures that do not apply are 0.
type Result struct {
	Cell
	Rate      float64          `json:"ops_per_second"`            // the median of the intervals
	Intervals []float64        `json:"intervals,omitempty"`       // ops/s of each
	P50       float64          `json:"p50_ms"`                    // latency in milliseconds, like the next three
	P99       float64          `json:"p99_ms"`                    //
	P999      float64          `json:"p999_ms"`                   //
	Longest   float64          `json:"max_ms"`                    //
	CPU       float64          `json:"cpu_s_per_1000_ops"`        // of all server processes
	BenchCPU  float64          `json:"loader_cpu_s_per_1000_ops"` // of the bench itself
	Written   float64          `json:"bytes_written_per_op"`      // of all servers
	Memory    int64            `json:"memory_bytes"`              // resident, all servers, at the end
	Peak      int64            `json:"memory_peak_bytes"`         // the sum of each server's peak
	Outage    float64          `json:"outage_ms,omitempty"`       // longest time without a successful write
	Ops       int64            `json:"ops"`
	Errors    map[string]int64 `json:"errors,omitempty"`
	Checked   int              `json:"keys_read_back"`
	// PSS is the proportional set size of all servers, in bytes: their resident memory, with each shared page divided
	// among the processes that share it. For a load on simulated machines it is the highest sample during the load. For
	// other cells it is the value at the end.
	PSS int64 `json:"memory_pss_bytes,omitempty"`
	// Idle is the CPU of all servers without load, in percent of a core.
	Idle float64 `json:"idle_cpu_percent,omitempty"`
	// Machines has each machine's own figures. P50, P99 and P999 are then those of the slowest machine.
	Machines []MachineResult `json:"machines,omitempty"`
	// Failure says why the result is invalid, or is "" if it is valid.
	Failure string `json:"failed,omitempty"`
	// Extra holds figures that only this kind of cell has.
	Extra map[Figure]float64 `json:"more,omitempty"`
}

// Figure names a figure that rows compare.
type Figure string

// The figures of rows. Each string is printed as the figure's unit, and may begin with a label and a comma (see unit).
// These first figures are fields of Result: Rate is operations a second, P50 the median latency, PSS the servers'
// memory, and CPUPerOp their processor time for one operation.
const (
	Rate     Figure = "a second"
	P50      Figure = "ms"
	Outage   Figure = "ms without a write"
	PSS      Figure = "MiB"
	CPUPerOp Figure = "µs"
	IdleCPU  Figure = "% of a core"
	// LeaderP50 compares a peer's median latency at its leader's machine with ours at our slowest machine.
	LeaderP50 Figure = "leader, ms"

	// These figures describe the slowest requests.
	P99     Figure = "p99, ms"
	P999    Figure = "p99.9, ms"
	Slowest Figure = "slowest, ms"

	// The figures of a large store are in Result.Extra.
	FillCPU     Figure = "fill, s"
	FillWritten Figure = "written, MiB"
	Anonymous   Figure = "anonymous, MiB"
	PageP50     Figure = "page, ms"
	ListCPU     Figure = "list, s of CPU"
	ReplaceCPU  Figure = "replace, s of CPU"
	WatchCPU    Figure = "watchers, s of CPU"
	LeaseCPU    Figure = "leases, s of CPU"
	Start       Figure = "start, s"

	// The figures of the overload benchmarks are in Result.Extra.
	SmallP99 Figure = "small p99, ms"
	CatchUp  Figure = "catch-up, s"

	// The figures of the archive benchmarks are in Result.Extra.
	Replay       Figure = "replay, % of the writes' time"
	FollowerPeak Figure = "follower, MiB at most"
)

// unit returns the words that follow a value of f: its name, or the part after the comma.
func (f Figure) unit() string {
	if _, unit, named := strings.Cut(string(f), ", "); named {
		return unit
	}
	return string(f)
}

// LowerIsBetter reports whether a lower value is better.
func (f Figure) LowerIsBetter() bool { return f != Rate }

// ValueIn returns this figure of a result.
func (f Figure) ValueIn(r Result) float64 {
	switch f {
	case Rate:
		return r.Rate
	case P50:
		return r.P50
	case P99:
		return r.P99
	case P999:
		return r.P999
	case Slowest:
		return r.Longest
	case Outage:
		return r.Outage
	case PSS:
		return float64(r.PSS) / (1 << 20)
	case CPUPerOp:
		return r.CPU * 1000
	case IdleCPU:
		return r.Idle
	case LeaderP50:
		if strings.HasPrefix(r.System, "paxos") {
			return r.P50
		}
		return r.leaderP50()
	}
	return r.Extra[f]
}

// Row compares one of our cells with a peer's, or with the best of several.
type Row struct {
	Name        string  `json:"row"`
	Description string  `json:"what"`
	Ours        Cell    `json:"ours"`
	Peers       []Cell  `json:"peers"`
	Figure      Figure  `json:"figure"`
	Bound       float64 `json:"at_least"` // the bound on ours divided by the peer's; an upper bound if lower is better
	// Stretch is a more ambitious bound, or 0.
	Stretch float64 `json:"stretch"`
}

// Pair holds one run of each side of a row.
type Pair struct {
	Ours  Result   `json:"ours"`
	Peers []Result `json:"peers"`
}

// Best returns the best valid result of the peers, or false if there is none.
func (p Pair) Best(f Figure) (Result, bool) {
	valid := slices.DeleteFunc(slices.Clone(p.Peers), func(r Result) bool { return r.Failure != "" })
	if len(valid) == 0 {
		return Result{}, false
	}
	by := func(a, b Result) int { return cmp.Compare(f.ValueIn(a), f.ValueIn(b)) }
	if f.LowerIsBetter() {
		return slices.MinFunc(valid, by), true
	}
	return slices.MaxFunc(valid, by), true
}

// Ratio returns our figure divided by the best peer's, or false if a side has no valid result.
func (p Pair) Ratio(f Figure) (float64, bool) {
	peer, ok := p.Best(f)
	if !ok || p.Ours.Failure != "" || f.ValueIn(peer) == 0 {
		return 0, false
	}
	return f.ValueIn(p.Ours) / f.ValueIn(peer), true
}

// Comparison is a row together with its results.
type Comparison struct {
	Row
	Source
	Pairs []Pair `json:"pairs"`
}

// Ratios returns the ratios of the valid pairs.
func (c Comparison) Ratios() []float64 {
	var list []float64
	for _, p := range c.Pairs {
		if r, ok := p.Ratio(c.Figure); ok {
			list = append(list, r)
		}
	}
	return list
}

// Verdict compares the median ratio with the row's bounds. It returns "stretch" if the ambitious bound is met, "holds"
// if only the required bound is, and otherwise "missed". A row without a bound is "for information", and one without
// valid results is "nothing measured".
func (c Comparison) Verdict() string {
	ratios := c.Ratios()
	if len(ratios) == 0 && (len(c.Peers) > 0 || len(c.Pairs) == 0) {
		return "nothing measured"
	}
	reaches := func(goal float64) bool {
		if c.Figure.LowerIsBetter() {
			return Median(ratios) <= goal
		}
		return Median(ratios) >= goal
	}
	switch {
	case c.Bound == 0:
		return "for information"
	case c.Stretch != 0 && reaches(c.Stretch):
		return "stretch"
	case reaches(c.Bound):
		return "holds"
	}
	return "missed"
}

// Median returns the middle value, the mean of the two middle values, or NaN if there are none.
func Median(list []float64) float64 {
	if len(list) == 0 {
		return math.NaN()
	}
	s := slices.Sorted(slices.Values(list))
	return (s[(len(s)-1)/2] + s[len(s)/2]) / 2
}
