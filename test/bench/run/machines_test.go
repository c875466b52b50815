package run

import (
	"slices"
	"testing"
	"time"

	"paxos/test/bench/load"
	"paxos/test/bench/report"
)

func TestFillMachinesReportsTheSlowestMachine(t *testing.T) {
	groups := []load.Group{{Ops: 100}, {Ops: 2}, {Ops: 4}}
	for i, took := range []time.Duration{1, 30, 20} {
		for range groups[i].Ops {
			groups[i].Latency.Add(took * time.Millisecond)
		}
	}
	r := report.Result{P50: 1}
	fillMachines(&r, groups, 2)
	want := []report.MachineResult{{Rate: 50, P50: 1, P99: 1}, {Rate: 1, P50: 30, P99: 30}, {Rate: 2, P50: 20, P99: 20}}
	if r.P50 != 30 || !slices.Equal(r.Machines, want) {
		t.Errorf("p50 = %v, machines = %+v; want 30, %+v", r.P50, r.Machines, want)
	}
}

// In repeated comparisons, our system and the other one must take turns to run first.
func TestCellOrderAlternates(t *testing.T) {
	row := rowSpec{ours: "paxos http", peers: "etcd grpc"}.row()
	for pair, first := range []string{"paxos", "etcd", "paxos"} {
		if cells := cellOrder(row, pair); len(cells) != 2 || cells[0].System != first {
			t.Errorf("cellOrder in repetition %d = %v, want %s first", pair, cells, first)
		}
	}
}
