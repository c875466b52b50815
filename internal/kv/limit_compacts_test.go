package kv_test

import (
	"strings"
	"testing"

	"paxos/internal/kv"
	"paxos/paxos"
)

// A learner limits the state's size with a kv.Limit, which Machine.Announce encodes unless it is in force already or
// not allowed yet. With Compacts, the machine compacts history instead of refusing a write. It always keeps the most
// recent 8 MiB.
func TestLimitCompactsHistoryToMakeRoom(t *testing.T) {
	const limit, recent = 1 << 20, 8 << 20
	f, value := newLimitTestbed(t, limit), strings.Repeat("v", 8000)
	compacting := kv.Limit{Learner: "l1", Bytes: limit, Compacts: true}
	if f.applyOne(2, maintenanceCommand(compacting)); f.m.Limit().Compacts || f.m.Announce(compacting) != nil {
		t.Fatal("the state machine compacts at a version in which older releases do not")
	}
	f.applyOne(2, maintenanceCommand(kv.Raise{Version: paxos.CompactionVersion}))
	f.applyOne(2, paxos.Command{Sequence: 1, Body: f.m.Announce(compacting)})
	f.mustApply(putMany(0, 121, "k/%d", value)) // over 95 % of the limit
	f.m = restoreMachine(t, f.m.View())
	for i := range uint64(1200) {
		f.mustApply(singlePut("k/0", value))
		// Watchers need the events of a burst.
		if s := f.m.Sizes(); s.HistoryBytes > recent || s.Revisions < min(i, 900) {
			t.Fatalf("too little or too much was compacted: %+v", s)
		}
	}
	if f.fill(); f.execute(singlePut("k/0", value)) != kv.FailFull {
		t.Error("a put succeeds although the keys alone exceed the limit")
	}
	f.mustApply(deleteAll())
	f.mustApply(putMany(0, 121, "k/%d", value))
	if s := f.m.Sizes(); s.ChargedBytes > limit+recent {
		t.Errorf("the history was not compacted: %+v", s)
	}
}
