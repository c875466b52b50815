package acceptor_test

import (
	"testing"

	"paxos/acceptor"
	"paxos/paxos"
)

// Each learner reports the slots of its last and its previous snapshot (paxos.Kept). An acceptor truncates the slots
// that Config.Snapshots learners have in their previous snapshot.

// newMemberWithVotes returns a member that accepted slots 1 to n.
func newMemberWithVotes(t *testing.T, cfg acceptor.Config, n paxos.Slot) *acceptor.Acceptor {
	t.Helper()
	a := acceptor.New(cfg, identity(cfg.Node))
	for slot := paxos.Slot(1); slot <= n; slot++ {
		step(a, "p1", accept(ballot(1, "p1"), proposal(slot, "x")))
	}
	return a
}

func TestOnlySlotsInEnoughSnapshotsAreTruncated(t *testing.T) {
	type report struct {
		id             paxos.NodeID
		last, previous paxos.Slot
	}
	for name, c := range map[string]struct {
		snapshots int
		reports   []report
		floor     paxos.Slot
	}{
		"one of two learners":          {2, []report{{"l1", 9, 7}}, 1},
		"both: the lower counts":       {2, []report{{"l1", 9, 7}, {"l2", 6, 4}}, 5},
		"newest snapshot ignored":      {2, []report{{"l1", 9, 0}, {"l2", 9, 0}}, 1},
		"one snapshot required":        {1, []report{{"l1", 9, 7}}, 8},
		"one: the higher counts":       {1, []report{{"l1", 5, 3}, {"l2", 9, 6}}, 7},
		"more than there are learners": {5, []report{{"l1", 9, 7}, {"l2", 9, 6}}, 7},
		"no truncation":                {0, []report{{"l1", 9, 7}, {"l2", 9, 7}}, 1},
		"a stranger":                   {2, []report{{"l1", 9, 7}, {"l9", 9, 7}}, 1},
		"an acceptor":                  {2, []report{{"l1", 9, 7}, {"a2", 9, 7}}, 1},
		"twice the same learner":       {2, []report{{"l1", 9, 7}, {"l1", 9, 8}}, 1},
		"a report is withdrawn":        {2, []report{{"l1", 9, 7}, {"l1", 0, 0}, {"l2", 9, 7}}, 1},
		"beyond what was accepted":     {2, []report{{"l1", 99, 90}, {"l2", 99, 90}}, 11},
		"previous above last":          {2, []report{{"l1", 3, 9}, {"l2", 9, 7}}, 4},
	} {
		cfg := configOf("a1")
		cfg.Snapshots, cfg.TruncateSlots = c.snapshots, 1
		a := newMemberWithVotes(t, cfg, 10)
		for _, r := range c.reports {
			for _, rec := range reportSnapshots(a, r.id, r.last, r.previous).Persist {
				if floor, ok := rec.(paxos.FloorRecord); !ok || floor.Floor != a.Status().Floor || floor.Promise != ballot(1, "p1") || floor.Time == 0 {
					t.Errorf("%s: wrote %+v, want the floor with promise and time", name, rec)
				}
			}
		}
		if s := a.Status(); s.Floor != c.floor || s.Accepted != int(11-c.floor) {
			t.Errorf("%s: the floor is %d with %d entries, want %d", name, s.Floor, s.Accepted, c.floor)
		}
	}
}

func TestALateReportOfALostDiskDoesNotCount(t *testing.T) {
	cfg := configOf("a1")
	cfg.Snapshots, cfg.TruncateSlots = 2, 1
	a := newMemberWithVotes(t, cfg, 10)
	report := func(id paxos.NodeID, store paxos.StoreID, last, previous paxos.Slot) {
		step(a, id, paxos.Kept{Store: store, Last: last, Previous: previous})
	}
	report("l1", 31, 4, 2)
	report("l1", 32, 0, 0) // the disk was lost
	report("l1", 31, 9, 7) // late
	report("l2", 41, 9, 7)
	if s := a.Status(); s.Floor != 1 {
		t.Errorf("the floor is %d, but only one disk has the slots below it", s.Floor)
	}
	report("l1", 32, 9, 6)
	if s := a.Status(); s.Floor != 7 {
		t.Errorf("the floor is %d, want 7", s.Floor)
	}
}

func TestTruncationWaitsForTruncateSlots(t *testing.T) {
	cfg := configOf("a1")
	cfg.Snapshots, cfg.TruncateSlots = 1, 5
	a := newMemberWithVotes(t, cfg, 20)
	if reportSnapshots(a, "l1", 20, 4); a.Status().Floor != 1 {
		t.Errorf("floor %d, want 1: four slots are too few to truncate", a.Status().Floor)
	}
	if reportSnapshots(a, "l1", 20, 5); a.Status().Floor != 6 {
		t.Errorf("floor %d, want 6", a.Status().Floor)
	}
}

func TestNonVoterTruncatesNothing(t *testing.T) {
	cfg := configOf("a1")
	cfg.Snapshots, cfg.Mute = 1, "damaged"
	a := acceptor.New(cfg, identity("a1"))
	if out := reportSnapshots(a, "l1", 9, 7); len(out.Persist) > 0 || a.Status().Floor != 1 {
		t.Errorf("got %+v, want no truncation", out)
	}
}

func TestFullDiskIsReportedToTheLeader(t *testing.T) {
	a := newMember("a1")
	for _, full := range []bool{true, false} {
		step(a, "a1", paxos.DiskSpace{Full: full})
		got := onlyMessage(t, step(a, "p1", paxos.Heartbeat{Ballot: ballot(1, "p1")})).(paxos.Heard)
		if got.Full != full {
			t.Errorf("Full = %v, want %v", got.Full, full)
		}
	}
}

// l1 has slot 8 in its previous snapshot, which allows the floor 9. But the acceptor keeps up to spare bytes of log for
// the slower l2, unless disk space is short. Each slot counts as a little over 4 KiB.
func TestTruncationWaitsForTheSlowestLearnerWithinBounds(t *testing.T) {
	for name, c := range map[string]struct {
		spare          paxos.Number
		space          paxos.DiskSpace
		slowest, floor paxos.Slot // l2's previous snapshot (0 if it never reports), and the expected floor
	}{
		"no spare bytes":         {slowest: 2, floor: 9},
		"a slow learner":         {spare: 1 << 20, slowest: 2, floor: 3},
		"a silent learner":       {spare: 1 << 20, floor: 1},
		"room for four slots":    {spare: 18 << 10, slowest: 2, floor: 7},
		"never beyond snapshots": {spare: 1, floor: 9},
		"a half-full disk":       {spare: 1 << 20, space: paxos.DiskSpace{Short: true}, floor: 9},
		"a full disk":            {spare: 1 << 20, space: paxos.DiskSpace{Full: true}, floor: 9},
	} {
		cfg := configOf("a1")
		cfg.Snapshots, cfg.TruncateSlots = 1, 1
		a := newMemberWithVotes(t, cfg, 10)
		if step(a, "", c.space); c.slowest > 0 {
			step(a, "l2", paxos.Kept{Store: 22, Last: c.slowest + 1, Previous: c.slowest, Spare: c.spare})
		}
		for range 2 {
			if step(a, "l1", paxos.Kept{Store: 21, Last: 9, Previous: 8, Spare: c.spare}); a.Status().Floor != c.floor {
				t.Errorf("%s: the floor is %d, want %d", name, a.Status().Floor, c.floor)
			}
		}
	}
}
