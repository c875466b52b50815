package report

import (
	"encoding/xml"
	"slices"
	"strings"
	"testing"
)

// machinesComparison returns a benchmark result from three simulated machines, in which our p50 is 12 ms at the slowest
// machine, and etcd's is 15 ms at its leader and 24 ms at its slowest machine.
func machinesComparison(f Figure) Comparison {
	ours := Result{Cell: Cell{System: "paxos" + OnMachines, Protocol: "grpc"}, P50: 12,
		Machines: []MachineResult{{P50: 10, Leader: true}, {P50: 12}, {P50: 11}}}
	etcd := Result{Cell: Cell{System: "etcd" + OnMachines}, P50: 24,
		Machines: []MachineResult{{P50: 24}, {P50: 15, Leader: true}, {P50: 23}}}
	return Comparison{
		Row: Row{Name: "put-latency", Description: "a < b", Ours: ours.Cell, Peers: []Cell{etcd.Cell}, Figure: f,
			Bound: 1},
		Pairs: []Pair{{Ours: ours, Peers: []Result{etcd}}},
	}
}

func TestLeaderP50ComparesOurSlowestWithThePeersLeader(t *testing.T) {
	if ours, peer, _ := machinesComparison(LeaderP50).Medians(); ours != 12 || peer != 15 {
		t.Errorf("ours = %v, peer = %v; want 12, 15", ours, peer)
	}
}

func TestTextShowsEachMachine(t *testing.T) {
	var b strings.Builder
	err := Text(&b, []Comparison{machinesComparison(P50)})
	if text := strings.Join(strings.Fields(b.String()), " "); err != nil || !strings.Contains(text, "15.0 23.0 24.0") {
		t.Errorf("%v\n%s", err, &b)
	}
}

func TestChartDrawsMeasuredRowsOfMachinesToScale(t *testing.T) {
	omitted := slices.Repeat([]Comparison{machinesComparison(P50)}, 4)
	omitted[0].Name, omitted[0].Pairs = "get-latency", nil
	omitted[1].Name, omitted[1].Ours.System = "put-rate", "paxos"
	omitted[2].Name, omitted[2].Ours.Protocol = "client-gets", "client"
	omitted[3].Name, omitted[3].Ours.Op = "sweep-etcd-get-2000", Sweep
	if _, err := Chart(omitted); err == nil {
		t.Error("a chart without rows is not refused")
	}
	svg, err := Chart(append(omitted, machinesComparison(P50)))
	if err != nil {
		t.Fatal(err)
	}
	var image struct {
		Bars []struct {
			Width float64 `xml:"width,attr"`
		} `xml:"g>rect"`
		Texts []string `xml:"g>text"`
	}
	if err := xml.Unmarshal([]byte(svg), &image); err != nil {
		t.Fatal(err)
	}
	if len(image.Bars) != 2 || image.Bars[0].Width != barWidth/2 || image.Bars[1].Width != barWidth {
		t.Errorf("bars = %v, want one of half and one of full width", image.Bars)
	}
	if got := strings.Join(image.Texts, "|"); got != "a < b|ours|12.0 ms (0.50 ×)|etcd|24.0 ms" {
		t.Errorf("texts: %s", got)
	}
}
