package salvage

import (
	"slices"
	"testing"
	"time"

	"paxos/test/support/testutil"
)

func TestAPlanSpeaksOfRevisionsAndCountsEntries(t *testing.T) {
	backup, damaged := baseHolding("backup", 1000), baseHolding("snapshot", 1010)
	backup.Revision, damaged.Revision, damaged.Damage = 8, 15, "a wrong checksum"
	plan, err := NewPlan([]Holding{backup, damaged, journalHolding("short", 990, 1000, 1),
		journalHolding("long", 990, 1001, 1), journalHolding("late", 1003, 1004, 1)}, Options{})
	testutil.Must(t, err)
	want := []string{
		"backup has a state at revision 8",
		"snapshot has a state at revision 15; DAMAGED: a wrong checksum",
		"short has no log entries to add",
		"long has 1 log entry after the newest state",
		"late has 4 log entries after the newest state",
		"the state is that of backup at revision 8; journals add 1 log entry",
		"the result lacks later writes: snapshot shows that the cluster went on for 9 log entries, to revision 15, " +
			"and cannot be read: a wrong checksum",
		"the journals have a gap, so the last 3 log entries cannot be used",
	}
	got := slices.Concat(plan.Sources(), []string{plan.Result()}, plan.Warnings(time.Now()))
	if !slices.Equal(got, want) {
		t.Errorf("lines = %q, want %q", got, want)
	}
}
