package wal_test

import (
	"errors"
	"io/fs"
	"path/filepath"
	"runtime"
	"slices"
	"testing"
	"testing/synctest"

	"paxos/internal/disk/wal"
	"paxos/internal/disk/wal/memfs"
	"paxos/test/support/testutil"
)

func TestSpaceOfReportsUsageOrMissingDirectory(t *testing.T) {
	if runtime.GOOS != "linux" {
		t.Skip("SpaceOf works only on Linux")
	}
	s, err := wal.SpaceOf(t.TempDir())
	if err != nil || s.Used < 0 || s.Free <= 0 {
		t.Fatalf("SpaceOf = %+v, %v; want some free space", s, err)
	}
	if _, err := wal.SpaceOf(filepath.Join(t.TempDir(), "no")); !errors.Is(err, fs.ErrNotExist) {
		t.Fatalf("SpaceOf a missing directory = %v, want ErrNotExist", err)
	}
}

// Forget drops a file from the page cache.
func TestForgetKeepsFileContent(t *testing.T) {
	f, err := wal.OS().Create(filepath.Join(t.TempDir(), "f"))
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = f.Close() }()
	want := make([]byte, 1<<20)
	for i := range want {
		want[i] = byte(i * 7)
	}
	if _, err := f.WriteAt(want, 0); err != nil {
		t.Fatal(err)
	}
	if err := f.Sync(); err != nil {
		t.Fatal(err)
	}
	if evicter, ok := f.(interface{ Forget() error }); ok {
		if err := evicter.Forget(); err != nil {
			t.Fatal(err)
		}
	} else if runtime.GOOS == "linux" {
		t.Fatal("OS files lack the method Forget")
	}
	got := make([]byte, len(want))
	if _, err := f.ReadAt(got, 0); err != nil || string(got) != string(want) {
		t.Fatalf("read back: %v", err)
	}
}

// The journal's files (segments), once written or replayed, are evicted from the page cache.
func TestJournalUsesLittlePageCache(t *testing.T) {
	disk := memfs.NewWith(dataDir)
	j, _ := mustOpen(t, disk, smallOptions(true))
	// The previous, the current and the next segment, and the sectors that were read last.
	limit := 4 * int(smallOptions(true).SegmentBytes)
	checkCache := func(when string) {
		t.Helper()
		if cached := disk.Cached(); cached > limit {
			t.Fatalf("%s: %d bytes are cached, want at most %d", when, cached, limit)
		}
	}
	for range 100 {
		syncBatch(t, j, 900)
		checkCache("written")
	}
	testutil.Must(t, j.Close())
	_, _ = mustOpen(t, disk, smallOptions(false))
	checkCache("opened again")
}

// trackingDisk tracks the open files of a disk, by the names under which they were opened.
type trackingDisk struct {
	*memfs.Disk
	open map[*trackedFile]string
}

type trackedFile struct {
	wal.File
	disk trackingDisk
}

func (d trackingDisk) remember(name string, f wal.File, err error) (wal.File, error) {
	if err != nil {
		return nil, err
	}
	o := &trackedFile{f, d}
	d.open[o] = name
	return o, nil
}

func (d trackingDisk) Create(name string) (wal.File, error) {
	f, err := d.Disk.Create(name)
	return d.remember(name, f, err)
}

func (d trackingDisk) Open(name string) (wal.File, error) {
	f, err := d.Disk.Open(name)
	return d.remember(name, f, err)
}

func (f *trackedFile) Close() error {
	delete(f.disk.open, f)
	return f.File.Close()
}

// A file that is removed while it is open still takes its disk space.
func TestDropBeforeClosesSegments(t *testing.T) {
	disk := trackingDisk{memfs.NewWith(dataDir), map[*trackedFile]string{}}
	j, err := wal.Open(disk, dataDir, testBinding, smallOptions(true), func(byte, []byte) error { return nil })
	testutil.Must(t, err)
	for range 20 {
		syncBatch(t, j, 900)
	}
	current := j.Position().Segment
	testutil.Must(t, j.DropBefore(current))
	for _, name := range disk.open {
		if base := filepath.Base(name); base < segment(int(current)) {
			t.Errorf("%s is still open after it was dropped", base)
		}
	}
	testutil.Must(t, j.Close())
	if len(disk.open) > 0 {
		t.Errorf("%v are open when the journal is closed", disk.open)
	}
}

// slowFreeDisk is a disk on which closing a removed file blocks until the test receives its name.
type slowFreeDisk struct {
	*memfs.Disk
	freed chan string
}

type slowFile struct {
	wal.File
	disk slowFreeDisk
	name string
}

func (d slowFreeDisk) Open(name string) (wal.File, error) {
	f, err := d.Disk.Open(name)
	return slowFile{f, d, name}, err
}

func (f slowFile) Close() error {
	if !slices.Contains(f.disk.Files(), f.name) {
		f.disk.freed <- filepath.Base(f.name)
	}
	return f.File.Close()
}

// If the drop or the write waits for the disk, synctest reports a deadlock.
func TestDropFreesSpaceInTheBackground(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		disk, opts := slowFreeDisk{memfs.NewWith(dataDir), make(chan string)}, smallOptions(true)
		opts.Inline = false
		j, err := wal.Open(disk, dataDir, testBinding, opts, func(byte, []byte) error { return nil })
		testutil.Must(t, err)
		for range 20 {
			syncBatch(t, j, 900)
		}
		testutil.Must(t, j.DropBefore(3))
		syncBatch(t, j, 900)
		closed := make(chan error, 1)
		go func() { closed <- j.Close() }()
		if synctest.Wait(); len(closed) > 0 {
			t.Error("Close returned while dropped segments were open")
		}
		checkRecordsEqual(t, []string{<-disk.freed, <-disk.freed}, []string{segment(1), segment(2)})
		testutil.Must(t, <-closed)
	})
}
