package learner_test

import (
	"testing"

	"paxos/learner"
	"paxos/paxos"
)

const interimTicks = 10

// savesIn passes ticks, and returns the snapshots that the learner has asked for since the last call.
func (d *fixture) savesIn(ticks int) []paxos.SaveSnapshot {
	for range ticks {
		d.tick(1)
		d.collect(d.l.Flush())
	}
	list := takeSent[paxos.SaveSnapshot](d)[paxos.Keeper]
	d.sent = nil
	return list
}

func TestInterimSnapshotIsDueByTimeAndNotReported(t *testing.T) {
	d := newFixtureWith(t, &machine{snapshotEvery: 4}, func(c *learner.Config) {
		withDisk(c)
		c.InterimTicks = func() int { return interimTicks }
	})
	if got := d.savesIn(3 * interimTicks); len(got) > 0 {
		t.Fatalf("an empty learner saves %+v", got)
	}
	d.chooseSlots(1)
	if got := d.savesIn(interimTicks - 1); len(got) > 0 {
		t.Fatalf("too early: %+v", got)
	}
	d.chooseSlots(2) // a new slot does not postpone the save
	if got := d.savesIn(3 * interimTicks); len(got) != 1 || !got[0].Interim || got[0].State.Applied() != 3 {
		t.Fatalf("%+v", got)
	}
	d.deliver(paxos.Keeper, paxos.SnapshotSaved{Interim: 2})
	d.tick(reportTicks)
	if kept := takeSent[paxos.Kept](d)["a1"]; len(kept) != 1 || kept[0].Last != 0 ||
		len(takeSent[paxos.StateIs](d)) > 0 {
		t.Errorf("it reports %+v", d.sent)
	}
	if got := d.savesIn(3 * interimTicks); len(got) > 0 {
		t.Fatalf("an idle learner saves %+v", got)
	}
	d.chooseSlots(3, 4)
	if got := d.savesIn(3 * interimTicks); len(got) != 1 || got[0].Interim {
		t.Errorf("the regular snapshot: %+v", got)
	}
}
