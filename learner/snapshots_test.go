package learner_test

import (
	"errors"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"paxos/learner"
	"paxos/paxos"
)

// These tests play the keeper (paxos.Keeper), the part of a node that reads and writes snapshot files. A learner
// reports the slots of its snapshots to the acceptors with Kept, and a snapshot's digest to other learners with
// StateIs.

const reportTicks = 4

// noPulls keeps a learner from requesting missing slots.
func noPulls(c *learner.Config) { c.PullTicks, c.FinishTicks, c.BeatTicks = 1<<20, 1<<20, 1<<20 }

// withDisk gives a learner a disk and suppresses unrelated messages.
func withDisk(c *learner.Config) {
	noPulls(c)
	c.Store, c.ReportTicks = 21, reportTicks
}

// newSavingFixture returns a learner with a disk, for which a snapshot is due after every second slot.
func newSavingFixture(t tester) *fixture {
	return newFixtureWith(t, &machine{snapshotEvery: 2}, withDisk)
}

func TestSnapshotHoldsExactlyTheSlotAtWhichItIsDue(t *testing.T) {
	f := newSavingFixture(t)
	f.chooseSlots(2, 3, 1) // slots 1 to 3 are applied in one go
	saves := takeSent[paxos.SaveSnapshot](f)[paxos.Keeper]
	if len(saves) != 1 || saves[0].State.Applied() != 3 || saves[0].Cluster != cluster || saves[0].Config != config.Stamp() {
		t.Fatalf("saves = %+v, want one of slot 2", saves)
	}
	f.chooseSlots(4)
	if got := takeSent[paxos.SaveSnapshot](f); len(got) > 0 {
		t.Errorf("a second save began during the first: %v", got)
	}
	f.chooseSlots(5, 6, 7)
	f.deliver(paxos.Keeper, paxos.SnapshotSaved{Slot: 2})
	if saves := takeSent[paxos.SaveSnapshot](f)[paxos.Keeper]; len(saves) != 1 || saves[0].State.Applied() != 7 {
		t.Errorf("want the newest queued snapshot to be saved next, got %+v", saves)
	}
	f.deliver(paxos.Keeper, paxos.SnapshotSaved{Slot: 6})
	if got := takeSent[paxos.SaveSnapshot](f); len(got) > 0 {
		t.Errorf("a save began although none was queued: %v", got)
	}
}

func TestSavingResumesAfterANewerSnapshotOvertakesASave(t *testing.T) {
	f := newSavingFixture(t)
	f.chooseSlots(1, 2)
	f.sent = nil
	f.deliver(paxos.Keeper, paxos.SnapshotSaved{Slot: 50, Digest: paxos.Digest{1}}) // fetched meanwhile
	f.deliver(paxos.Keeper, paxos.SnapshotSaved{Slot: 50, Digest: paxos.Digest{1}}) // the reply to the save
	f.chooseSlots(3, 4)
	if saves := takeSent[paxos.SaveSnapshot](f)[paxos.Keeper]; len(saves) != 1 || saves[0].State.Applied() != 5 {
		t.Errorf("saves = %+v, want one of slot 4", saves)
	}
}

func TestLearnerWithoutADiskSavesNothing(t *testing.T) {
	f := newFixtureWith(t, &machine{snapshotEvery: 1}, noPulls)
	f.chooseSlots(1, 2)
	f.collect(f.l.Flush())
	if got := takeSent[paxos.SaveSnapshot](f); len(got) > 0 {
		t.Errorf("saves = %v, want none", got)
	}
	f.sent = nil
	f.deliver("l2", paxos.SnapshotAsk{})
	f.tick(3 * reportTicks)
	if len(f.sent) > 0 {
		t.Errorf("sent %+v, want nothing", f.sent)
	}
}

