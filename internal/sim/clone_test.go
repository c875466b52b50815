//go:build full

package sim

import (
	"testing"

	"paxos/paxos"
	"paxos/test/support/testutil"
)

// The test starts acceptor1 from an old copy of its disk. Every running node must then distrust it. The simulator's
// checkers must report no violation (objection), apart from those that the old disk itself causes.
func TestRestoredOldDiskIsDetectedByNodesThatKnewTheNewer(t *testing.T) {
	for seed := uint64(1); seed <= testutil.Size[uint64](6, 30); seed++ {
		s := faultFreeScenario(seed)
		s.SnapshotSlots = 15
		w := newWorld(&s, nil)
		w.ignoreObjection = causedByOldDisk("acceptor1")
		awaitWrites := func(n int64) {
			t.Helper()
			want := w.counts.Writes + n
			if !w.runUntil(w.now+60*second, func() bool { return w.counts.Writes >= want }) || len(w.objections) > 0 {
				t.Fatalf("seed %d: %d of %d writes: %v", seed, w.counts.Writes, want, w.objections)
			}
		}
		awaitWrites(20)
		h := w.byID["acceptor1"][0]
		old := h.disk.Clone()
		old.Kill()
		awaitWrites(30)
		h.diskLost = true
		if seed%2 == 0 {
			w.kill(h) // a rollback; with odd seeds the copy runs beside the original
		}
		h.disk = old
		w.startProcess(h)
		awaitWrites(30)
		w.runUntil(w.now+5*second, nil)
		for _, p := range w.processes {
			if p.ended {
				continue
			}
			if !p.distrusts("acceptor1") {
				t.Errorf("seed %d: %s still trusts the old disk of acceptor1", seed, p.host.id)
			}
		}
		w.checkHistory()
		if len(w.objections) > 0 {
			t.Errorf("seed %d: %v", seed, w.objections[0])
		}
		if _, chosen := w.judge.Chosen(paxos.Slot(60)); !chosen {
			t.Errorf("seed %d: slot 60 was never chosen", seed)
		}
	}
}
