//go:build full

package snapshot_test

import (
	"testing"

	"paxos/internal/disk/snapshot"
	"paxos/internal/disk/wal/memfs"
	"paxos/paxos"
)

func TestCrashBetweenChunksKeepsOldSnapshot(t *testing.T) {
	old, next := stateAt(10, 100), stateAt(20, 5*snapshot.ChunkBytes+9)
	for n := 1; ; n += 2 {
		disk := memfs.NewWith(dataDir)
		k, _ := openKeeper(t, disk)
		mustSave(t, k, old)
		failFrom(disk, n)
		_, err := saveState(k, next)
		if err == nil {
			break
		}
		disk.Crash(memfs.Keep)
		_, found := openKeeper(t, disk)
		if !equalState(found.State, old) && !equalState(found.State, next) || len(found.Damaged) > 0 {
			t.Fatalf("crash before operation %d: found %+v", n, found.Kept)
		}
	}
}

func TestLargeSnapshotIsSyncedInPieces(t *testing.T) {
	disk := memfs.NewWith(dataDir)
	k, _ := openKeeper(t, disk)
	written, most := 0, 0
	disk.Inject(func(op memfs.Op) *memfs.Fault {
		switch op.Kind {
		case memfs.WriteOp:
			written += op.Size
			most = max(most, written)
		case memfs.SyncOp:
			written = 0
		}
		return nil
	})
	mustSave(t, k, stateAt(10, 20*snapshot.ChunkBytes))
	if most > 6<<20 || written != 0 {
		t.Fatalf("%d bytes between two syncs and %d after the last, want at most 6 MiB and 0", most, written)
	}
}

func TestTransferWithDamagedPartIsDiscarded(t *testing.T) {
	from := sourceKeeper(t, transferSize, 20)
	size := readPart(t, from, 0, 0).Size
	// The offsets hit the fields of the header (64 bytes), two chunks, and the fields of the trailer (48 bytes).
	for _, at := range []paxos.Number{0, 9, 20, 45, 63, 64, 72, snapshot.PartBytes + 5,
		size - 49, size - 48, size - 44, size - 40, size - 1} {
		disk := memfs.NewWith(dataDir)
		to, _ := openKeeper(t, disk)
		var w paxos.PartWritten
		var saved paxos.SnapshotSaved
		for n := 0; n < 9 && w.State == nil && w.Damaged == ""; n++ {
			p := readPart(t, from, 20, w.Next)
			if at >= p.Offset && at < p.Offset+paxos.Number(len(p.Bytes)) {
				p.Bytes[at-p.Offset] ^= 4
			}
			w, saved = mustWrite(t, to, p)
		}
		if w.Damaged == "" || w.State != nil || saved.Slot != 0 || len(disk.Files()) != 0 {
			t.Fatalf("byte %d of %d flipped: refusal %q, files %q; want a refusal and no files",
				at, size, w.Damaged, disk.Files())
		}
		// The next attempt must succeed. It asks for any snapshot (slot 0) from offset 0, and 99 parts are more than
		// enough.
		if w, _ := fetch(t, from, to, 0, 0, 99); !equalState(w.State, stateAt(20, transferSize)) {
			t.Fatalf("the transfer after damage at byte %d failed: %q", at, w.Damaged)
		}
	}
}
