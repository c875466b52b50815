//go:build full && linux

package lossfs_test

import (
	"bytes"
	"errors"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"syscall"
	"testing"
	"time"

	"paxos/internal/disk/wal"
	"paxos/internal/disk/wal/memfs"
	"paxos/test/chaos/lossfs"
	"paxos/test/support/testutil"
)

func mount(t *testing.T) *lossfs.Disk {
	t.Helper()
	if os.Getuid() != 0 {
		t.Skip("!!! only root can mount: that processes lose what was not synced is NOT tested")
	}
	d, err := lossfs.Mount(filepath.Join(t.TempDir(), "disk"))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := d.Close(); err != nil {
			t.Error(err)
		}
	})
	return d
}

// writeDurably writes a whole new file and syncs it, and its name too.
func writeDurably(t *testing.T, d *lossfs.Disk, name string, content []byte) *os.File {
	t.Helper()
	f, err := os.OpenFile(filepath.Join(d.Dir, name), os.O_RDWR|os.O_CREATE|os.O_EXCL, 0o600)
	testutil.Must(t, err)
	_, err = f.WriteAt(content, 0)
	testutil.Must(t, err, f.Sync(), syncDir(d))
	return f
}

func syncDir(d *lossfs.Disk) error {
	f, err := os.Open(d.Dir)
	if err != nil {
		return err
	}
	return errors.Join(f.Sync(), f.Close())
}

// cutPower cuts the power while no process uses the disk. pick chooses which unsynced changes survive.
func cutPower(d *lossfs.Disk, pick func(int) int) lossfs.Loss {
	d.Cut()
	d.Refuse()
	return d.Crash(pick)
}

// sectors returns two sectors, filled with these two bytes.
func sectors(first, second byte) []byte {
	return append(bytes.Repeat([]byte{first}, wal.SectorBytes), bytes.Repeat([]byte{second}, wal.SectorBytes)...)
}

func TestUnsyncedDataIsLostSectorBySector(t *testing.T) {
	for name, c := range map[string]struct {
		pick func(int) int
		want []byte
	}{
		"lost": {memfs.Lose, sectors('a', 'a')},
		"kept": {memfs.Keep, sectors('b', 'b')},
		"torn": {func() func(int) int { n := 0; return func(int) int { n++; return n % 2 } }(), sectors('b', 'a')},
	} {
		d := mount(t)
		f := writeDurably(t, d, "f", sectors('a', 'a'))
		_, err := f.WriteAt(sectors('b', 'b'), 0)
		testutil.Must(t, err)
		if seen, err := os.ReadFile(f.Name()); err != nil || !bytes.Equal(seen, sectors('b', 'b')) {
			t.Errorf("%s: before the power cut, the file has %.1q, %v; want the new content", name, seen, err)
		}
		testutil.Must(t, f.Close())
		loss := cutPower(d, c.pick)
		if seen, err := os.ReadFile(f.Name()); err != nil || !bytes.Equal(seen, c.want) {
			t.Errorf("%s: wrong content after the power cut: %d bytes, %v", name, len(seen), err)
		}
		if loss.Lost+loss.Kept != 2 {
			t.Errorf("%s: loss = %+v, want two sectors in all", name, loss)
		}
	}
}

func TestFileSyncKeepsContentAndDirectorySyncKeepsNames(t *testing.T) {
	d := mount(t)
	f := writeDurably(t, d, "f", sectors('a', 'a'))
	_, err := f.WriteAt(sectors('b', 'c'), 0)
	testutil.Must(t, err, syscall.Fdatasync(int(f.Fd())), os.Rename(f.Name(), f.Name()+"2"))
	info, err := f.Stat()
	if err != nil || info.Size() != 2*wal.SectorBytes {
		t.Errorf("an open file that was renamed: %v, %v", info, err)
	}
	testutil.Must(t, f.Close())
	cutPower(d, memfs.Lose)
	if seen, err := os.ReadFile(f.Name()); err != nil || !bytes.Equal(seen, sectors('b', 'c')) {
		t.Errorf("after an unsynced rename, the old name has %d bytes, %v; want the synced content", len(seen), err)
	}
	testutil.Must(t, os.Rename(f.Name(), f.Name()+"2"), syncDir(d))
	cutPower(d, memfs.Lose)
	if _, err := os.Stat(f.Name()); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("after a synced rename, Stat of the old name = %v, want ErrNotExist", err)
	}
	names, err := filepath.Glob(filepath.Join(d.Dir, "*"))
	if err != nil || len(names) != 1 {
		t.Errorf("files = %q, %v; want one", names, err)
	}
	testutil.Must(t, os.Remove(names[0]))
	cutPower(d, memfs.Lose)
	if _, err := os.Stat(names[0]); err != nil {
		t.Errorf("an unsynced removal survived the power cut: %v", err)
	}
}

