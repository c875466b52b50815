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

// corruptingDisk lets alter change the bytes of each write.
type corruptingDisk struct {
	*memfs.Disk
	alter func(b []byte, at int64)
}

type corruptingFile struct {
	wal.File
	alter func(b []byte, at int64)
}

func (l corruptingDisk) Create(name string) (wal.File, error) {
	f, err := l.Disk.Create(name)
	return corruptingFile{f, l.alter}, err
}

func (f corruptingFile) WriteAt(b []byte, at int64) (int, error) {
	b = bytes.Clone(b)
	f.alter(b, at)
	return f.File.WriteAt(b, at)
}

// wantSaveFails saves a state on a corruptingDisk, and checks that the save fails and leaves no snapshot.
func wantSaveFails(t *testing.T, what string, o snapshot.Options, disk *memfs.Disk, s testState,
	alter func(b []byte, at int64)) {
	t.Helper()
	o.FS = corruptingDisk{disk, alter}
	k, _, err := snapshot.Open(o)
	testutil.Must(t, err)
	if _, err := k.Do(paxos.SaveSnapshot{Cluster: testCluster, Config: testStamp, State: s}); err == nil {
		t.Fatalf("%s was corrupted, but the save succeeded", what)
	}
	if names := filesWithSuffix(disk, ".snapshot"); len(names) > 0 {
		t.Fatalf("%s was corrupted, but the snapshots %q were kept", what, names)
	}
}

// A file that differs from the written bytes never gets its final name.
func TestSaveDetectsCorruptedWrite(t *testing.T) {
	whole := memfs.NewWith(dataDir)
	k, _ := openKeeper(t, whole)
	mustSave(t, k, stateAt(7, 3000))
	content, err := whole.Content(dataDir + "/0000000000000007.snapshot")
	testutil.Must(t, err)
	for n := range content {
		disk := memfs.NewWith(dataDir)
		wantSaveFails(t, fmt.Sprintf("byte %d", n), testOptions(disk), disk, stateAt(7, 3000),
			func(b []byte, at int64) {
				if int64(n) >= at && int64(n) < at+int64(len(b)) {
					b[int64(n)-at] ^= 4
				}
			})
	}
}

// A lost write leaves the disk's earlier content. That may be the same chunk of an older snapshot, with a valid
// checksum.
func TestSaveDetectsChunkOfOlderSnapshot(t *testing.T) {
	older := memfs.NewWith(dataDir)
	o := testOptions(older)
	o.Sizes = snapshot.Sizes{Chunk: 600, Sync: 1500}
	k, _, err := snapshot.Open(o)
	testutil.Must(t, err)
	mustSave(t, k, stateAt(6, 3000))
	content, err := older.Content(dataDir + "/0000000000000006.snapshot")
	testutil.Must(t, err)
	disk := memfs.NewWith(dataDir)
	o.FS, o.Dir = disk, dataDir
	chunks := 0
	wantSaveFails(t, "a chunk", o, disk, stateAt(7, 3000), func(b []byte, at int64) {
		if chunks++; chunks == 4 { // the header is the first write
			copy(b, content[at:])
		}
	})
}
