package acceptor_test

import (
	"testing"

	"github.com/google/go-cmp/cmp"

	"paxos/paxos"
)

func TestFullDiskAsksLaggingLearnersForSnapshots(t *testing.T) {
	cfg := configOf("a1")
	cfg.Snapshots, cfg.TruncateSlots = 2, 1
	a := upTo(t, cfg, 10)
	asks := paxos.Nack{Reason: paxos.DiskFull, Promise: ballot(1, "p1"), Floor: 1}
	want := func(what string, id paxos.NodeID, last, previous, floor paxos.Slot, asked bool) {
		t.Helper()
		var list []paxos.Message
		for _, e := range kept(a, id, last, previous).Send {
			if e.To != id {
				t.Errorf("%s: %s is told %+v", what, e.To, e.Message)
			}
			list = append(list, e.Message)
		}
		var expected []paxos.Message
		if asks.Floor = floor; asked {
			expected = []paxos.Message{asks}
		}
		if diff := cmp.Diff(expected, list); diff != "" {
			t.Errorf("%s: %s", what, diff)
		}
	}
	want("there is room", "l1", 4, 0, 1, false)
	step(a, "a1", paxos.DiskSpace{Full: true})
	want("the log takes little of the disk", "l1", 4, 0, 1, false)
	step(a, "a1", paxos.DiskSpace{Full: true, Truncate: true})
	want("another learner has not reported yet", "l1", 4, 0, 1, false)
	want("both hold it back", "l2", 4, 0, 1, true)
	want("both hold it back", "l1", 4, 0, 1, true)
	want("it waits for the other", "l1", 8, 4, 1, false)
	want("the last that holds it back", "l2", 6, 3, 4, true)
	want("now the first does", "l2", 9, 8, 5, false)
	want("now the first does", "l1", 8, 4, 5, true)
	step(a, "a1", paxos.DiskSpace{})
	want("there is room again", "l1", 8, 4, 5, false)
}
