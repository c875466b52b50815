package learner_test

import (
	"testing"

	"paxos/learner"
	"paxos/paxos"
)

const interimTicks = 10

// tickAndTakeSaves passes ticks, and returns the snapshots that the learner has passed to the keeper, its writer of
// snapshots, since the last call.
func (f *fixture) tickAndTakeSaves(ticks int) []paxos.SaveSnapshot {
	for range ticks {
		f.tick(1)
		f.collect(f.l.Flush())
	}
	list := takeSent[paxos.SaveSnapshot](f)[paxos.Keeper]
	f.sent = nil
	return list
}

func TestInterimSnapshotIsDueByTimeAndNotReported(t *testing.T) {
	f := newFixtureWith(t, &machine{snapshotEvery: 4}, func(c *learner.Config) {
		withDisk(c)
		c.InterimTicks = func() int { return interimTicks }
	})
	if got := f.tickAndTakeSaves(3 * interimTicks); len(got) > 0 {
		t.Fatalf("an empty learner saves %+v", got)
	}
	f.chooseSlots(1)
	if got := f.tickAndTakeSaves(interimTicks - 1); len(got) > 0 {
		t.Fatalf("too early: %+v", got)
	}
	f.chooseSlots(2) // a new slot does not postpone the save
	if got := f.tickAndTakeSaves(3 * interimTicks); len(got) != 1 || !got[0].Interim || got[0].State.Applied() != 3 {
		t.Fatalf("saves = %+v, want one interim snapshot of slot 2", got)
	}
	f.deliver(paxos.Keeper, paxos.SnapshotSaved{Interim: 2})
	f.tick(reportTicks)
	if kept := takeSent[paxos.Kept](f)["a1"]; len(kept) != 1 || kept[0].Last != 0 ||
		len(takeSent[paxos.StateIs](f)) > 0 {
		t.Errorf("the interim snapshot was reported: %+v", f.sent)
	}
	if got := f.tickAndTakeSaves(3 * interimTicks); len(got) > 0 {
		t.Fatalf("an idle learner saves %+v", got)
	}
	f.chooseSlots(3, 4)
	if got := f.tickAndTakeSaves(3 * interimTicks); len(got) != 1 || got[0].Interim {
		t.Errorf("the regular snapshot: %+v", got)
	}
}