func TestSavedSnapshotsAreReported(t *testing.T) {
	f := newSavingFixture(t)
	f.tick(reportTicks)
	if diff := cmp.Diff([]paxos.Kept{{Store: 21}}, takeSent[paxos.Kept](f)["a3"]); diff != "" {
		t.Error("a disk without snapshots must report that, because it may replace a disk with some: ", diff)
	}
	f.chooseSlots(1, 2)
	f.sent = nil
	digest := paxos.Digest{7}
	f.deliver("l2", paxos.SnapshotSaved{Slot: 2, Digest: digest})
	if len(f.sent) > 0 {
		t.Errorf("a SnapshotSaved from another node was accepted: %+v", f.sent)
	}
	f.deliver(paxos.Keeper, paxos.SnapshotSaved{Slot: 2, Previous: 0, Digest: digest})
	if diff := cmp.Diff([]paxos.Kept{{Store: 21, Last: 2}}, takeSent[paxos.Kept](f)["a1"]); diff != "" {
		t.Error(diff)
	}
	if diff := cmp.Diff(map[paxos.NodeID][]paxos.StateIs{"l2": {{Slot: 2, Digest: digest}}},
		takeSent[paxos.StateIs](f)); diff != "" {
		t.Error(diff)
	}
	f.deliver(paxos.Keeper, paxos.SnapshotSaved{Slot: 4, Previous: 2, Digest: digest})
	f.sent = nil
	f.tick(reportTicks)
	if diff := cmp.Diff([]paxos.Kept{{Store: 21, Last: 4, Previous: 2}}, takeSent[paxos.Kept](f)["a2"]); diff != "" {
		t.Error("Kept must be repeated, because acceptors forget it: ", diff)
	}
}

func TestLearnerResumesFromItsSnapshot(t *testing.T) {
	f := newFixtureWith(t, &machine{restoredSlot: 5}, func(c *learner.Config) {
		withDisk(c)
		c.Kept = paxos.SnapshotSaved{Slot: 5, Previous: 3}
	})
	f.chooseSlots(5, 6)
	f.wantApplied("6:s6")
	if s := f.l.Status(); s.Floor != 6 || s.Snapshot != 5 || s.Previous != 3 {
		t.Errorf("status = %+v, want floor 6 and the snapshots 5 and 3", s)
	}
	f.sent = nil
	f.deliver("l2", paxos.CatchUp{First: 2})
	if diff := cmp.Diff([]paxos.Chosen{{First: 2, Watermark: 7, Floor: 6}},
		takeSent[paxos.Chosen](f)["l2"]); diff != "" {
		t.Error("a page must not begin with a gap: ", diff)
	}
}

// Releases before 5 saved a snapshot when they stopped. Such a snapshot depends on that learner's settings.
func TestDigestOfAnIncomparableSnapshotIsNotReported(t *testing.T) {
	for _, incomparable := range []bool{false, true} {
		f := newFixtureWith(t, &machine{restoredSlot: 5}, func(c *learner.Config) {
			withDisk(c)
			c.Kept = paxos.SnapshotSaved{Slot: 5, Digest: paxos.Digest{1}, Incomparable: incomparable}
		})
		f.tick(100)
		isOwn := func(m paxos.StateIs) bool { return m.Slot == 5 }
		if reported := slices.ContainsFunc(takeSent[paxos.StateIs](f)["l2"], isOwn); reported == incomparable {
			t.Errorf("incomparable: %t, reported: %t", incomparable, reported)
		}
	}
}

func TestTheLogIsBounded(t *testing.T) {
	f := newFixtureWith(t, &machine{}, func(c *learner.Config) { noPulls(c); c.LogBytes = 6000 })
	for slot := paxos.Slot(1); slot <= 200; slot++ {
		f.chooseSlots(slot)
	}
	s := f.l.Status()
	if s.Floor < 180 || s.Floor > 195 {
		t.Errorf("status = %+v, want a floor from 180 to 195", s)
	}
	if got := f.l.Chosen(s.Floor, 1<<20); len(got) != int(201-s.Floor) || got[0].Slot != s.Floor {
		t.Errorf("%d entries from %d on", len(got), s.Floor)
	}
	f.learn("a1", vote(3, ballot(9), "y"))
	f.learn("a2", vote(3, ballot(9), "y"))
	if f.broken != nil {
		t.Errorf("votes in a slot below the floor stopped the learner: %v", f.broken)
	}
	f.learn("a1", vote(199, ballot(9), "y"))
	f.learn("a2", vote(199, ballot(9), "y"))
	if f.broken == nil {
		t.Error("a second value in slot 199 did not stop the learner")
	}
}

// reportTruncated tells the learner that its missing slots were truncated.
func (f *fixture) reportTruncated(floor paxos.Slot) {
	f.t.Helper()
	f.tick(2 * pullTicks)
	f.deliver("a1", paxos.Voted{Store: 11, First: f.l.Applied(), Next: floor, Floor: floor})
}

