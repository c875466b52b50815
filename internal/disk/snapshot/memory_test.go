package snapshot_test

import (
	"io"
	"testing"

	"paxos/internal/disk/snapshot"
	"paxos/internal/disk/wal/memfs"
	"paxos/test/support/testutil"
)

// watched looks at the disk while it is written.
type watched struct {
	toy
	look func()
}

func (s watched) WriteTo(w io.Writer) (int64, error) { return s.toy.WriteTo(watchedWriter{w, s.look}) }

type watchedWriter struct {
	io.Writer
	look func()
}

func (w watchedWriter) Write(p []byte) (int, error) {
	defer w.look()
	return w.Writer.Write(p)
}

// A snapshot that is written is left to the disk alone, and so is one that was
// read back: it would take as much of the system's memory as the state.
func TestASnapshotTakesLittleOfTheSystemsMemory(t *testing.T) {
	disk := memfs.NewWith(dir)
	o := options(disk)
	o.Sizes = snapshot.Sizes{Chunk: 600, Sync: 1500}
	k, _, err := snapshot.Open(o)
	testutil.Must(t, err)
	most := 0
	s := stateAt(7, 100_000)
	s.piece = 100
	look := func() { most = max(most, disk.Cached()) }
	mustSave(t, k, watched{s, look})
	if look(); most > 4000 {
		t.Errorf("up to %d bytes are held", most)
	}
}

func TestALargePreviousIsKeptButNotCounted(t *testing.T) {
	disk := memfs.NewWith(dir)
	k, _ := open(t, disk)
	mustSave(t, k, stateAt(10, 600))
	mustSave(t, k, stateAt(20, 600))
	opts := options(disk)
	opts.Sizes.Previous = 500
	k, found, err := snapshot.Open(opts)
	if err != nil || found.Kept.Slot != 20 || found.Kept.Previous != 0 || len(disk.Files()) != 2 {
		t.Fatalf("found %+v, files %q, error %v", found, disk.Files(), err)
	}
	mustSave(t, k, stateAt(30, 600))
	if stats := k.Stats(); stats.Last != 30 || stats.Previous != 20 {
		t.Errorf("after the next save: %+v", stats)
	}
}
