package backup

import (
	"strings"
	"testing"
	"time"

	"paxos/internal/kv"
)

func TestBackupTimerBacksOffAndSkipsMissedPeriods(t *testing.T) {
	for _, every := range []time.Duration{time.Second, time.Minute, time.Hour, 24 * time.Hour} {
		timer := backupTimer{every: every}
		last := time.Duration(0)
		for range 100 {
			pause := timer.afterFailure()
			if longest := min(every/4, longestPause); pause <= last && pause != longest || pause > longest ||
				last == 0 && pause > firstPause {
				t.Fatalf("--every %v: pause = %v after %v, want it to grow within its limits", every, pause, last)
			}
			last = pause
		}
		for took, want := range map[time.Duration]time.Duration{0: every, every / 4: 3 * every / 4, every: every,
			5 * every / 2: every / 2} {
			if got := timer.afterBackup(took); got != want {
				t.Errorf("--every %v: wait after a backup that took %v = %v, want %v",
					every, took, got, want)
			}
		}
		if pause := timer.afterFailure(); pause > firstPause {
			t.Errorf("--every %v: after a backup the first pause is %v", every, pause)
		}
	}
}

// A restored cluster's revisions start at a number derived from the clock (year). Short revisions have at most 14
// digits, and long ones more. The backups here have a short revision, a long one, or the oldest cluster version
// (kv.New). want is a part of the warning, or "" for none.
func TestRestoreWarnsOfRevisionsThatMayBeTooLongOrTooLow(t *testing.T) {
	short, _ := kv.NewImporter().Finish(7)
	long, _ := kv.NewImporter().Finish(kv.FirstLongRevision)
	for _, c := range []struct {
		state     *kv.View
		year      int
		revisions revisionKind
		want      string
	}{
		{short, 2030, shortRevisions, ""},
		{short, 2099, shortRevisions, "this machine's clock"},
		{long, 2030, shortRevisions, "restore --prefix"},
		{kv.New().View(), 2030, shortRevisions, "--long-revisions"},
		{kv.New().View(), 2030, longRevisions, ""},
	} {
		next := c.state.Successor(uint64(time.Date(c.year, 1, 1, 0, 0, 0, 0, time.UTC).UnixMicro()))
		got := (&loadedBackup{state: c.state}).revisionWarning(restorePlan{Revisions: c.revisions}, next)
		if !strings.Contains(got, c.want) || (got == "") != (c.want == "") {
			t.Errorf("revision %d in %d: got %q, want %q", c.state.Revision(), c.year, got, c.want)
		}
	}
}