// newFetchingFixture returns a learner that has a disk and pulls missing slots.
func newFetchingFixture(t tester) *fixture {
	return newFixtureWith(t, &machine{}, func(c *learner.Config) { withDisk(c); c.PullTicks = pullTicks })
}

func (f *fixture) wantPartRequest(from paxos.NodeID, want paxos.SnapshotAsk) {
	f.t.Helper()
	got := takeSent[paxos.SnapshotAsk](f)
	if len(got) != 1 || len(got[from]) != 1 || got[from][0] != want {
		f.t.Fatalf("want %+v of %s, got %v", want, from, got)
	}
}

func TestTruncatedSlotsAreReplacedByASnapshotFetchedInParts(t *testing.T) {
	f := newFetchingFixture(t)
	f.chooseSlots(1)
	f.reportTruncated(50)
	f.wantPartRequest("l2", paxos.SnapshotAsk{})
	part := paxos.SnapshotPart{Slot: 60, Size: 20, Digest: paxos.Digest{1}, Bytes: []byte("0123456789")}
	f.deliver("l9", part)
	f.deliver("l2", part)
	f.deliver("l2", part) // a duplicate is ignored
	if got := takeSent[paxos.WritePart](f)[paxos.Keeper]; len(got) != 1 || got[0].From != "l2" ||
		got[0].Part.Slot != 60 {
		t.Fatalf("written parts = %+v, want one from l2", got)
	}
	f.deliver(paxos.Keeper, paxos.PartWritten{From: "l2", Slot: 60, Next: 10})
	f.wantPartRequest("l2", paxos.SnapshotAsk{Slot: 60, Offset: 10})
	part.Offset = 10
	f.deliver("l2", part)
	f.learn("a1", vote(61, ballot(1), "s61"))
	f.learn("a2", vote(61, ballot(1), "s61"))
	f.deliver(paxos.Keeper, paxos.SnapshotSaved{Slot: 60, Digest: part.Digest})
	f.deliver(paxos.Keeper, paxos.PartWritten{From: "l2", Slot: 60, State: frozenState{61}})
	f.wantApplied("61:s61")
	if s := f.l.Status(); s.Applied != 62 || s.Floor != 61 || s.Snapshot != 60 {
		t.Errorf("status = %+v, want slot 61 applied after the snapshot of slot 60", s)
	}
}

func TestALearnerKnowsThatItIsBehindTheTruncatedLog(t *testing.T) {
	f := newFetchingFixture(t)
	f.chooseSlots(1)
	if f.l.Behind() != 0 {
		t.Fatal("the learner is behind before any truncation")
	}
	f.reportTruncated(50)
	if f.l.Behind() != 50 || f.l.Status().Behind != 50 {
		t.Errorf("Behind = %d, want 50", f.l.Behind())
	}
	f.deliver("l2", paxos.SnapshotPart{Slot: 60, Size: 1})
	f.deliver(paxos.Keeper, paxos.PartWritten{From: "l2", Slot: 60, State: frozenState{61}})
	if f.l.Behind() != 0 {
		t.Errorf("Behind = %d with slot 60 applied, want 0", f.l.Behind())
	}
}

func TestTransferSoonSkipsALearnerThatSendsNoFirstPart(t *testing.T) {
	three := config
	three.Learners = []paxos.NodeID{"l1", "l2", "l3"}
	f := newFixtureWith(t, &machine{},
		func(c *learner.Config) { withDisk(c); c.PullTicks = pullTicks; c.Seeds = three })
	f.reportTruncated(50)
	first := receivers[paxos.SnapshotAsk](f)
	f.sent = nil
	f.tick(60)
	if next := receivers[paxos.SnapshotAsk](f); first == "[]" || next == "[]" || next == first {
		t.Errorf("asked %s and then %s, want two different learners", first, next)
	}
}

func TestTransferContinuesFromAnotherLearner(t *testing.T) {
	three := config
	three.Learners = []paxos.NodeID{"l1", "l2", "l3"}
	f := newFixtureWith(t, &machine{},
		func(c *learner.Config) { withDisk(c); c.PullTicks = pullTicks; c.Seeds = three })
	f.reportTruncated(50)
	first := ""
	for id := range takeSent[paxos.SnapshotAsk](f) {
		first = string(id)
	}
	f.deliver(paxos.NodeID(first), paxos.SnapshotPart{Slot: 60, Size: 20, Bytes: []byte("x")})
	f.deliver(paxos.Keeper, paxos.PartWritten{From: paxos.NodeID(first), Slot: 60, Next: 1})
	f.sent = nil
	f.tick(210) // the first source has died
	other := paxos.NodeID(map[string]string{"l2": "l3", "l3": "l2"}[first])
	f.wantPartRequest(other, paxos.SnapshotAsk{Slot: 60, Offset: 1})
}

