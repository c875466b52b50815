package snapshot_test

import (
	"io"
	"testing"

	"paxos/internal/disk/snapshot"
	"paxos/internal/disk/wal/memfs"
	"paxos/test/support/testutil"
)

// observedState calls observe after each of its writes.
type observedState struct {
	testState
	observe func()
}

func (s observedState) WriteTo(w io.Writer) (int64, error) {
	return s.testState.WriteTo(observedWriter{w, s.observe})
}

type observedWriter struct {
	io.Writer
	observe func()
}

func (w observedWriter) Write(p []byte) (int, error) {
	defer w.observe()
	return w.Writer.Write(p)
}

// A snapshot is evicted from the page cache as it is written and read back. Otherwise it would take as much memory as
// the state.
func TestSaveUsesLittlePageCache(t *testing.T) {
	disk := memfs.NewWith(dataDir)
	o := testOptions(disk)
	o.Sizes = snapshot.Sizes{Chunk: 600, Sync: 1500}
	k, _, err := snapshot.Open(o)
	testutil.Must(t, err)
	most := 0
	s := stateAt(7, 100_000)
	s.piece = 100
	observe := func() { most = max(most, disk.Cached()) }
	mustSave(t, k, observedState{s, observe})
	if observe(); most > 4000 {
		t.Errorf("up to %d bytes were in the page cache, want at most 4000", most)
	}
}

// Open does not verify a previous snapshot that exceeds Sizes.Previous, and so must not report it.
func TestLargePreviousSnapshotIsKeptButNotReported(t *testing.T) {
	disk := memfs.NewWith(dataDir)
	k, _ := openKeeper(t, disk)
	mustSave(t, k, stateAt(10, 600))
	mustSave(t, k, stateAt(20, 600))
	opts := testOptions(disk)
	opts.Sizes.Previous = 500
	k, found, err := snapshot.Open(opts)
	if err != nil || found.Kept.Slot != 20 || found.Kept.Previous != 0 || len(disk.Files()) != 2 {
		t.Fatalf("found %+v, files %q, error %v; want two files, and only slot 20 reported", found, disk.Files(), err)
	}
	mustSave(t, k, stateAt(30, 600))
	if stats := k.Stats(); stats.Last != 30 || stats.Previous != 20 {
		t.Errorf("Stats after the next save = %+v, want slots 30 and 20", stats)
	}
}
