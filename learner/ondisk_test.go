package learner_test

import (
	"strings"
	"testing"

	"paxos/learner"
	"paxos/paxos"
)

// newOnDiskFixture returns one of three learners of a state on disk. A snapshot is due after every second slot.
func newOnDiskFixture(t tester) *fixture {
	return newFixtureWith(t, &machine{snapshotEvery: 2}, func(c *learner.Config) {
		withDisk(c)
		c.Seeds.Learners = []paxos.NodeID{"l1", "l2", "l3"}
		c.PullTicks, c.FinishTicks, c.OnDisk, c.SpareBytes = pullTicks, finishTicks, func() bool { return true }, 7
	})
}

func TestOnDiskLearnerWaitsForItsKeeper(t *testing.T) {
	d := newOnDiskFixture(t)
	for slot := range paxos.Slot(30) {
		d.chooseSlots(slot + 1)
	}
	d.sent = nil
	d.tick(50)
	if d.l.Applied() != 9 || len(takeSent[paxos.CatchUp](d))+len(takeSent[paxos.Finish](d)) > 0 {
		t.Fatalf("it has applied the slots below %d, or asks for more", d.l.Applied())
	}
	for _, step := range []struct {
		saved paxos.SnapshotSaved
		next  paxos.Slot
	}{{paxos.SnapshotSaved{Slot: 2}, 11}, {paxos.SnapshotSaved{Slot: 8}, 17}, {paxos.SnapshotSaved{NoRoom: true}, 31}} {
		if d.deliver(paxos.Keeper, step.saved); d.l.Applied() != step.next {
			t.Fatalf("after %+v it has applied the slots below %d", step.saved, d.l.Applied())
		}
	}
	if kept := takeSent[paxos.Kept](d)["a1"]; kept[0].Spare != 7 {
		t.Errorf("%+v", kept)
	}
}

func TestOnDiskLearnerSlowsDownBeforeItWaitsForItsKeeper(t *testing.T) {
	d := newOnDiskFixture(t)
	for slot := range paxos.Slot(10) {
		v := vote(slot+1, ballot(1), strings.Repeat("x", 1<<20))
		d.learn("a1", v)
		d.learn("a2", withoutValue(v))
	}
	// Two snapshots are due after slot 4, three after slot 6, and four after slot 8.
	for tick, want := range []paxos.Slot{6, 6, 7, 7, 7, 7, 7, 7, 8, 8, 8, 8, 8, 8, 9, 9, 9, 9, 9, 9, 9} {
		if d.l.Applied() != want || !d.l.IsKeeperBehind() {
			t.Fatalf("at tick %d it has applied the slots below %d, want %d", tick, d.l.Applied(), want)
		}
		d.tick(1)
	}
}

// A snapshot is due after every second slot, so the learner begins to slow down after slot 4.
func TestOnDiskLearnerWithSpareMemorySlowsDownGradually(t *testing.T) {
	for name, c := range map[string]struct {
		valueBytes int
		want       paxos.Slot
	}{
		"two snapshots fit into 5 MiB": {1 << 20, 13},
		"at most four do not count":    {1, 17},
		"none fits, so all four count": {3 << 20, 9},
	} {
		d := newFixtureWith(t, &machine{snapshotEvery: 2}, func(c *learner.Config) {
			withDisk(c)
			c.OnDisk, c.MostUnsaved = func() bool { return true }, 4*5<<20
		})
		for slot := range c.want + 2 {
			v := vote(slot+1, ballot(1), strings.Repeat("x", c.valueBytes))
			d.learn("a1", v)
			d.learn("a2", withoutValue(v))
		}
		if d.tick(200); d.l.Applied() != c.want {
			t.Errorf("%s: it stops below slot %d, want %d", name, d.l.Applied(), c.want)
		}
	}
}

func TestOnDiskLearnerSavesTheQueuedStateInPlaceOfAnAbandonedOne(t *testing.T) {
	d := newOnDiskFixture(t)
	d.chooseSlots(1, 2, 3, 4)
	d.sent = nil
	d.deliver(paxos.Keeper, paxos.SnapshotSaved{NoView: true})
	saves := takeSent[paxos.SaveSnapshot](d)[paxos.Keeper]
	if len(saves) != 1 || saves[0].State.Applied() != 5 || d.l.IsKeeperBehind() {
		t.Errorf("the keeper is asked for %+v", saves)
	}
}

