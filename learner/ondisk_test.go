package learner_test

import (
	"strings"
	"testing"

	"paxos/learner"
	"paxos/paxos"
)

// newOnDiskFixture returns one of three learners whose state keeps its values on disk. A snapshot is due after every
// second slot. The tests play the keeper (paxos.Keeper), which writes the snapshots. The learner slows down when two
// snapshots are due and unsaved, and stops at four.
func newOnDiskFixture(t tester) *fixture {
	return newFixtureWith(t, &machine{snapshotEvery: 2}, func(c *learner.Config) {
		withDisk(c)
		c.Seeds.Learners = []paxos.NodeID{"l1", "l2", "l3"}
		c.PullTicks, c.FinishTicks, c.OnDisk, c.SpareBytes = pullTicks, finishTicks, func() bool { return true }, 7
	})
}

func TestOnDiskLearnerWaitsForItsKeeper(t *testing.T) {
	f := newOnDiskFixture(t)
	for slot := range paxos.Slot(30) {
		f.chooseSlots(slot + 1)
	}
	f.sent = nil
	f.tick(50)
	if f.l.Applied() != 9 || len(takeSent[paxos.CatchUp](f))+len(takeSent[paxos.Finish](f)) > 0 {
		t.Fatalf("watermark = %d, want 9 and no request for more slots", f.l.Applied())
	}
	for _, step := range []struct {
		saved paxos.SnapshotSaved
		next  paxos.Slot
	}{{paxos.SnapshotSaved{Slot: 2}, 11}, {paxos.SnapshotSaved{Slot: 8}, 17}, {paxos.SnapshotSaved{NoRoom: true}, 31}} {
		if f.deliver(paxos.Keeper, step.saved); f.l.Applied() != step.next {
			t.Fatalf("after %+v: watermark = %d, want %d", step.saved, f.l.Applied(), step.next)
		}
	}
	if kept := takeSent[paxos.Kept](f)["a1"]; kept[0].Spare != 7 {
		t.Errorf("reports = %+v, want Spare to be SpareBytes", kept)
	}
}

func TestOnDiskLearnerSlowsDownBeforeItWaitsForItsKeeper(t *testing.T) {
	f := newOnDiskFixture(t)
	for slot := range paxos.Slot(10) {
		v := vote(slot+1, ballot(1), strings.Repeat("x", 1<<20))
		f.learn("a1", v)
		f.learn("a2", withoutValue(v))
	}
	// Two snapshots are due after slot 4, three after slot 6, and four after slot 8.
	for tick, want := range []paxos.Slot{6, 6, 7, 7, 7, 7, 7, 7, 8, 8, 8, 8, 8, 8, 9, 9, 9, 9, 9, 9, 9} {
		if f.l.Applied() != want || !f.l.IsKeeperBehind() {
			t.Fatalf("at tick %d it has applied the slots below %d, want %d", tick, f.l.Applied(), want)
		}
		f.tick(1)
	}
}

// A snapshot is due after every second slot, so the learner begins to slow down after slot 4. Up to four further
// snapshots then do not count as unsaved, as long as their log fits into a quarter of MostUnsaved, here 5 MiB.
func TestOnDiskLearnerWithSpareMemorySlowsDownGradually(t *testing.T) {
	for name, c := range map[string]struct {
		valueBytes int
		want       paxos.Slot
	}{
		"two snapshots fit into 5 MiB":      {1 << 20, 13},
		"tiny values: four more may be due": {1, 17},
		"none fits into 5 MiB":              {3 << 20, 9},
	} {
		f := newFixtureWith(t, &machine{snapshotEvery: 2}, func(c *learner.Config) {
			withDisk(c)
			c.OnDisk, c.MostUnsaved = func() bool { return true }, 4*5<<20
		})
		for slot := range c.want + 2 {
			v := vote(slot+1, ballot(1), strings.Repeat("x", c.valueBytes))
			f.learn("a1", v)
			f.learn("a2", withoutValue(v))
		}
		if f.tick(200); f.l.Applied() != c.want {
			t.Errorf("%s: it stops below slot %d, want %d", name, f.l.Applied(), c.want)
		}
	}
}

func TestOnDiskLearnerSavesTheQueuedStateInPlaceOfAnAbandonedOne(t *testing.T) {
	f := newOnDiskFixture(t)
	f.chooseSlots(1, 2, 3, 4)
	f.sent = nil
	f.deliver(paxos.Keeper, paxos.SnapshotSaved{NoView: true})
	saves := takeSent[paxos.SaveSnapshot](f)[paxos.Keeper]
	if len(saves) != 1 || saves[0].State.Applied() != 5 || f.l.IsKeeperBehind() {
		t.Errorf("the keeper is asked for %+v", saves)
	}
}

