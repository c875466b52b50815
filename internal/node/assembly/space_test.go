package assembly

import (
	"strings"
	"testing"

	"paxos/client/api"
	"paxos/internal/disk/wal"
)

func TestDiskHasSeparateThresholdsForFullAndNotFull(t *testing.T) {
	var s spaceState
	for _, step := range []struct {
		used, size        int64
		lastSegment, full bool
	}{{0, 100, false, false}, {89, 100, false, false}, {90, 100, false, true}, {100, 100, false, true}, {150, 100, false, true}, {86, 100, false, true},
		{85, 100, false, true}, {84, 100, false, false}, {89, 100, false, false}, {1 << 62, 1 << 62, false, true}, {5, 0, false, false}, {5, 100, true, true}, {5, 100, false, false}} {
		if got := s.update(diskLimit{used: step.used, size: step.size}, step.lastSegment); got != step.full ||
			s.full.Load() != step.full {
			t.Errorf("%d of %d used: full = %v, want %v", step.used, step.size, got, step.full)
		}
	}
}

func TestNearestLimitConsidersAbsoluteFreeSpace(t *testing.T) {
	const gib = int64(1) << 30
	for name, c := range map[string]struct {
		journal, limit int64
		files          wal.Space
		full, byFiles  bool
	}{
		"91 % used, 94 GB free":        {48 << 20, 4 * gib, wal.Space{Used: 950 * gib, Free: 94 * gib}, false, false},
		"1 GiB free of a large disk":   {48 << 20, 4 * gib, wal.Space{Used: 900 * gib, Free: gib}, false, true},
		"200 MiB free of a large disk": {48 << 20, 4 * gib, wal.Space{Used: 900 * gib, Free: 200 << 20}, true, true},
		"a small disk":                 {48 << 20, 4 * gib, wal.Space{Used: 365 << 20, Free: 35 << 20}, true, true},
		"a small disk with room":       {48 << 20, 4 * gib, wal.Space{Used: 300 << 20, Free: 100 << 20}, false, true},
		"the journal's limit":          {91, 100, wal.Space{Used: gib, Free: 94 * gib}, true, false},
		"no limit":                     {91, 0, wal.Space{Used: gib, Free: 94 * gib}, false, true},
		"size unknown":                 {91, 0, wal.Space{}, false, false},
	} {
		var s spaceState
		m := nearestLimit(c.journal, c.limit, c.files)
		if full := s.update(m, false); full != c.full || m.isFileSystem != c.byFiles {
			t.Errorf("%s: full = %v, limit = %+v; want full = %v, isFileSystem = %v", name, full, m, c.full, c.byFiles)
		}
	}
}

func TestLogIsTruncatedEarlyOnlyIfItFillsTheDisk(t *testing.T) {
	const segment = 16
	for _, c := range []struct {
		used, journal int64
		full, want    bool
	}{{95, 96, true, true}, {95, 48, true, false}, {75, 96, false, true}, {60, 96, false, false}, {75, 64, false, true}} {
		if got := shouldTruncate(diskLimit{used: c.used, size: 100}, c.full, wal.Stats{DiskBytes: c.journal},
			segment); got != c.want {
			t.Errorf("%+v: shouldTruncate = %v", c, got)
		}
	}
}

func TestFullDiskIsReportedWithAHint(t *testing.T) {
	d := &api.Disk{Path: t.TempDir(), Used: 95, Size: 100, Free: 5}
	for _, c := range []struct {
		files, truncate        bool
		wantText, unwantedText string
	}{
		{true, true, "delete keys", "--disk-limit"},
		{true, false, "deleting keys does not help", "learners"},
		{false, true, "check that learners run", "file system"},
	} {
		why := OS().whyFull(diskLimit{isFileSystem: c.files}, d, 7, c.truncate)
		if !strings.Contains(why, c.wantText) || strings.Contains(why, c.unwantedText) ||
			!strings.Contains(why, d.Path) {
			t.Errorf("%+v: whyFull = %q", c, why)
		}
	}
}