func TestOnDiskDisputeOutlastsLaterSnapshots(t *testing.T) {
	for _, settled := range []bool{false, true} {
		d := newOnDiskFixture(t)
		for slot := paxos.Slot(1); slot <= 40; slot++ {
			d.deliver(paxos.Keeper, paxos.SnapshotSaved{Slot: slot, Digest: paxos.Digest{1}})
			d.deliver("l2", paxos.StateIs{Slot: slot, Digest: paxos.Digest{2}})
			if settled && slot == 20 {
				d.deliver("l3", paxos.StateIs{Slot: slot, Digest: paxos.Digest{1}})
			}
			d.tick(100)
		}
		if settled != (d.broken == nil) {
			t.Errorf("settled is %v: %v", settled, d.broken)
		}
	}
}

func TestOnDiskTransferStaysWithItsSource(t *testing.T) {
	d := newOnDiskFixture(t)
	d.reportTruncated(50)
	d.wantPartRequest("l3", paxos.SnapshotAsk{})
	d.deliver("l3", paxos.SnapshotPart{Slot: 60, Size: 20})
	d.deliver(paxos.Keeper, paxos.PartWritten{From: "l3", Slot: 60, Next: 99, Have: 1 << 30, Total: 1 << 32})
	for range 10 {
		d.wantPartRequest("l3", paxos.SnapshotAsk{Slot: 60, Offset: 99})
		d.tick(200)
	}
	if got := d.l.Status().Fetched; got != 25 {
		t.Errorf("%d %% are fetched", got)
	}
	d.deliver(paxos.Keeper, paxos.PartWritten{From: "l3", Slot: 60, State: frozenState{61}})
	d.sent = nil
	d.reportTruncated(90) // the log has moved on
	d.wantPartRequest("l3", paxos.SnapshotAsk{})
	if d.tick(9000); len(takeSent[paxos.SnapshotAsk](d)["l2"]) == 0 {
		t.Error("it waits for a dead source for ever")
	}
}

func TestLostStateIsRegainedFromTheLog(t *testing.T) {
	d := newFixtureWith(t, &machine{}, func(c *learner.Config) { withDisk(c); c.Lost = 2 })
	for slot, want := range []paxos.Slot{2, 0} {
		if d.chooseSlots(paxos.Slot(slot + 1)); d.l.Status().Lost != want {
			t.Errorf("%+v", d.l.Status())
		}
	}
}

func TestOnDiskLearnerWithoutRoomAppliesWhileItsMemoryLasts(t *testing.T) {
	d := newFixtureWith(t, &machine{snapshotEvery: 2}, func(c *learner.Config) {
		withDisk(c)
		c.OnDisk, c.MostUnsaved = func() bool { return true }, 1
	})
	d.chooseSlots(1)
	d.chooseSlots(2)
	d.deliver(paxos.Keeper, paxos.SnapshotSaved{NoRoom: true})
	d.chooseSlots(3)
	if d.chooseSlots(4); d.l.Applied() != 4 || !d.l.AwaitsRoom() {
		t.Fatalf("it has applied the slots below %d", d.l.Applied())
	}
	if d.deliver(paxos.Keeper, paxos.SnapshotSaved{Slot: 3}); d.l.Applied() != 5 || d.l.AwaitsRoom() {
		t.Fatalf("with room, it has applied the slots below %d", d.l.Applied())
	}
}

func TestLatePartsCauseNoRequests(t *testing.T) {
	d := newOnDiskFixture(t)
	d.reportTruncated(50)
	d.deliver("l3", paxos.SnapshotPart{Slot: 60, Size: 20})
	d.deliver(paxos.Keeper, paxos.PartWritten{From: "l3", Slot: 60, Next: 10})
	d.sent = nil
	for _, part := range []paxos.SnapshotPart{{Slot: 60}, {Slot: 55}, {Slot: 60, Offset: 10}} {
		d.deliver("l3", part)
	}
	if written := takeSent[paxos.WritePart](d)[paxos.Keeper]; len(written) != 1 || written[0].Part.Offset != 10 {
		t.Errorf("%+v", written)
	}
}
