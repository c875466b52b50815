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
