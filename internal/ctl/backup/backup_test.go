package backup

import (
	"strings"
	"testing"
	"time"

	"paxos/internal/ctl/plans"
	"paxos/internal/kv"
)

func TestBackupTimerBacksOffAndSkipsMissedPeriods(t *testing.T) {
	for _, every := range []time.Duration{time.Second, time.Minute, time.Hour, 24 * time.Hour} {
		times := backupTimer{every: every}
		last := time.Duration(0)
		for range 100 {
			pause := times.afterFailure()
			if longest := min(every/4, longestPause); pause <= last && pause != longest || pause > longest ||
				last == 0 && pause > firstPause {
				t.Fatalf("--every %v: a pause of %v after one of %v", every, pause, last)
			}
			last = pause
		}
		for took, want := range map[time.Duration]time.Duration{0: every, every / 4: 3 * every / 4, every: every,
			5 * every / 2: every / 2} {
			if got := times.afterBackup(took); got != want {
				t.Errorf("--every %v: after a backup that took %v the next one is in %v, not %v",
					every, took, got, want)
			}
		}
		if pause := times.afterFailure(); pause > firstPause {
			t.Errorf("--every %v: after a backup the first pause is %v", every, pause)
		}
	}
}

func TestRestoreWarnsOfRevisionsThatMayBeTooLongOrTooLow(t *testing.T) {
	short, _ := kv.NewImporter().Finish(7)
	long, _ := kv.NewImporter().Finish(kv.FirstLongRevision)
	for _, c := range []struct {
		state     *kv.View
		year      int
		revisions plans.Revisions
		want      string
	}{
		{short, 2030, plans.ShortRevisions, ""},
		{short, 2099, plans.ShortRevisions, "this machine's clock"},
		{long, 2030, plans.ShortRevisions, "restore --prefix"},
		{kv.New().View(), 2030, plans.ShortRevisions, "--long-revisions"},
		{kv.New().View(), 2030, plans.LongRevisions, ""},
	} {
		next := c.state.Successor(uint64(time.Date(c.year, 1, 1, 0, 0, 0, 0, time.UTC).UnixMicro()))
		got := (&loadedBackup{state: c.state}).revisionWarning(plans.Restore{Revisions: c.revisions}, next)
		if !strings.Contains(got, c.want) || (got == "") != (c.want == "") {
			t.Errorf("revision %d in %d: got %q, want %q", c.state.Revision(), c.year, got, c.want)
		}
	}
}
