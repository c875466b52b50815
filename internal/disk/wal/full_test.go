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

// tightDisk reports a given amount of free space.
type tightDisk struct {
	*memfs.Disk
	free int64
}

func (d *tightDisk) SpaceOf(string) (wal.Space, error) { return wal.Space{Used: 1, Free: d.free}, nil }

func TestJournalKeepsUsingLastSegmentOnFullDisk(t *testing.T) {
	disk := &tightDisk{memfs.NewWith(dir), 1 << 30}
	j, _ := mustOpen(t, disk, small(true))
	all := put(t, j, 10)
	disk.free = wal.SpareBytes // too little for SpareBytes and a segment
	for range 8 {
		all = append(all, put(t, j, 1000)...) // the second segment was made ahead
		if j.Stats().LastSegment {
			break
		}
	}
	left, last := j.Room()
	if !last || left < 1000 {
		t.Fatalf("%d bytes are left, and it is the last segment: %v", left, last)
	}
	all = append(all, put(t, j, 10)...)
	disk.free = 1 << 30
	if _, last := j.Room(); last {
		t.Error("the journal did not notice that there is room again")
	}
	for range 8 {
		all = append(all, put(t, j, 1000)...)
	}
	if j.Stats().LastSegment {
		t.Error("it calls a segment the last one, and there is room")
	}
	testutil.Must(t, j.Close())
	j, got := mustOpen(t, disk, small(false))
	same(t, got, all)
	testutil.Must(t, j.Close())
}

// No record depends on a prepared segment, so a full disk is not fatal, and the preparation is retried.
func TestPreparationIsRetriedAfterFullDisk(t *testing.T) {
	for _, kind := range []memfs.Kind{memfs.CreateOp, memfs.WriteOp} {
		disk := memfs.NewWith(dir)
		j, _ := mustOpen(t, disk, small(true))
		full := true
		disk.Inject(func(op memfs.Op) *memfs.Fault {
			if full && op.Kind == kind && strings.Contains(op.Name, segment(2)) {
				return &memfs.Fault{Err: syscall.ENOSPC, Short: op.Size / 2}
			}
			return nil
		})
		all := put(t, j, 10)
		if !j.Stats().LastSegment || len(disk.Files()) != 1 {
			t.Fatalf("%s: %+v, %q", kind, j.Stats(), disk.Files())
		}
		full = false
		for range 8 {
			all = append(all, put(t, j, 1000)...)
		}
		testutil.Must(t, j.Close())
		j, got := mustOpen(t, disk, small(false))
		same(t, got, all)
		testutil.Must(t, j.Close())
	}
}

func TestRestartOnFullDiskRemovesTemporaryFiles(t *testing.T) {
	disk := memfs.NewWith(dir)
	wal.KeepSpare(disk, dir)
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
	testutil.Must(t, wal.Restart(disk, dir, wal.Stored{Starts: 3}))
	if files := disk.Files(); before != 1 || len(files) != 1 || filepath.Base(files[0]) != "identity" {
		t.Errorf("%d files were there, now there are %q", before, files)
	}
}

func TestKeepSpareCompletesShortFile(t *testing.T) {
	disk := memfs.NewWith(dir)
	disk.Inject(func(op memfs.Op) *memfs.Fault {
		if op.Kind == memfs.WriteOp {
			return &memfs.Fault{Err: syscall.ENOSPC, Short: op.Size / 2}
		}
		return nil
	})
	wal.KeepSpare(disk, dir)
	disk.Inject(nil)
	name := disk.Files()[0]
	short, err := disk.Content(name)
	testutil.Must(t, err)
	wal.KeepSpare(disk, dir)
	whole, err := disk.Content(name)
	testutil.Must(t, err)
	if len(whole) != 2*len(short) {
		t.Errorf("it had %d bytes, and has %d", len(short), len(whole))
	}
}

// copyOnWrite is a disk like btrfs: when it is full, only a file that was marked while it was empty can be overwritten.
type copyOnWrite struct {
	*memfs.Disk
	inPlace map[string]bool
}

func (d *copyOnWrite) Create(name string) (wal.File, error) {
	f, err := d.Disk.Create(name)
	return markableFile{f, func() { d.inPlace[strings.TrimSuffix(name, ".tmp")] = true }}, err
}

func (d *copyOnWrite) fillUp() {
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
		disk := &copyOnWrite{memfs.NewWith(dir), map[string]bool{}}
		j, _ := mustOpen(t, disk, small(true))
		all := put(t, j, 10)
		if isOld { // an earlier release has made the segments, and the journal outgrows them
			clear(disk.inPlace)
			for j.Stats().Segments < 4 {
				all = append(all, put(t, j, 1000)...)
			}
		}
		disk.fillUp()
		all = append(all, put(t, j, 10)...)
		testutil.Must(t, j.Close())
		j, got := mustOpen(t, disk, small(false))
		same(t, got, all)
		testutil.Must(t, j.Close())
	}
}
