//go:build full

package sim

import (
	"testing"

	"paxos/test/support/testutil"
)

// A journal may reach its limit long before a snapshot is due. Writes must continue: learners take early snapshots, and
// acceptors truncate.
func TestFullDiskIsFreedBeforeASnapshotIsDue(t *testing.T) {
	for seed := uint64(1); seed <= testutil.Size[uint64](1, 5); seed++ {
		s := faultFreeScenario(seed)
		s.SegmentBytes, s.DiskLimit, s.SnapshotSlots = 4096, 10*4096, 1<<40
		s.Safety, s.Healing = 60*second, 0
		w := newWorld(&s, nil)
		for i := range int64(6) {
			before := w.counts.Writes
			w.runUntil((i+1)*10*second, nil)
			if len(w.objections) > 0 {
				t.Fatalf("seed %d: %v", seed, w.objections[0])
			}
			if w.counts.Writes == before {
				t.Fatalf("seed %d: no write was acknowledged from second %d to %d; disks were full %d times, and had room again %d times",
					seed, 10*i, 10*(i+1), w.counts.DisksFilled, w.counts.DisksFreed)
			}
		}
		if w.counts.DisksFilled < 6 {
			t.Errorf("seed %d: disks were full only %d times, want at least 6 for a meaningful test",
				seed, w.counts.DisksFilled)
		}
	}
}
