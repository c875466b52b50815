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
	d := newSavingFixture(t)
	d.chooseSlots(2, 3, 1) // slots 1 to 3 are applied in one go
	saves := takeSent[paxos.SaveSnapshot](d)[paxos.Keeper]
	if len(saves) != 1 || saves[0].State.Applied() != 3 || saves[0].Cluster != cluster || saves[0].Config != config.Stamp() {
		t.Fatalf("%+v", saves)
	}
	d.chooseSlots(4)
	if got := takeSent[paxos.SaveSnapshot](d); len(got) > 0 {
		t.Errorf("a second save began during the first: %v", got)
	}
	d.chooseSlots(5, 6, 7)
	d.deliver(paxos.Keeper, paxos.SnapshotSaved{Slot: 2})
	if saves := takeSent[paxos.SaveSnapshot](d)[paxos.Keeper]; len(saves) != 1 || saves[0].State.Applied() != 7 {
		t.Errorf("want the newest queued snapshot to be saved next, got %+v", saves)
	}
	d.deliver(paxos.Keeper, paxos.SnapshotSaved{Slot: 6})
	if got := takeSent[paxos.SaveSnapshot](d); len(got) > 0 {
		t.Errorf("a save began although none was queued: %v", got)
	}
}

func TestSavingResumesAfterANewerSnapshotOvertakesASave(t *testing.T) {
	d := newSavingFixture(t)
	d.chooseSlots(1, 2)
	d.sent = nil
	d.deliver(paxos.Keeper, paxos.SnapshotSaved{Slot: 50, Digest: paxos.Digest{1}}) // fetched meanwhile
	d.deliver(paxos.Keeper, paxos.SnapshotSaved{Slot: 50, Digest: paxos.Digest{1}}) // the reply to the save
	d.chooseSlots(3, 4)
	if saves := takeSent[paxos.SaveSnapshot](d)[paxos.Keeper]; len(saves) != 1 || saves[0].State.Applied() != 5 {
		t.Errorf("%+v", saves)
	}
}

func TestLearnerWithoutADiskSavesNothing(t *testing.T) {
	d := newFixtureWith(t, &machine{snapshotEvery: 1}, noPulls)
	d.chooseSlots(1, 2)
	d.collect(d.l.Flush())
	if got := takeSent[paxos.SaveSnapshot](d); len(got) > 0 {
		t.Errorf("%v", got)
	}
	d.sent = nil
	d.deliver("l2", paxos.SnapshotAsk{})
	d.tick(3 * reportTicks)
	if len(d.sent) > 0 {
		t.Errorf("%+v", d.sent)
	}
}

func TestSavedSnapshotsAreReported(t *testing.T) {
	d := newSavingFixture(t)
	d.tick(reportTicks)
	if diff := cmp.Diff([]paxos.Kept{{Store: 21}}, takeSent[paxos.Kept](d)["a3"]); diff != "" {
		t.Error("a disk without snapshots must report that, because it may replace a disk with some: ", diff)
	}
	d.chooseSlots(1, 2)
	d.sent = nil
	digest := paxos.Digest{7}
	d.deliver("l2", paxos.SnapshotSaved{Slot: 2, Digest: digest})
	if len(d.sent) > 0 {
		t.Errorf("a SnapshotSaved from another node was accepted: %+v", d.sent)
	}
	d.deliver(paxos.Keeper, paxos.SnapshotSaved{Slot: 2, Previous: 0, Digest: digest})
	if diff := cmp.Diff([]paxos.Kept{{Store: 21, Last: 2}}, takeSent[paxos.Kept](d)["a1"]); diff != "" {
		t.Error(diff)
	}
	if diff := cmp.Diff(map[paxos.NodeID][]paxos.StateIs{"l2": {{Slot: 2, Digest: digest}}},
		takeSent[paxos.StateIs](d)); diff != "" {
		t.Error(diff)
	}
	d.deliver(paxos.Keeper, paxos.SnapshotSaved{Slot: 4, Previous: 2, Digest: digest})
	d.sent = nil
	d.tick(reportTicks)
	if diff := cmp.Diff([]paxos.Kept{{Store: 21, Last: 4, Previous: 2}}, takeSent[paxos.Kept](d)["a2"]); diff != "" {
		t.Error("Kept must be repeated, because acceptors forget it: ", diff)
	}
}

