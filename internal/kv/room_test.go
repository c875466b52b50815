package kv_test

import (
	"strings"
	"testing"

	"paxos/internal/kv"
	"paxos/paxos"
)

// Each learner states in the log how much memory and disk the state may use (kv.Limit), with the command that
// Machine.Announce returns. Machine.DiskRoom reports the use of the disk and the lowest limit. kv.MoveValues moves the
// values from memory to disk. A maintenance command is one that learners propose without a session; kv.Raise increases
// the cluster version.

// newDiskLimitTestbed returns a testbed whose values are on disk. Of its two learners, l1 has the least memory, and l2
// the smallest disk, of limit bytes.
func newDiskLimitTestbed(t *testing.T, limit int) *limitTestbed {
	f := newLimitTestbed(t, 1<<20)
	f.applyOne(2, maintenanceCommand(kv.Raise{Version: paxos.PacksVersion}))
	own := kv.Limit{Learner: "l2", Bytes: 2 << 20, Compacts: true, DiskBytes: limit}
	if f.applyOne(2, maintenanceCommand(own)); f.m.DiskRoom().Limit != 0 {
		t.Fatal("a state in memory has a limit on its disk")
	}
	f.applyOne(2, maintenanceCommand(kv.MoveValues{}))
	f.applyOne(2, paxos.Command{Sequence: 1, Body: f.m.Announce(own)})
	f.applyOne(2, maintenanceCommand(kv.Limit{Learner: "l1", Bytes: 1 << 20, DiskBytes: 2 * limit}))
	if f.m = restoreMachine(t, f.m.View()); f.m.Announce(own) != nil {
		t.Fatal("a snapshot lacks the limit")
	}
	return f
}

func TestDiskLimitRefusesWritesUntilADelete(t *testing.T) {
	f, value := newDiskLimitTestbed(t, 4<<20), strings.Repeat("v", 1<<20)
	for i := range 4 {
		f.mustApply(putMany(i, 1, "k/%d", value))
	}
	fail := f.resultAs("", withAdmitted(f.command(kv.Encode(singlePut("a", "1"))), f.m.Applied())).Failure
	if fail == nil || !strings.HasSuffix(fail.Detail, "--stored-limit-bytes allows 4194304 at l2") {
		t.Fatalf("a put into a full state fails with %v, want l2's disk limit", fail)
	}
	f.mustApply(deleteAll())
	f.mustApply(singlePut("a", "1"))
	large := putMany(0, 24, "k/%d", value)
	large.Else = deleteAll().Then // avoids the fast path for puts, which checks the limit only once
	if code := f.execute(large); code != kv.FailFull {
		t.Errorf("a transaction far beyond the limit fails with %q, want FailFull", code)
	}
}

func TestDiskLimitCompactsHistory(t *testing.T) {
	f := newDiskLimitTestbed(t, 12<<20)
	for range 30 {
		f.mustApply(singlePut("k", strings.Repeat("v", 1<<20)))
	}
	if r := f.m.DiskRoom(); r.Used > r.Limit || r.History < 8<<20 {
		t.Errorf("DiskRoom after overwrites = %+v, want it within the limit, with 8 MiB of history", r)
	}
}

func TestLimitBoundsUnsavedValues(t *testing.T) {
	f := newDiskLimitTestbed(t, 1<<30)
	if f.mustApply(singlePut("k", strings.Repeat("v", 1<<18))); !f.m.SnapshotDue() {
		t.Error("no snapshot is due, although new values take a quarter of the limit on memory")
	}
}

// Values should move to disk once they take half of the memory limit, and their mean size is at least 128 bytes.
func TestShouldMoveValues(t *testing.T) {
	for _, c := range []struct {
		keys, size int
		want       bool
	}{{499, 1000, false}, {500, 1000, true}, {4000, 127, false}, {4000, 128, true}} {
		f := newLimitTestbed(t, 1_000_000)
		if f.mustApply(putMany(0, c.keys, "k/%d", strings.Repeat("v", c.size))); f.m.ShouldMoveValues() {
			t.Errorf("%+v: true before the version allows it", c)
		}
		if f.applyOne(2, maintenanceCommand(kv.Raise{Version: paxos.PacksVersion})); f.m.ShouldMoveValues() != c.want {
			t.Errorf("%+v: got %v", c, !c.want)
		}
	}
}