// A dispute arises when l2 reports another digest for a snapshot. Unless l3 settles it, the learner must stop in the
// end.
func TestOnDiskDisputeOutlastsLaterSnapshots(t *testing.T) {
	for _, settled := range []bool{false, true} {
		f := newOnDiskFixture(t)
		for slot := paxos.Slot(1); slot <= 40; slot++ {
			f.deliver(paxos.Keeper, paxos.SnapshotSaved{Slot: slot, Digest: paxos.Digest{1}})
			f.deliver("l2", paxos.StateIs{Slot: slot, Digest: paxos.Digest{2}})
			if settled && slot == 20 {
				f.deliver("l3", paxos.StateIs{Slot: slot, Digest: paxos.Digest{1}})
			}
			f.tick(100)
		}
		if settled != (f.broken == nil) {
			t.Errorf("l3 agrees: %v; the learner ends with: %v", settled, f.broken)
		}
	}
}

func TestOnDiskTransferStaysWithItsSource(t *testing.T) {
	f := newOnDiskFixture(t)
	f.reportTruncated(50)
	f.wantPartRequest("l3", paxos.SnapshotAsk{})
	f.deliver("l3", paxos.SnapshotPart{Slot: 60, Size: 20})
	f.deliver(paxos.Keeper, paxos.PartWritten{From: "l3", Slot: 60, Next: 99, Have: 1 << 30, Total: 1 << 32})
	for range 10 {
		f.wantPartRequest("l3", paxos.SnapshotAsk{Slot: 60, Offset: 99})
		f.tick(200)
	}
	if got := f.l.Status().Fetched; got != 25 {
		t.Errorf("%d %% are fetched", got)
	}
	f.deliver(paxos.Keeper, paxos.PartWritten{From: "l3", Slot: 60, State: frozenState{61}})
	f.sent = nil
	f.reportTruncated(90) // the log has moved on
	f.wantPartRequest("l3", paxos.SnapshotAsk{})
	if f.tick(9000); len(takeSent[paxos.SnapshotAsk](f)["l2"]) == 0 {
		t.Error("it waits for a dead source for ever")
	}
}

func TestLostStateIsRegainedFromTheLog(t *testing.T) {
	f := newFixtureWith(t, &machine{}, func(c *learner.Config) { withDisk(c); c.Lost = 2 })
	for slot, want := range []paxos.Slot{2, 0} {
		if f.chooseSlots(paxos.Slot(slot + 1)); f.l.Status().Lost != want {
			t.Errorf("status = %+v, want Lost = %d", f.l.Status(), want)
		}
	}
}

func TestOnDiskLearnerWithoutRoomAppliesWhileItsMemoryLasts(t *testing.T) {
	f := newFixtureWith(t, &machine{snapshotEvery: 2}, func(c *learner.Config) {
		withDisk(c)
		c.OnDisk, c.MostUnsaved = func() bool { return true }, 1
	})
	f.chooseSlots(1)
	f.chooseSlots(2)
	f.deliver(paxos.Keeper, paxos.SnapshotSaved{NoRoom: true})
	f.chooseSlots(3)
	if f.chooseSlots(4); f.l.Applied() != 4 || !f.l.AwaitsRoom() {
		t.Fatalf("without room: watermark = %d, want 4", f.l.Applied())
	}
	if f.deliver(paxos.Keeper, paxos.SnapshotSaved{Slot: 3}); f.l.Applied() != 5 || f.l.AwaitsRoom() {
		t.Fatalf("with room: watermark = %d, want 5", f.l.Applied())
	}
}

func TestLatePartsCauseNoRequests(t *testing.T) {
	f := newOnDiskFixture(t)
	f.reportTruncated(50)
	f.deliver("l3", paxos.SnapshotPart{Slot: 60, Size: 20})
	f.deliver(paxos.Keeper, paxos.PartWritten{From: "l3", Slot: 60, Next: 10})
	f.sent = nil
	for _, part := range []paxos.SnapshotPart{{Slot: 60}, {Slot: 55}, {Slot: 60, Offset: 10}} {
		f.deliver("l3", part)
	}
	if written := takeSent[paxos.WritePart](f)[paxos.Keeper]; len(written) != 1 || written[0].Part.Offset != 10 {
		t.Errorf("written parts = %+v, want only the one at offset 10", written)
	}
}
