package wal_test

import (
	"errors"
	"testing"

	"paxos/internal/disk/wal"
	"paxos/internal/disk/wal/memfs"
	"paxos/test/support/testutil"
)

// A batch is the records of one Sync. Journal.Read reads a batch again, by its position in a segment file.

func readBatch(j *wal.Journal, at wal.Position) (got []string, err error) {
	err = j.Read(at, func(kind byte, payload []byte) { got = append(got, formatRecord(kind, payload)) })
	return got, err
}

func TestReadReturnsSyncedBatch(t *testing.T) {
	disk := memfs.NewWith(dataDir)
	j, _ := mustOpen(t, disk, smallOptions(true))
	want := map[wal.Position][]string{}
	for n := range 9 {
		all := syncBatch(t, j, 40*n, 200, 0)
		want[j.Position()] = all
		got, err := readBatch(j, j.Position()) // the reader has buffered older bytes of this segment
		testutil.Must(t, err)
		checkRecordsEqual(t, got, all)
	}
	check := func(j *wal.Journal) {
		t.Helper()
		for at, records := range want {
			got, err := readBatch(j, at)
			testutil.Must(t, err)
			checkRecordsEqual(t, got, records)
		}
	}
	check(j)
	testutil.Must(t, j.Close())
	start := wal.Position{Segment: 1, Batch: 1, Offset: wal.SectorBytes}
	if _, err := readBatch(j, start); !errors.Is(err, wal.ErrClosed) {
		t.Errorf("Read after Close: %v, want ErrClosed", err)
	}
	opts := smallOptions(false)
	found := 0
	opts.AtBatch = func(at wal.Position) {
		if want[at] != nil {
			found++
		}
	}
	j, _ = mustOpen(t, disk, opts)
	if found != len(want) {
		t.Fatalf("%d of %d positions are the same after a restart", found, len(want))
	}
	check(j)

	var first, last wal.Position
	for at := range want {
		if at.Batch > last.Batch {
			last = at
		}
		if first.Batch == 0 || at.Batch < first.Batch {
			first = at
		}
	}
	// A segment that the reader holds open is dropped like any other.
	_, err := readBatch(j, first)
	testutil.Must(t, err)
	testutil.Must(t, j.DropBefore(last.Segment))
	if _, err := readBatch(j, first); err == nil {
		t.Error("Read returned a batch of a dropped segment")
	}
}

// Batches above 1 MiB share their buffers, between journals and between reading and writing.
func TestLargeBatchesAreReadAgainBetweenWrites(t *testing.T) {
	j, _ := mustOpen(t, memfs.NewWith(dataDir), smallOptions(true))
	want := map[wal.Position][]string{}
	check := func() {
		for at, records := range want {
			got, err := readBatch(j, at)
			testutil.Must(t, err)
			checkRecordsEqual(t, got, records)
		}
	}
	for _, size := range []int{1500 << 10, 1100 << 10, 300, 2 << 20, 0} {
		pending := testPayload(size, size)
		check()
		j.Append(1, pending)
		check()
		records := append([]string{formatRecord(1, pending)}, syncBatch(t, j, 100)...)
		want[j.Position()] = records
	}
}

// Read must not return a batch that has changed on the disk.
func TestReadDetectsChangedBatch(t *testing.T) {
	disk := memfs.NewWith(dataDir)
	j, _ := mustOpen(t, disk, smallOptions(true))
	syncBatch(t, j, 700)
	at := j.Position()
	testutil.Must(t, j.Close())
	file, err := disk.Open(dataDir + "/" + segment(int(at.Segment)))
	testutil.Must(t, err)
	flip := func(offset int64) {
		var b [1]byte
		_, err := file.ReadAt(b[:], offset)
		testutil.Must(t, err)
		b[0] ^= 1
		_, err = file.WriteAt(b[:], offset)
		testutil.Must(t, err)
	}
	for offset := at.Offset; offset < at.Offset+2*wal.SectorBytes; offset++ {
		j, _ := mustOpen(t, disk, smallOptions(false))
		flip(offset)
		var damage *wal.DamageError
		if _, err := readBatch(j, at); !errors.As(err, &damage) {
			t.Fatalf("byte %d flipped: Read = %v, want a DamageError", offset-at.Offset, err)
		}
		flip(offset)
		j.Append(1, nil)
		if err := j.Sync(); err == nil {
			t.Fatal("Sync succeeded after Read had found damage")
		}
		testutil.Must(t, j.Close())
	}
	j, _ = mustOpen(t, disk, smallOptions(false))
	other := at
	other.Batch++
	if _, err := readBatch(j, other); err == nil {
		t.Error("Read accepted a position with the wrong batch number")
	}
}
