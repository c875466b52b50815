package wal_test

import (
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"paxos/internal/disk/wal"
	"paxos/internal/disk/wal/memfs"
	"paxos/test/support/testutil"
)

// These tests cover a full disk. A journal consists of segment files, and creates (prepares) the next one ahead of
// time. Stats.LastSegment means that the disk has no room for that. The spare file reserves space for a restart.

// limitedDisk reports a given amount of free space.
type limitedDisk struct {
	*memfs.Disk
	free int64
}

func (d *limitedDisk) SpaceOf(string) (wal.Space, error) {
	return wal.Space{Used: 1, Free: d.free}, nil
}

func TestJournalKeepsUsingLastSegmentOnFullDisk(t *testing.T) {
	disk := &limitedDisk{memfs.NewWith(dataDir), 1 << 30}
	j, _ := mustOpen(t, disk, smallOptions(true))
	all := syncBatch(t, j, 10)
	disk.free = wal.SpareBytes // too little for SpareBytes and a segment
	for range 8 {
		all = append(all, syncBatch(t, j, 1000)...) // the second segment was made ahead
		if j.Stats().LastSegment {
			break
		}
	}
	left, last := j.Room()
	if !last || left < 1000 {
		t.Fatalf("Room = %d, %v; want at least 1000 bytes in the last segment", left, last)
	}
	all = append(all, syncBatch(t, j, 10)...)
	disk.free = 1 << 30
	if _, last := j.Room(); last {
		t.Error("the journal did not notice that there is room again")
	}
	for range 8 {
		all = append(all, syncBatch(t, j, 1000)...)
	}
	if j.Stats().LastSegment {
		t.Error("LastSegment is set although the disk has room")
	}
	testutil.Must(t, j.Close())
	j, got := mustOpen(t, disk, smallOptions(false))
	checkRecordsEqual(t, got, all)
	testutil.Must(t, j.Close())
}

// No record depends on a prepared segment, so a full disk is not fatal, and the preparation is retried.
func TestPreparationIsRetriedAfterFullDisk(t *testing.T) {
	for _, kind := range []memfs.Kind{memfs.CreateOp, memfs.WriteOp} {
		disk := memfs.NewWith(dataDir)
		j, _ := mustOpen(t, disk, smallOptions(true))
		full := true
		disk.Inject(func(op memfs.Op) *memfs.Fault {
			if full && op.Kind == kind && strings.Contains(op.Name, segment(2)) {
				return &memfs.Fault{Err: syscall.ENOSPC, Short: op.Size / 2}
			}
			return nil
		})
		all := syncBatch(t, j, 10)
		if !j.Stats().LastSegment || len(disk.Files()) != 1 {
			t.Fatalf("%s fails: Stats = %+v, files %q; want LastSegment and one file", kind, j.Stats(), disk.Files())
		}
		full = false
		for range 8 {
			all = append(all, syncBatch(t, j, 1000)...)
		}
		testutil.Must(t, j.Close())
		j, got := mustOpen(t, disk, smallOptions(false))
		checkRecordsEqual(t, got, all)
		testutil.Must(t, j.Close())
	}
}

func TestRestartOnFullDiskRemovesTemporaryFiles(t *testing.T) {
	disk := memfs.NewWith(dataDir)
	wal.KeepSpare(disk, dataDir)
	before := len(disk.Files())
	full := true
	disk.Inject(func(op memfs.Op) *memfs.Fault {
		if op.Kind == memfs.RemoveOp && strings.HasSuffix(op.Name, "spare.tmp") {
			full = false
		}
		if op.Kind == memfs.WriteOp && full {
			return &memfs.Fault{Err: syscall.ENOSPC}
		}
		return nil
	})
	testutil.Must(t, wal.WriteIdentityAtStart(disk, dataDir, wal.StoredIdentity{Starts: 3}))
	if files := disk.Files(); before != 1 || len(files) != 1 || filepath.Base(files[0]) != "identity" {
		t.Errorf("%d files before, %q after; want the spare file replaced by the identity", before, files)
	}
}

func TestKeepSpareCompletesShortFile(t *testing.T) {
	disk := memfs.NewWith(dataDir)
	disk.Inject(func(op memfs.Op) *memfs.Fault {
		if op.Kind == memfs.WriteOp {
			return &memfs.Fault{Err: syscall.ENOSPC, Short: op.Size / 2}
		}
		return nil
	})
	wal.KeepSpare(disk, dataDir)
	disk.Inject(nil)
	name := disk.Files()[0]
	short, err := disk.Content(name)
	testutil.Must(t, err)
	wal.KeepSpare(disk, dataDir)
	complete, err := disk.Content(name)
	testutil.Must(t, err)
	if len(complete) != 2*len(short) {
		t.Errorf("the spare file grew from %d to %d bytes, want twice the size", len(short), len(complete))
	}
}

// copyOnWriteDisk is a disk like btrfs: when it is full, a file can be overwritten only if KeepInPlace was called while
// the file was empty.
type copyOnWriteDisk struct {
	*memfs.Disk
	inPlace map[string]bool
}

func (d *copyOnWriteDisk) Create(name string) (wal.File, error) {
	f, err := d.Disk.Create(name)
	return markableFile{f, func() { d.inPlace[strings.TrimSuffix(name, ".tmp")] = true }}, err
}

func (d *copyOnWriteDisk) fillUp() {
	d.Inject(func(op memfs.Op) *memfs.Fault {
		if op.Kind == memfs.CreateOp || op.Kind == memfs.WriteOp && !d.inPlace[strings.TrimSuffix(op.Name, ".tmp")] {
			return &memfs.Fault{Err: syscall.ENOSPC}
		}
		return nil
	})
}

type markableFile struct {
	wal.File
	mark func()
}

func (f markableFile) KeepInPlace() {
	if size, err := f.Size(); err == nil && size == 0 {
		f.mark()
	}
}

func TestJournalWritesOnAFullCopyOnWriteDisk(t *testing.T) {
	for _, isOld := range []bool{false, true} {
		disk := &copyOnWriteDisk{memfs.NewWith(dataDir), map[string]bool{}}
		j, _ := mustOpen(t, disk, smallOptions(true))
		all := syncBatch(t, j, 10)
		if isOld { // an earlier release has made the segments, and the journal outgrows them
			clear(disk.inPlace)
			for j.Stats().Segments < 4 {
				all = append(all, syncBatch(t, j, 1000)...)
			}
		}
		disk.fillUp()
		all = append(all, syncBatch(t, j, 10)...)
		testutil.Must(t, j.Close())
		j, got := mustOpen(t, disk, smallOptions(false))
		checkRecordsEqual(t, got, all)
		testutil.Must(t, j.Close())
	}
}