func TestDamagedTransferRestartsFromAnotherLearner(t *testing.T) {
	three := config
	three.Learners = []paxos.NodeID{"l1", "l2", "l3"}
	f := newFixtureWith(t, &machine{},
		func(c *learner.Config) { withDisk(c); c.PullTicks = pullTicks; c.Seeds = three })
	f.reportTruncated(50)
	var asked []paxos.NodeID
	for range 2 {
		for id := range takeSent[paxos.SnapshotAsk](f) {
			asked = append(asked, id)
			f.deliver(id, paxos.SnapshotPart{Slot: 60, Size: 20, Bytes: []byte("x")})
			f.deliver(paxos.Keeper, paxos.PartWritten{From: id, Slot: 60, Damaged: "chunk 3"})
		}
	}
	if len(asked) != 2 || asked[0] == asked[1] {
		t.Errorf("asked %v, want two different learners", asked)
	}
	f.tick(100)
	if got := takeSent[paxos.SnapshotAsk](f); len(got) > 0 {
		t.Errorf("no snapshot was usable, but %v is asked again at once", got)
	}
	f.tick(101)
	if got := takeSent[paxos.SnapshotAsk](f); len(got) != 1 {
		t.Errorf("requests after the pause = %v, want one", got)
	}
}

func TestSnapshotTooOldToHelpIsNotFetched(t *testing.T) {
	for _, slot := range []paxos.Slot{0, 1} {
		f := newFetchingFixture(t)
		f.chooseSlots(1, 2)
		f.reportTruncated(50)
		f.sent = nil
		f.deliver("l2", paxos.SnapshotPart{Slot: slot})
		if got := takeSent[paxos.WritePart](f); len(got) > 0 {
			t.Errorf("written parts = %v, want none", got)
		}
		f.reportTruncated(50) // a learner that now has a snapshot is asked again
		f.wantPartRequest("l2", paxos.SnapshotAsk{})
	}
}

func TestOlderStateIsNotRestored(t *testing.T) {
	f := newFetchingFixture(t)
	f.reportTruncated(50)
	f.deliver("l2", paxos.SnapshotPart{Slot: 2, Size: 1})
	f.chooseSlots(1, 2, 3)
	f.deliver(paxos.Keeper, paxos.PartWritten{From: "l2", Slot: 2, State: frozenState{3}})
	f.wantApplied("1:s1", "2:s2", "3:s3")
}

func TestFailedRestoreStopsTheLearner(t *testing.T) {
	f := newFetchingFixture(t)
	f.m.restoreErr = errors.New("of a newer version")
	f.reportTruncated(50)
	f.deliver("l2", paxos.SnapshotPart{Slot: 60, Size: 1})
	f.deliver(paxos.Keeper, paxos.PartWritten{From: "l2", Slot: 60, State: frozenState{61}})
	if f.broken == nil || !strings.Contains(f.broken.Error(), "of a newer version") {
		t.Error(f.broken)
	}
}

func TestPartsAreServedToLearnersOnly(t *testing.T) {
	f := newSavingFixture(t)
	for _, id := range []paxos.NodeID{"l2", "l9", "c1", "a1"} {
		f.deliver(id, paxos.SnapshotAsk{Slot: 4, Offset: 9})
	}
	if diff := cmp.Diff([]paxos.ReadPart{{To: "l2", Ask: paxos.SnapshotAsk{Slot: 4, Offset: 9}}},
		takeSent[paxos.ReadPart](f)[paxos.Keeper]); diff != "" {
		t.Error(diff)
	}
	part := paxos.SnapshotPart{Slot: 4, Bytes: []byte("x")}
	f.deliver("l2", paxos.PartRead{To: "l2", Part: part})
	f.deliver(paxos.Keeper, paxos.PartRead{To: "l2", Part: part})
	if diff := cmp.Diff([]paxos.SnapshotPart{part}, takeSent[paxos.SnapshotPart](f)["l2"]); diff != "" {
		t.Error(diff)
	}
}