func TestLearnerResumesFromItsSnapshot(t *testing.T) {
	d := newFixtureWith(t, &machine{restoredSlot: 5}, func(c *learner.Config) {
		withDisk(c)
		c.Kept = paxos.SnapshotSaved{Slot: 5, Previous: 3}
	})
	d.chooseSlots(5, 6)
	d.wantApplied("6:s6")
	if s := d.l.Status(); s.Floor != 6 || s.Snapshot != 5 || s.Previous != 3 {
		t.Errorf("%+v", s)
	}
	d.sent = nil
	d.deliver("l2", paxos.CatchUp{First: 2})
	if diff := cmp.Diff([]paxos.Chosen{{First: 2, Watermark: 7, Floor: 6}},
		takeSent[paxos.Chosen](d)["l2"]); diff != "" {
		t.Error("a page must not begin with a gap: ", diff)
	}
}

// Releases before 5 saved a snapshot when they stopped. Such a snapshot depends on that learner's settings.
func TestDigestOfAnIncomparableSnapshotIsNotReported(t *testing.T) {
	for _, incomparable := range []bool{false, true} {
		d := newFixtureWith(t, &machine{restoredSlot: 5}, func(c *learner.Config) {
			withDisk(c)
			c.Kept = paxos.SnapshotSaved{Slot: 5, Digest: paxos.Digest{1}, Incomparable: incomparable}
		})
		d.tick(100)
		isOwn := func(m paxos.StateIs) bool { return m.Slot == 5 }
		if reported := slices.ContainsFunc(takeSent[paxos.StateIs](d)["l2"], isOwn); reported == incomparable {
			t.Errorf("incomparable: %t, reported: %t", incomparable, reported)
		}
	}
}

func TestTheLogIsBounded(t *testing.T) {
	d := newFixtureWith(t, &machine{}, func(c *learner.Config) { noPulls(c); c.LogBytes = 6000 })
	for slot := paxos.Slot(1); slot <= 200; slot++ {
		d.chooseSlots(slot)
	}
	s := d.l.Status()
	if s.Floor < 180 || s.Floor > 195 {
		t.Errorf("%+v", s)
	}
	if got := d.l.Chosen(s.Floor, 1<<20); len(got) != int(201-s.Floor) || got[0].Slot != s.Floor {
		t.Errorf("%d entries from %d on", len(got), s.Floor)
	}
	d.learn("a1", vote(3, ballot(9), "y"))
	d.learn("a2", vote(3, ballot(9), "y"))
	if d.broken != nil {
		t.Errorf("votes in a slot below the floor stopped the learner: %v", d.broken)
	}
	d.learn("a1", vote(199, ballot(9), "y"))
	d.learn("a2", vote(199, ballot(9), "y"))
	if d.broken == nil {
		t.Error("a second value in slot 199 did not stop the learner")
	}
}

// reportTruncated tells the learner that its missing slots were truncated.
func (d *fixture) reportTruncated(floor paxos.Slot) {
	d.t.Helper()
	d.tick(2 * pullTicks)
	d.deliver("a1", paxos.Voted{Store: 11, First: d.l.Applied(), Next: floor, Floor: floor})
}

// newFetchingFixture returns a learner that has a disk and pulls missing slots.
func newFetchingFixture(t tester) *fixture {
	return newFixtureWith(t, &machine{}, func(c *learner.Config) { withDisk(c); c.PullTicks = pullTicks })
}

func (d *fixture) wantPartRequest(from paxos.NodeID, want paxos.SnapshotAsk) {
	d.t.Helper()
	got := takeSent[paxos.SnapshotAsk](d)
	if len(got) != 1 || len(got[from]) != 1 || got[from][0] != want {
		d.t.Fatalf("want %+v of %s, got %v", want, from, got)
	}
}

