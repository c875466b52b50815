package acceptor_test

import (
	"testing"

	"github.com/google/go-cmp/cmp"

	"paxos/paxos"
)

// An acceptor may truncate the slots that both learners have in their previous (second-newest) snapshot. If its disk is
// nearly full and truncation would help (DiskSpace.Truncate), it asks the learner that blocks truncation for an early
// snapshot. That request is a Nack with the reason DiskFull.
func TestFullDiskAsksLaggingLearnersForSnapshots(t *testing.T) {
	cfg := configOf("a1")
	cfg.Snapshots, cfg.TruncateSlots = 2, 1
	a := newMemberWithVotes(t, cfg, 10)
	snapshotRequest := paxos.Nack{Reason: paxos.DiskFull, Promise: ballot(1, "p1"), Floor: 1}
	// report delivers a learner's snapshot report. It checks whether the acceptor responds by asking that learner for
	// an early snapshot, and that the request carries floor.
	report := func(what string, id paxos.NodeID, last, previous, floor paxos.Slot, wantRequest bool) {
		t.Helper()
		var got []paxos.Message
		for _, e := range reportSnapshots(a, id, last, previous).Send {
			if e.To != id {
				t.Errorf("%s: another node, %s, was sent %+v", what, e.To, e.Message)
			}
			got = append(got, e.Message)
		}
		var expected []paxos.Message
		if snapshotRequest.Floor = floor; wantRequest {
			expected = []paxos.Message{snapshotRequest}
		}
		if diff := cmp.Diff(expected, got); diff != "" {
			t.Errorf("%s: %s", what, diff)
		}
	}
	report("there is room", "l1", 4, 0, 1, false)
	step(a, "a1", paxos.DiskSpace{Full: true})
	report("the log takes little of the disk", "l1", 4, 0, 1, false)
	step(a, "a1", paxos.DiskSpace{Full: true, Truncate: true})
	report("another learner has not reported yet", "l1", 4, 0, 1, false)
	report("both learners block truncation", "l2", 4, 0, 1, true)
	report("both learners block truncation", "l1", 4, 0, 1, true)
	report("only l2 blocks truncation", "l1", 8, 4, 1, false)
	report("l2 advances, and still blocks truncation", "l2", 6, 3, 4, true)
	report("only l1 blocks truncation", "l2", 9, 8, 5, false)
	report("only l1 blocks truncation", "l1", 8, 4, 5, true)
	step(a, "a1", paxos.DiskSpace{})
	report("there is room again", "l1", 8, 4, 5, false)
}
