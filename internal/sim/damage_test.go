package sim

import (
	"testing"

	"paxos/internal/kv"
	"paxos/paxos"
)

func TestDamagedPackIsExcusedOnlyIfABitWasFlippedAndNoCopyFound(t *testing.T) {
	for _, c := range []struct{ flipped, takesCopy, want bool }{
		{flipped: false, takesCopy: false, want: false},
		{flipped: true, takesCopy: true, want: false},
		{flipped: true, takesCopy: false, want: true},
	} {
		w, _ := newWorldWithLeader(t, 1)
		w.learnerFlipped = c.flipped
		asker := &host{role: paxos.LearnerRole}
		for range w.copiesFor(asker, kv.Head{Key: "k"}) {
			if c.takesCopy {
				break
			}
		}
		if got := asker.mayHaveDamagedPack(); got != c.want {
			t.Errorf("%+v: mayHaveDamagedPack() = %v", c, got)
		}
	}
}
