package wal_test

import (
	"errors"
	"testing"

	"paxos/internal/disk/wal"
	"paxos/internal/disk/wal/memfs"
	"paxos/test/support/testutil"
)

func readBatch(j *wal.Journal, at wal.Position) (got []string, err error) {
	err = j.Read(at, func(kind byte, payload []byte) { got = append(got, record(kind, payload)) })
	return got, err
}

func TestReadReturnsSyncedBatch(t *testing.T) {
	disk := memfs.NewWith(dir)
	j, _ := mustOpen(t, disk, small(true))
	want := map[wal.Position][]string{}
	for n := range 9 {
		all := put(t, j, 40*n, 200, 0)
		want[j.Position()] = all
		got, err := readBatch(j, j.Position()) // the reader has buffered older bytes of this segment
		testutil.Must(t, err)
		same(t, got, all)
	}
	check := func(j *wal.Journal) {
		t.Helper()
		for at, records := range want {
			got, err := readBatch(j, at)
			testutil.Must(t, err)
			same(t, got, records)
		}
	}
	check(j)
	testutil.Must(t, j.Close())
	start := wal.Position{Segment: 1, Batch: 1, Offset: wal.SectorBytes}
	if _, err := readBatch(j, start); !errors.Is(err, wal.ErrClosed) {
		t.Errorf("a closed journal reads: %v", err)
	}
	opts := small(false)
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
		t.Error("a batch is read of a segment that was dropped")
	}
}

// Batches above 1 MiB share their buffers, between journals and between reading and writing.
func TestLargeBatchesAreReadAgainBetweenWrites(t *testing.T) {
	j, _ := mustOpen(t, memfs.NewWith(dir), small(true))
	want := map[wal.Position][]string{}
	check := func() {
		for at, records := range want {
			got, err := readBatch(j, at)
			testutil.Must(t, err)
			same(t, got, records)
		}
	}
	for _, size := range []int{1500 << 10, 1100 << 10, 300, 2 << 20, 0} {
		pending := body(size, size)
		check()
		j.Append(1, pending)
		check()
		records := append([]string{record(1, pending)}, put(t, j, 100)...)
		want[j.Position()] = records
	}
}

// Read must not return a batch that has changed on the disk.
func TestReadDetectsChangedBatch(t *testing.T) {
	disk := memfs.NewWith(dir)
	j, _ := mustOpen(t, disk, small(true))
	put(t, j, 700)
	at := j.Position()
	testutil.Must(t, j.Close())
	file, err := disk.Open(dir + "/" + segment(int(at.Segment)))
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
		j, _ := mustOpen(t, disk, small(false))
		flip(offset)
		var damage *wal.DamageError
		if _, err := readBatch(j, at); !errors.As(err, &damage) {
			t.Fatalf("byte %d has changed: %v", offset-at.Offset, err)
		}
		flip(offset)
		j.Append(1, nil)
		if err := j.Sync(); err == nil {
			t.Fatal("a journal goes on that does not give back what it holds")
		}
		testutil.Must(t, j.Close())
	}
	j, _ = mustOpen(t, disk, small(false))
	other := at
	other.Batch++
	if _, err := readBatch(j, other); err == nil {
		t.Error("a batch passes for another")
	}
}
