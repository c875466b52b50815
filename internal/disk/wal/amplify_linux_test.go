package wal_test

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"paxos/internal/disk/wal"
	"paxos/test/support/testutil"
)

// writtenBytes returns the bytes that this process has caused to be written to disks.
func writtenBytes(t *testing.T) int { return ioBytes(t, "write_bytes") }

// ioBytes returns one counter of /proc/self/io.
func ioBytes(t *testing.T, which string) (n int) {
	t.Helper()
	b, err := os.ReadFile("/proc/self/io")
	testutil.Must(t, err)
	_, rest, _ := strings.Cut(string(b), "\n"+which+": ")
	if _, err := fmt.Sscan(rest, &n); err != nil {
		t.Fatal(err)
	}
	return n
}

// evictAll evicts a directory's files from the page cache, as a reboot does.
func evictAll(t *testing.T, dir string) {
	t.Helper()
	files, err := wal.OS().ReadDir(dir)
	testutil.Must(t, err)
	for _, name := range files {
		f, err := wal.OS().Open(filepath.Join(dir, name))
		testutil.Must(t, err)
		testutil.Must(t, wal.Forget(f))
		testutil.Must(t, f.Close())
	}
}

// dirOnDisk returns a temporary directory on the checkout's disk, because /tmp may be in memory. It uses bin, because a
// directory among the sources would invalidate the cached result of every test that calls testutil.DependOnProduct.
func dirOnDisk(t *testing.T) string {
	const ignored = "../../../bin"
	testutil.Must(t, os.MkdirAll(ignored, 0o755))
	dir, err := os.MkdirTemp(ignored, "bench-data-")
	testutil.Must(t, err)
	t.Cleanup(func() { testutil.Must(t, os.RemoveAll(dir)) })
	return dir
}

// A batch is the records of one Sync. A batch of one sector must write at most a few pages, both in a new segment and
// in a segment that Open has read.
func TestSmallBatchCausesSmallDiskWrite(t *testing.T) {
	dir := dirOnDisk(t)
	opts := wal.Options{Create: true, AllowUnsafeFS: true, SegmentBytes: 4 << 20, Inline: true}
	const batches = 64
	for _, when := range []string{"new", "opened again"} {
		j, err := wal.Open(wal.OS(), filepath.Join(dir, "journal"), testBinding, opts, func(byte, []byte) error {
			return nil
		})
		testutil.Must(t, err)
		j.Append(1, testPayload(1, 1<<20)) // advance to where the kernel uses large folios
		testutil.Must(t, j.Sync())
		before := writtenBytes(t)
		for range batches {
			j.Append(1, testPayload(1, 100))
			testutil.Must(t, j.Sync())
		}
		if each := (writtenBytes(t) - before) / batches; each == 0 || each > 8<<10 {
			t.Errorf("%s: a batch of one sector makes the system write %d bytes", when, each)
		}
		testutil.Must(t, j.Close())
		opts.Create = false
		evictAll(t, filepath.Join(dir, "journal"))
	}
}

// Each batch ends in a page that is not cached, which the kernel would read if the batch were not padded.
func TestSyncCausesNoDiskRead(t *testing.T) {
	dir := dirOnDisk(t)
	opts := wal.Options{Create: true, AllowUnsafeFS: true, SegmentBytes: 4 << 20, Inline: true}
	j, err := wal.Open(wal.OS(), filepath.Join(dir, "journal"), testBinding, opts, func(byte, []byte) error {
		return nil
	})
	testutil.Must(t, err)
	before := ioBytes(t, "read_bytes")
	const batches = 64
	for range batches {
		j.Append(1, testPayload(1, 10_000))
		testutil.Must(t, j.Sync())
	}
	if read := ioBytes(t, "read_bytes") - before; read > batches*4096/2 {
		t.Errorf("%d batches made the system read %d bytes", batches, read)
	}
	testutil.Must(t, j.Close())
}

func TestLargeBatchesAreWrittenOnce(t *testing.T) {
	dir := dirOnDisk(t)
	opts := wal.Options{Create: true, AllowUnsafeFS: true, SegmentBytes: 2 << 20, Inline: true}
	read := 0
	open := func() *wal.Journal {
		j, err := wal.Open(wal.OS(), filepath.Join(dir, "journal"), testBinding, opts, func(byte, []byte) error {
			read++
			return nil
		})
		testutil.Must(t, err)
		return j
	}
	const batches, size = 100, 300 << 10
	j, before := open(), writtenBytes(t)
	for range batches {
		j.Append(1, testPayload(1, size))
		testutil.Must(t, j.Sync())
	}
	if written := writtenBytes(t) - before; written > batches*size*3/2 {
		t.Errorf("%d bytes made the system write %d", batches*size, written)
	}
	opts.Create = false
	testutil.Must(t, j.Close(), open().Close())
	if read != batches {
		t.Errorf("%d of %d records were read back", read, batches)
	}
}
