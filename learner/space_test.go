package learner_test

import (
	"testing"

	"paxos/learner"
	"paxos/paxos"
)

// newHelper returns a learner with a disk, for which no snapshot is ever due.
func newHelper(t tester) *fixture {
	return newFixtureWith(t, &machine{}, func(c *learner.Config) {
		withDisk(c)
		c.NoOp = []byte("nothing")
	})
}

// saves returns the slots of the snapshots sent to the keeper since the last call.
func (d *fixture) saves() (list []paxos.Slot) {
	for _, s := range sentOf[paxos.SaveSnapshot](d)[paxos.Keeper] {
		list = append(list, s.State.Applied()-1)
	}
	return list
}

func TestFullAcceptorTriggersTwoExtraSnapshots(t *testing.T) {
	d := newHelper(t)
	full := paxos.Nack{Reason: paxos.DiskFull}
	d.chosen(1, 2, 3)
	d.from("a9", full)
	d.from("a1", paxos.Nack{Reason: paxos.NotMember})
	if got := d.saves(); len(got) > 0 {
		t.Fatalf("saved %v without a request", got)
	}
	d.from("a1", full)
	d.from("a2", full)
	if got := d.saves(); len(got) != 1 || got[0] != 3 {
		t.Fatalf("slots %v are saved, not 3", got)
	}
	d.from(paxos.Keeper, paxos.SnapshotSaved{Slot: 3})
	d.sent = nil
	d.from("a1", full)
	d.from("a2", full)
	if got := sentOf[paxos.Propose](d)["p1"]; len(got) != 1 || string(got[0].Commands[0].Body) != "nothing" || got[0].Commands[0].Session != 0 {
		t.Fatalf("the second one needs another slot, and proposed is %+v", got)
	}
	d.chosen(4, 5)
	if got := d.saves(); len(got) != 1 || got[0] != 4 {
		t.Fatalf("slots %v are saved, not 4", got)
	}
	d.from(paxos.Keeper, paxos.SnapshotSaved{Slot: 4, Previous: 3})
	if got := d.saves(); len(got) > 0 {
		t.Errorf("saved %v after the requests ended", got)
	}
}

func TestSnapshotOnAFullDiskIsRetried(t *testing.T) {
	d := newHelper(t)
	full := paxos.Nack{Reason: paxos.DiskFull}
	d.chosen(1, 2)
	d.from("a1", full)
	d.from(paxos.Keeper, paxos.SnapshotSaved{NoRoom: true})
	d.saves()
	d.from("a1", full)
	if got := d.saves(); len(got) > 0 {
		t.Errorf("slots %v are saved at once again", got)
	}
	d.tick(3 * reportTicks)
	d.from("a1", full)
	if got := d.saves(); len(got) != 1 || got[0] != 2 {
		t.Errorf("slots %v are saved, not 2", got)
	}
}

func TestSnapshotOnAFullDiskIsRetriedWithoutARequest(t *testing.T) {
	d := newFixtureWith(t, &machine{due: 2}, withDisk)
	d.chosen(1, 2)
	if got := d.saves(); len(got) != 1 {
		t.Fatalf("slots %v are saved", got)
	}
	d.from(paxos.Keeper, paxos.SnapshotSaved{NoRoom: true})
	d.chosen(3)
	d.tick(62 * reportTicks)
	if got := d.saves(); len(got) > 0 {
		t.Errorf("slots %v are saved too soon", got)
	}
	d.tick(2 * reportTicks)
	if got := d.saves(); len(got) != 1 || got[0] != 3 {
		t.Errorf("slots %v are saved, not 3", got)
	}
	d.from(paxos.Keeper, paxos.SnapshotSaved{Slot: 3})
	d.chosen(4)
	d.from(paxos.Keeper, paxos.SnapshotSaved{Slot: 4, Previous: 3})
	d.chosen(5)
	d.saves()
	d.tick(99 * reportTicks)
	if got := d.saves(); len(got) > 0 {
		t.Errorf("there was room, and %v are saved again", got)
	}
}

func TestAStateWithoutRoomShrinksSlotBySlot(t *testing.T) {
	left := 3
	d := newFixtureWith(t, &machine{}, func(c *learner.Config) {
		withDisk(c)
		c.NoOp, c.Sweeping = []byte("nothing"), func() bool { return left > 0 }
	})
	full := paxos.Nack{Reason: paxos.DiskFull}
	d.chosen(1)
	if got := sentOf[paxos.Propose](d); len(got) > 0 {
		t.Fatalf("there is room, and %v is proposed", got)
	}
	d.from("a1", full)
	d.from(paxos.Keeper, paxos.SnapshotSaved{NoRoom: true})
	for slot := paxos.Slot(2); left > 0; slot++ {
		if got := sentOf[paxos.Propose](d)["p1"]; len(got) != 1 || string(got[0].Commands[0].Body) != "nothing" {
			t.Fatalf("before slot %d %+v is proposed", slot, got)
		}
		left--
		d.chosen(slot)
	}
	if got := sentOf[paxos.Propose](d); len(got) > 0 {
		t.Errorf("the state is small, and %v is proposed", got)
	}
	d.saves()
	d.from("a1", full)
	if got := d.saves(); len(got) != 1 || got[0] != 4 {
		t.Errorf("slots %v are saved at once, not 4", got)
	}
}