func TestInjectedFaultsFailOperations(t *testing.T) {
	d := mount(t)
	f := writeDurably(t, d, "f", sectors('a', 'a'))
	defer func() { _ = f.Close() }()
	d.Inject(func(op memfs.Op) *memfs.Fault {
		switch op.Kind {
		case memfs.WriteOp:
			return &memfs.Fault{Err: syscall.ENOSPC, Short: max(0, op.Size-wal.SectorBytes)}
		case memfs.SyncOp:
			return &memfs.Fault{Err: syscall.EIO}
		}
		return nil
	})
	if _, err := f.WriteAt(sectors('b', 'b'), 0); !errors.Is(err, syscall.ENOSPC) {
		t.Errorf("WriteAt = %v, want ENOSPC", err)
	}
	if err := f.Sync(); !errors.Is(err, syscall.EIO) {
		t.Errorf("Sync = %v, want EIO", err)
	}
	d.Inject(nil)
	testutil.Must(t, f.Sync())
	if seen, err := os.ReadFile(f.Name()); err != nil || !bytes.Equal(seen, sectors('b', 'a')) {
		t.Errorf("after a short write: %d bytes, %v; want only the first sector changed", len(seen), err)
	}
	cutPower(d, memfs.Lose)
	if seen, err := os.ReadFile(f.Name()); err != nil || !bytes.Equal(seen, sectors('a', 'a')) {
		t.Errorf("data whose sync failed was made durable by a later sync: %v", err)
	}
}

// After Cut the disk has no power and answers nothing. Refuse then fails the waiting operations.
func TestOperationsBlockAfterCutUntilRefuse(t *testing.T) {
	d := mount(t)
	f := writeDurably(t, d, "f", sectors('a', 'a'))
	d.Cut()
	done := make(chan error, 1)
	go func() {
		_, err := f.WriteAt(sectors('b', 'b'), 0)
		done <- err
	}()
	select {
	case err := <-done:
		t.Errorf("a write without power returned %v, want it to block", err)
	case <-time.After(50 * time.Millisecond):
	}
	d.Refuse()
	if err := <-done; !errors.Is(err, syscall.EIO) {
		t.Errorf("after Refuse, the write returned %v, want EIO", err)
	}
	testutil.Must(t, f.Close())
	d.Crash(memfs.Keep)
	if seen, err := os.ReadFile(f.Name()); err != nil || !bytes.Equal(seen, sectors('a', 'a')) {
		t.Errorf("a write without power took effect: %v", err)
	}
}

func TestSlowDelaysOnlySyncs(t *testing.T) {
	d := mount(t)
	f := writeDurably(t, d, "f", sectors('a', 'a'))
	defer func() { _ = f.Close() }()
	const slow = 200 * time.Millisecond
	d.Slow(slow)
	began := time.Now()
	_, err := f.WriteAt(sectors('b', 'b'), 0)
	wrote := time.Since(began)
	testutil.Must(t, err, f.Sync())
	if took := time.Since(began); took < slow || wrote >= slow {
		t.Errorf("a write took %v, and with its sync %v", wrote, took)
	}
}

// The test runs a node's real code for its lock, identity and journal on a lossfs disk.
func TestJournalWorksOnTheDisk(t *testing.T) {
	d := mount(t)
	fsys, bind := wal.OS(), wal.Binding{Cluster: [16]byte{1}, Store: 2}
	dir := filepath.Join(d.Dir, "journal")
	lock, err := wal.Lock(d.Dir, "acceptor1")
	testutil.Must(t, err)
	var held *wal.HeldError
	if _, err := wal.Lock(d.Dir, "acceptor2"); !errors.As(err, &held) {
		t.Errorf("locked twice: %v", err)
	}
	var records []string
	open := func() *wal.Journal {
		records = nil
		j, err := wal.Open(fsys, dir, bind, wal.Options{Create: true, SegmentBytes: 4096}, func(_ byte, payload []byte) error {
			records = append(records, string(payload))
			return nil
		})
		testutil.Must(t, err)
		return j
	}
	j := open()
	for range 20 {
		j.Append(1, bytes.Repeat([]byte{'x'}, 700))
		testutil.Must(t, j.Sync())
	}
	j.Append(1, []byte("never synced"))
	testutil.Must(t, j.Close(), lock.Unlock())
	cutPower(d, memfs.Lose)
	j = open()
	if len(records) != 20 {
		t.Errorf("%d records are left of 20", len(records))
	}
	testutil.Must(t, j.Close())
}

// A child that inherits the FUSE device would keep a dead disk alive, and block every process that waits for it.
func TestNoProcessInheritsADisk(t *testing.T) {
	mount(t)
	out, err := exec.Command("ls", "-l", "/proc/self/fd").CombinedOutput()
	if err != nil || bytes.Contains(out, []byte("fuse")) {
		t.Errorf("the child's descriptors must not include fuse: %v: %s", err, out)
	}
}

func TestSaveCopiesFilesToTheHost(t *testing.T) {
	d, to := mount(t), t.TempDir()
	testutil.Must(t, os.Mkdir(filepath.Join(d.Dir, "sub"), 0o700))
	testutil.Must(t, writeDurably(t, d, "sub/f", sectors('a', 'b')).Close(), d.Save(to))
	if saved, err := os.ReadFile(filepath.Join(to, "sub", "f")); err != nil || !bytes.Equal(saved, sectors('a', 'b')) {
		t.Errorf("the saved copy differs: %d bytes, %v", len(saved), err)
	}
}
