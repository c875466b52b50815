package snapshot_test

import (
	"bytes"
	"fmt"
	"testing"

	"paxos/internal/disk/snapshot"
	"paxos/internal/disk/wal"
	"paxos/internal/disk/wal/memfs"
	"paxos/paxos"
	"paxos/test/support/testutil"
)

// liar is a disk that keeps something else than it is told to.
type liar struct {
	*memfs.Disk
	keep func(b []byte, at int64)
}

type liarsFile struct {
	wal.File
	keep func(b []byte, at int64)
}

func (l liar) Create(name string) (wal.File, error) {
	f, err := l.Disk.Create(name)
	return liarsFile{f, l.keep}, err
}

func (f liarsFile) WriteAt(b []byte, at int64) (int, error) {
	b = bytes.Clone(b)
	f.keep(b, at)
	return f.File.WriteAt(b, at)
}

// lied saves a state on such a disk, where it must be found out.
func lied(t *testing.T, what string, o snapshot.Options, disk *memfs.Disk, s toy, keep func(b []byte, at int64)) {
	t.Helper()
	o.FS = liar{disk, keep}
	k, _, err := snapshot.Open(o)
	testutil.Must(t, err)
	if _, err := k.Do(paxos.SaveSnapshot{Cluster: cluster, Config: stamp, State: s}); err == nil {
		t.Fatalf("%s is not what was written, and nobody says so", what)
	}
	if names := files(disk, ".snapshot"); len(names) > 0 {
		t.Fatalf("%s is not what was written: %q are kept", what, names)
	}
}

// What is not on the disk as it was written gets no name.
func TestADiskThatKeepsSomethingElseIsFoundOut(t *testing.T) {
	whole := memfs.NewWith(dir)
	k, _ := open(t, whole)
	mustSave(t, k, stateAt(7, 3000))
	content, err := whole.Content(dir + "/0000000000000007.snapshot")
	testutil.Must(t, err)
	for n := range content {
		disk := memfs.NewWith(dir)
		lied(t, fmt.Sprintf("byte %d", n), options(disk), disk, stateAt(7, 3000), func(b []byte, at int64) {
			if int64(n) >= at && int64(n) < at+int64(len(b)) {
				b[int64(n)-at] ^= 4
			}
		})
	}
}

// A write that is lost leaves what stood there before: perhaps the same chunk of an
// older snapshot, which is as sound.
func TestAnOlderChunkIsFoundOut(t *testing.T) {
	older := memfs.NewWith(dir)
	o := options(older)
	o.Sizes = snapshot.Sizes{Chunk: 600, Sync: 1500}
	k, _, err := snapshot.Open(o)
	testutil.Must(t, err)
	mustSave(t, k, stateAt(6, 3000))
	content, err := older.Content(dir + "/0000000000000006.snapshot")
	testutil.Must(t, err)
	disk := memfs.NewWith(dir)
	o.FS, o.Dir = disk, dir
	chunks := 0
	lied(t, "a chunk", o, disk, stateAt(7, 3000), func(b []byte, at int64) {
		if chunks++; chunks == 4 { // the header is the first write
			copy(b, content[at:])
		}
	})
}
