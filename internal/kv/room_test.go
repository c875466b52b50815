package kv_test

import (
	"strings"
	"testing"

	"paxos/internal/kv"
	"paxos/paxos"
)

// newDiskFiller returns a filler whose values are on disk. l1 has the least memory, and l2 the smallest disk.
func newDiskFiller(t *testing.T, limit int) *filler {
	f := newFiller(t, 1<<20)
	f.one(2, maintain(kv.Raise{Version: paxos.PacksVersion}))
	own := kv.Limit{Learner: "l2", Bytes: 2 << 20, Compacts: true, DiskBytes: limit}
	if f.one(2, maintain(own)); f.m.DiskRoom().Most != 0 {
		t.Fatal("a state in memory has a limit on its disk")
	}
	f.one(2, maintain(kv.MoveValues{}))
	f.one(2, paxos.Command{Sequence: 1, Body: f.m.Announce(own)})
	f.one(2, maintain(kv.Limit{Learner: "l1", Bytes: 1 << 20, DiskBytes: 2 * limit}))
	if f.m = restoredFrom(t, f.m.View()); f.m.Announce(own) != nil {
		t.Fatal("a snapshot lacks the limit")
	}
	return f
}

func TestDiskLimitRefusesWritesUntilADelete(t *testing.T) {
	f, value := newDiskFiller(t, 4<<20), strings.Repeat("v", 1<<20)
	for i := range 4 {
		f.must(puts(i, 1, "k/%d", value))
	}
	fail := f.result("", admitted(f.command(kv.Encode(putOne("a", "1"))), f.m.Applied())).Failure
	if fail == nil || !strings.HasSuffix(fail.Detail, "--stored-limit-bytes allows 4194304 at l2") {
		t.Fatalf("a put into a full state: %v", fail)
	}
	f.must(deleteAll())
	f.must(putOne("a", "1"))
	large := puts(0, 24, "k/%d", value)
	large.Else = deleteAll().Then // a list of plain puts would be checked only once
	if code := f.do(large); code != kv.FailFull {
		t.Errorf("a transaction far beyond the limit: %q", code)
	}
}

func TestDiskLimitTakesRoomFromHistory(t *testing.T) {
	f := newDiskFiller(t, 12<<20)
	for range 30 {
		f.must(putOne("k", strings.Repeat("v", 1<<20)))
	}
	if r := f.m.DiskRoom(); r.Used > r.Most || r.History < 8<<20 {
		t.Errorf("after overwrites: %+v", r)
	}
}

func TestLimitBoundsUnsavedValues(t *testing.T) {
	f := newDiskFiller(t, 1<<30)
	if f.must(putOne("k", strings.Repeat("v", 1<<18))); !f.m.SnapshotDue() {
		t.Error("no save is due, although new values take a quarter of the limit on memory")
	}
}

func TestShouldMoveValues(t *testing.T) {
	for _, c := range []struct {
		keys, size int
		want       bool
	}{{499, 1000, false}, {500, 1000, true}, {4000, 127, false}, {4000, 128, true}} {
		f := newFiller(t, 1_000_000)
		if f.must(puts(0, c.keys, "k/%d", strings.Repeat("v", c.size))); f.m.ShouldMoveValues() {
			t.Errorf("%+v: true before the version allows it", c)
		}
		if f.one(2, maintain(kv.Raise{Version: paxos.PacksVersion})); f.m.ShouldMoveValues() != c.want {
			t.Errorf("%+v: got %v", c, !c.want)
		}
	}
}