func TestTruncatedSlotsAreReplacedByASnapshotFetchedInParts(t *testing.T) {
	d := newFetchingFixture(t)
	d.chooseSlots(1)
	d.reportTruncated(50)
	d.wantPartRequest("l2", paxos.SnapshotAsk{})
	part := paxos.SnapshotPart{Slot: 60, Size: 20, Digest: paxos.Digest{1}, Bytes: []byte("0123456789")}
	d.deliver("l9", part)
	d.deliver("l2", part)
	d.deliver("l2", part) // a duplicate is ignored
	if got := takeSent[paxos.WritePart](d)[paxos.Keeper]; len(got) != 1 || got[0].From != "l2" ||
		got[0].Part.Slot != 60 {
		t.Fatalf("%+v", got)
	}
	d.deliver(paxos.Keeper, paxos.PartWritten{From: "l2", Slot: 60, Next: 10})
	d.wantPartRequest("l2", paxos.SnapshotAsk{Slot: 60, Offset: 10})
	part.Offset = 10
	d.deliver("l2", part)
	d.learn("a1", vote(61, ballot(1), "s61"))
	d.learn("a2", vote(61, ballot(1), "s61"))
	d.deliver(paxos.Keeper, paxos.SnapshotSaved{Slot: 60, Digest: part.Digest})
	d.deliver(paxos.Keeper, paxos.PartWritten{From: "l2", Slot: 60, State: frozenState{61}})
	d.wantApplied("61:s61")
	if s := d.l.Status(); s.Applied != 62 || s.Floor != 61 || s.Snapshot != 60 {
		t.Errorf("%+v", s)
	}
}

func TestALearnerKnowsThatItIsBehindTheTruncatedLog(t *testing.T) {
	d := newFetchingFixture(t)
	d.chooseSlots(1)
	if d.l.Behind() != 0 {
		t.Fatal("the learner is behind before any truncation")
	}
	d.reportTruncated(50)
	if d.l.Behind() != 50 || d.l.Status().Behind != 50 {
		t.Errorf("behind %d", d.l.Behind())
	}
	d.deliver("l2", paxos.SnapshotPart{Slot: 60, Size: 1})
	d.deliver(paxos.Keeper, paxos.PartWritten{From: "l2", Slot: 60, State: frozenState{61}})
	if d.l.Behind() != 0 {
		t.Errorf("behind %d with slot 60 applied", d.l.Behind())
	}
}

func TestTransferSoonSkipsALearnerThatSendsNoFirstPart(t *testing.T) {
	three := config
	three.Learners = []paxos.NodeID{"l1", "l2", "l3"}
	d := newFixtureWith(t, &machine{},
		func(c *learner.Config) { withDisk(c); c.PullTicks = pullTicks; c.Seeds = three })
	d.reportTruncated(50)
	first := receivers[paxos.SnapshotAsk](d)
	d.sent = nil
	d.tick(60)
	if next := receivers[paxos.SnapshotAsk](d); first == "[]" || next == "[]" || next == first {
		t.Errorf("it asks %s, and then %s", first, next)
	}
}

func TestTransferContinuesFromAnotherLearner(t *testing.T) {
	three := config
	three.Learners = []paxos.NodeID{"l1", "l2", "l3"}
	d := newFixtureWith(t, &machine{},
		func(c *learner.Config) { withDisk(c); c.PullTicks = pullTicks; c.Seeds = three })
	d.reportTruncated(50)
	first := ""
	for id := range takeSent[paxos.SnapshotAsk](d) {
		first = string(id)
	}
	d.deliver(paxos.NodeID(first), paxos.SnapshotPart{Slot: 60, Size: 20, Bytes: []byte("x")})
	d.deliver(paxos.Keeper, paxos.PartWritten{From: paxos.NodeID(first), Slot: 60, Next: 1})
	d.sent = nil
	d.tick(210) // the first source has died
	other := paxos.NodeID(map[string]string{"l2": "l3", "l3": "l2"}[first])
	d.wantPartRequest(other, paxos.SnapshotAsk{Slot: 60, Offset: 1})
}

