package acceptor_test

import (
	"testing"

	"github.com/google/go-cmp/cmp"

	"paxos/paxos"
)

func TestFullDiskAsksLaggingLearnersForSnapshots(t *testing.T) {
	cfg := configOf("a1")
	cfg.Snapshots, cfg.TruncateSlots = 2, 1
	a := newMemberWithVotes(t, cfg, 10)
	snapshotRequest := paxos.Nack{Reason: paxos.DiskFull, Promise: ballot(1, "p1"), Floor: 1}
	// want delivers a learner's snapshot report. It checks whether the acceptor responds by asking that learner for an
	// early snapshot, and that the request carries floor.
	want := func(what string, id paxos.NodeID, last, previous, floor paxos.Slot, target bool) {
		t.Helper()
		var list []paxos.Message
		for _, e := range reportSnapshots(a, id, last, previous).Send {
			if e.To != id {
				t.Errorf("%s: %s is told %+v", what, e.To, e.Message)
			}
			list = append(list, e.Message)
		}
		var expected []paxos.Message
		if snapshotRequest.Floor = floor; target {
			expected = []paxos.Message{snapshotRequest}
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
	want("both learners block truncation", "l2", 4, 0, 1, true)
	want("both learners block truncation", "l1", 4, 0, 1, true)
	want("only l2 blocks truncation", "l1", 8, 4, 1, false)
	want("l2 advances, and still blocks truncation", "l2", 6, 3, 4, true)
	want("only l1 blocks truncation", "l2", 9, 8, 5, false)
	want("only l1 blocks truncation", "l1", 8, 4, 5, true)
	step(a, "a1", paxos.DiskSpace{})
	want("there is room again", "l1", 8, 4, 5, false)
}
