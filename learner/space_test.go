package learner_test

import (
	"testing"

	"paxos/learner"
	"paxos/paxos"
)

// newNoOpFixture returns a learner with a disk and a no-op command. No regular snapshot is ever due.
func newNoOpFixture(t tester) *fixture {
	return newFixtureWith(t, &machine{}, func(c *learner.Config) {
		withDisk(c)
		c.NoOp = []byte("nothing")
	})
}

// savedSlots returns the slots of the snapshots sent to the keeper, which writes them to disk, since the last call.
func (f *fixture) savedSlots() (list []paxos.Slot) {
	for _, s := range takeSent[paxos.SaveSnapshot](f)[paxos.Keeper] {
		list = append(list, s.State.Applied()-1)
	}
	return list
}

// An acceptor with a full disk asks for snapshots with a Nack. It needs two, because it truncates only up to the
// second-newest.
func TestFullAcceptorTriggersTwoExtraSnapshots(t *testing.T) {
	f := newNoOpFixture(t)
	full := paxos.Nack{Reason: paxos.DiskFull}
	f.chooseSlots(1, 2, 3)
	f.deliver("a9", full)
	f.deliver("a1", paxos.Nack{Reason: paxos.NotMember})
	if got := f.savedSlots(); len(got) > 0 {
		t.Fatalf("saved %v without a request", got)
	}
	f.deliver("a1", full)
	f.deliver("a2", full)
	if got := f.savedSlots(); len(got) != 1 || got[0] != 3 {
		t.Fatalf("saved slots = %v, want 3", got)
	}
	f.deliver(paxos.Keeper, paxos.SnapshotSaved{Slot: 3})
	f.sent = nil
	f.deliver("a1", full)
	f.deliver("a2", full)
	if got := takeSent[paxos.Propose](f)["p1"]; len(got) != 1 || string(got[0].Commands[0].Body) != "nothing" ||
		got[0].Commands[0].Session != 0 {
		t.Fatalf("want a no-op for the second snapshot, got %+v", got)
	}
	f.chooseSlots(4, 5)
	if got := f.savedSlots(); len(got) != 1 || got[0] != 4 {
		t.Fatalf("saved slots = %v, want 4", got)
	}
	f.deliver(paxos.Keeper, paxos.SnapshotSaved{Slot: 4, Previous: 3})
	if got := f.savedSlots(); len(got) > 0 {
		t.Errorf("saved %v after the requests ended", got)
	}
}

func TestSnapshotOnAFullDiskIsRetried(t *testing.T) {
	f := newNoOpFixture(t)
	full := paxos.Nack{Reason: paxos.DiskFull}
	f.chooseSlots(1, 2)
	f.deliver("a1", full)
	f.deliver(paxos.Keeper, paxos.SnapshotSaved{NoRoom: true})
	f.savedSlots()
	f.deliver("a1", full)
	if got := f.savedSlots(); len(got) > 0 {
		t.Errorf("slots %v were saved again without a pause", got)
	}
	f.tick(3 * reportTicks)
	f.deliver("a1", full)
	if got := f.savedSlots(); len(got) != 1 || got[0] != 2 {
		t.Errorf("saved slots = %v, want 2", got)
	}
}

func TestSnapshotOnAFullDiskIsRetriedWithoutARequest(t *testing.T) {
	f := newFixtureWith(t, &machine{snapshotEvery: 2}, withDisk)
	f.chooseSlots(1, 2)
	if got := f.savedSlots(); len(got) != 1 {
		t.Fatalf("slots %v are saved", got)
	}
	f.deliver(paxos.Keeper, paxos.SnapshotSaved{NoRoom: true})
	f.chooseSlots(3)
	f.tick(62 * reportTicks)
	if got := f.savedSlots(); len(got) > 0 {
		t.Errorf("slots %v are saved too soon", got)
	}
	f.tick(2 * reportTicks)
	if got := f.savedSlots(); len(got) != 1 || got[0] != 3 {
		t.Errorf("saved slots = %v, want 3", got)
	}
	f.deliver(paxos.Keeper, paxos.SnapshotSaved{Slot: 3})
	f.chooseSlots(4)
	f.deliver(paxos.Keeper, paxos.SnapshotSaved{Slot: 4, Previous: 3})
	f.chooseSlots(5)
	f.savedSlots()
	f.tick(99 * reportTicks)
	if got := f.savedSlots(); len(got) > 0 {
		t.Errorf("there was room, and %v are saved again", got)
	}
}

// Sweeping reports that the state still frees old data with each slot. A learner whose snapshot did not fit proposes
// no-ops to supply those slots.
func TestAStateWithoutRoomShrinksSlotBySlot(t *testing.T) {
	slotsToShrink := 3
	f := newFixtureWith(t, &machine{}, func(c *learner.Config) {
		withDisk(c)
		c.NoOp, c.Sweeping = []byte("nothing"), func() bool { return slotsToShrink > 0 }
	})
	full := paxos.Nack{Reason: paxos.DiskFull}
	f.chooseSlots(1)
	if got := takeSent[paxos.Propose](f); len(got) > 0 {
		t.Fatalf("there is room, and %v is proposed", got)
	}
	f.deliver("a1", full)
	f.deliver(paxos.Keeper, paxos.SnapshotSaved{NoRoom: true})
	for slot := paxos.Slot(2); slotsToShrink > 0; slot++ {
		if got := takeSent[paxos.Propose](f)["p1"]; len(got) != 1 || string(got[0].Commands[0].Body) != "nothing" {
			t.Fatalf("before slot %d %+v is proposed", slot, got)
		}
		slotsToShrink--
		f.chooseSlots(slot)
	}
	if got := takeSent[paxos.Propose](f); len(got) > 0 {
		t.Errorf("the state is small, and %v is proposed", got)
	}
	f.savedSlots()
	f.deliver("a1", full)
	if got := f.savedSlots(); len(got) != 1 || got[0] != 4 {
		t.Errorf("saved slots = %v, want 4 at once", got)
	}
}