func TestDamagedTransferRestartsFromAnotherLearner(t *testing.T) {
	three := config
	three.Learners = []paxos.NodeID{"l1", "l2", "l3"}
	d := newFixtureWith(t, &machine{},
		func(c *learner.Config) { withDisk(c); c.PullTicks = pullTicks; c.Seeds = three })
	d.reportTruncated(50)
	var asked []paxos.NodeID
	for range 2 {
		for id := range takeSent[paxos.SnapshotAsk](d) {
			asked = append(asked, id)
			d.deliver(id, paxos.SnapshotPart{Slot: 60, Size: 20, Bytes: []byte("x")})
			d.deliver(paxos.Keeper, paxos.PartWritten{From: id, Slot: 60, Damaged: "chunk 3"})
		}
	}
	if len(asked) != 2 || asked[0] == asked[1] {
		t.Errorf("asked %v", asked)
	}
	d.tick(100)
	if got := takeSent[paxos.SnapshotAsk](d); len(got) > 0 {
		t.Errorf("no snapshot was usable, but %v is asked again at once", got)
	}
	d.tick(101)
	if got := takeSent[paxos.SnapshotAsk](d); len(got) != 1 {
		t.Errorf("asked again %v", got)
	}
}

func TestSnapshotTooOldToHelpIsNotFetched(t *testing.T) {
	for _, slot := range []paxos.Slot{0, 1} {
		d := newFetchingFixture(t)
		d.chooseSlots(1, 2)
		d.reportTruncated(50)
		d.sent = nil
		d.deliver("l2", paxos.SnapshotPart{Slot: slot})
		if got := takeSent[paxos.WritePart](d); len(got) > 0 {
			t.Errorf("%v", got)
		}
		d.reportTruncated(50) // a learner that now has a snapshot is asked again
		d.wantPartRequest("l2", paxos.SnapshotAsk{})
	}
}

func TestOlderStateIsNotRestored(t *testing.T) {
	d := newFetchingFixture(t)
	d.reportTruncated(50)
	d.deliver("l2", paxos.SnapshotPart{Slot: 2, Size: 1})
	d.chooseSlots(1, 2, 3)
	d.deliver(paxos.Keeper, paxos.PartWritten{From: "l2", Slot: 2, State: frozenState{3}})
	d.wantApplied("1:s1", "2:s2", "3:s3")
}

func TestFailedRestoreStopsTheLearner(t *testing.T) {
	d := newFetchingFixture(t)
	d.m.restoreErr = errors.New("of a newer version")
	d.reportTruncated(50)
	d.deliver("l2", paxos.SnapshotPart{Slot: 60, Size: 1})
	d.deliver(paxos.Keeper, paxos.PartWritten{From: "l2", Slot: 60, State: frozenState{61}})
	if d.broken == nil || !strings.Contains(d.broken.Error(), "of a newer version") {
		t.Error(d.broken)
	}
}

func TestPartsAreServedToLearnersOnly(t *testing.T) {
	d := newSavingFixture(t)
	for _, id := range []paxos.NodeID{"l2", "l9", "c1", "a1"} {
		d.deliver(id, paxos.SnapshotAsk{Slot: 4, Offset: 9})
	}
	if diff := cmp.Diff([]paxos.ReadPart{{To: "l2", Ask: paxos.SnapshotAsk{Slot: 4, Offset: 9}}},
		takeSent[paxos.ReadPart](d)[paxos.Keeper]); diff != "" {
		t.Error(diff)
	}
	part := paxos.SnapshotPart{Slot: 4, Bytes: []byte("x")}
	d.deliver("l2", paxos.PartRead{To: "l2", Part: part})
	d.deliver(paxos.Keeper, paxos.PartRead{To: "l2", Part: part})
	if diff := cmp.Diff([]paxos.SnapshotPart{part}, takeSent[paxos.SnapshotPart](d)["l2"]); diff != "" {
		t.Error(diff)
	}
}
