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
		t.Skip("only Linux tells")
	}
	s, err := wal.SpaceOf(t.TempDir())
	if err != nil || s.Used < 0 || s.Free <= 0 {
		t.Fatalf("%+v, %v", s, err)
	}
	if _, err := wal.SpaceOf(filepath.Join(t.TempDir(), "no")); !errors.Is(err, fs.ErrNotExist) {
		t.Fatalf("of a missing directory: %v", err)
	}
}

func TestForgottenContentIsReadFromTheDisk(t *testing.T) {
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
	if forgetful, ok := f.(interface{ Forget() error }); ok {
		if err := forgetful.Forget(); err != nil {
			t.Fatal(err)
		}
	} else if runtime.GOOS == "linux" {
		t.Fatal("the machine's files cannot forget")
	}
	got := make([]byte, len(want))
	if _, err := f.ReadAt(got, 0); err != nil || string(got) != string(want) {
		t.Fatalf("read back: %v", err)
	}
}

// Written and replayed segments are evicted from the page cache.
func TestJournalUsesLittlePageCache(t *testing.T) {
	disk := memfs.NewWith(dir)
	j, _ := mustOpen(t, disk, small(true))
	// The previous, the current and the next segment, and the sectors that were read last.
	most := 4 * int(small(true).SegmentBytes)
	look := func(when string) {
		t.Helper()
		if held := disk.Cached(); held > most {
			t.Fatalf("%s: %d bytes are held", when, held)
		}
	}
	for range 100 {
		put(t, j, 900)
		look("written")
	}
	testutil.Must(t, j.Close())
	_, _ = mustOpen(t, disk, small(false))
	look("opened again")
}

// openFiles tracks the open files of a disk, by the names under which they were opened.
type openFiles struct {
	*memfs.Disk
	open map[*openFile]string
}

type openFile struct {
	wal.File
	of openFiles
}

func (d openFiles) remember(name string, f wal.File, err error) (wal.File, error) {
	if err != nil {
		return nil, err
	}
	o := &openFile{f, d}
	d.open[o] = name
	return o, nil
}

func (d openFiles) Create(name string) (wal.File, error) {
	f, err := d.Disk.Create(name)
	return d.remember(name, f, err)
}

func (d openFiles) Open(name string) (wal.File, error) {
	f, err := d.Disk.Open(name)
	return d.remember(name, f, err)
}

func (f *openFile) Close() error {
	delete(f.of.open, f)
	return f.File.Close()
}

// A file that is removed while it is open still takes its disk space.
func TestDropBeforeClosesSegments(t *testing.T) {
	disk := openFiles{memfs.NewWith(dir), map[*openFile]string{}}
	j, err := wal.Open(disk, dir, bind, small(true), func(byte, []byte) error { return nil })
	testutil.Must(t, err)
	for range 20 {
		put(t, j, 900)
	}
	now := j.Position().Segment
	testutil.Must(t, j.DropBefore(now))
	for _, name := range disk.open {
		if base := filepath.Base(name); base < segment(int(now)) {
			t.Errorf("%s is dropped and open", base)
		}
	}
	testutil.Must(t, j.Close())
	if len(disk.open) > 0 {
		t.Errorf("%v are open when the journal is closed", disk.open)
	}
}

// slowToFree is a disk on which the close of a removed file blocks until the test receives its name.
type slowToFree struct {
	*memfs.Disk
	freed chan string
}

type slowFile struct {
	wal.File
	disk slowToFree
	name string
}

func (d slowToFree) Open(name string) (wal.File, error) {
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
		disk, opts := slowToFree{memfs.NewWith(dir), make(chan string)}, small(true)
		opts.Inline = false
		j, err := wal.Open(disk, dir, bind, opts, func(byte, []byte) error { return nil })
		testutil.Must(t, err)
		for range 20 {
			put(t, j, 900)
		}
		testutil.Must(t, j.DropBefore(3))
		put(t, j, 900)
		closed := make(chan error, 1)
		go func() { closed <- j.Close() }()
		if synctest.Wait(); len(closed) > 0 {
			t.Error("Close returned while dropped segments were open")
		}
		same(t, []string{<-disk.freed, <-disk.freed}, []string{segment(1), segment(2)})
		testutil.Must(t, <-closed)
	})
}
