package wal_test

import (
	"errors"
	"strings"
	"syscall"
	"testing"

	"paxos/internal/disk/wal"
	"paxos/internal/disk/wal/memfs"
	"paxos/test/support/testutil"
)

// A journal consists of segment files, and each Sync writes one batch of records. The next segment is created ahead of
// time, in a preparation, and a roll switches to it. A batch is torn if some of its sectors were not written.
// segment(n) is the name of segment n, and imageOf copies the files of a simulated disk.

var errDisk = syscall.EIO

// failAt makes the n-th operation from now fail, and no other; a write that
// fails has written its first half.
func failAt(disk *memfs.Disk, n int) {
	failing := disk.Ops() + n
	disk.Inject(func(op memfs.Op) *memfs.Fault {
		if op.N == failing {
			return &memfs.Fault{Err: errDisk, Short: op.Size / 2}
		}
		return nil
	})
}

// Whichever operation fails first, the journal returns that error from then on, and never uses the disk again.
func TestFirstFailureIsFinal(t *testing.T) {
	kinds := map[memfs.Kind]bool{}
	disk := memfs.NewWith(dataDir)
	j, _ := mustOpen(t, disk, smallOptions(true))
	total := disk.Ops()
	testutil.Must(t, exerciseJournal(j))
	total = disk.Ops() - total
	for n := 1; n <= total; n++ {
		disk := memfs.NewWith(dataDir)
		j, _ := mustOpen(t, disk, smallOptions(true))
		var kind memfs.Kind
		failing := disk.Ops() + n
		disk.Inject(func(op memfs.Op) *memfs.Fault {
			if op.N != failing {
				return nil
			}
			kind = op.Kind
			return &memfs.Fault{Err: syscall.EIO, Short: op.Size / 2}
		})
		err := exerciseJournal(j)
		if err == nil && n > total-6 {
			continue // it failed in the preparation of a segment that was never needed
		}
		kinds[kind] = true
		ops := disk.Ops()
		if !errors.Is(err, syscall.EIO) || !strings.Contains(err.Error(), dataDir) {
			t.Fatalf("operation %d (%s) failed: got %v, want EIO with the directory's name", n, kind, err)
		}
		j.Append(1, []byte("more"))
		for range 2 {
			if again := j.Sync(); again != err {
				t.Fatalf("operation %d (%s): first %v, then %v", n, kind, err, again)
			}
			if again := j.DropBefore(9); again != err {
				t.Fatalf("operation %d (%s): first %v, then %v", n, kind, err, again)
			}
		}
		if disk.Ops() != ops {
			t.Fatalf("operation %d (%s): the disk was touched after it had failed", n, kind)
		}
		testutil.Must(t, j.Close())
	}
	for _, kind := range []memfs.Kind{memfs.CreateOp, memfs.RenameOp, memfs.RemoveOp, memfs.SyncDirOp,
		memfs.WriteOp, memfs.SyncOp, memfs.SyncDataOp} {
		if !kinds[kind] {
			t.Errorf("no %s was made to fail", kind)
		}
	}
}

// exerciseJournal makes a journal use every kind of disk operation. It ends with a roll, which reveals a failed
// preparation.
func exerciseJournal(j *wal.Journal) error {
	for _, n := range []int{10, 1400, 1400, 6000, 10} {
		j.Append(1, testPayload(n, n))
		if err := j.Sync(); err != nil {
			return err
		}
	}
	if err := j.DropBefore(j.Position().Segment); err != nil {
		return err
	}
	j.Append(1, testPayload(1, 9000))
	return j.Sync()
}

// A failed preparation fails the next Sync, although no record depends on its segment yet. It is not retried.
func TestFailedPreparationFailsJournal(t *testing.T) {
	for _, kind := range []memfs.Kind{memfs.CreateOp, memfs.WriteOp, memfs.SyncOp, memfs.RenameOp, memfs.SyncDirOp} {
		disk := memfs.NewWith(dataDir)
		j, _ := mustOpen(t, disk, smallOptions(true))
		failed := 0
		disk.Inject(func(op memfs.Op) *memfs.Fault {
			if op.Kind == kind && strings.HasPrefix(op.Name, dataDir) &&
				(kind == memfs.SyncDirOp || strings.Contains(op.Name, segment(2))) {
				failed++
				return &memfs.Fault{Err: errDisk}
			}
			return nil
		})
		want := syncBatch(t, j, 1000)
		j.Append(0, testPayload(0, 1000))
		if err := j.Sync(); !errors.Is(err, errDisk) || failed != 1 {
			t.Errorf("%s: Sync = %v after %d failures, want the disk's error after one", kind, err, failed)
		}
		disk.Crash(memfs.Lose)
		_, got := mustOpen(t, disk, smallOptions(false))
		checkRecordsEqual(t, got, want)
	}
}

func TestOpenReturnsDiskErrors(t *testing.T) {
	o := &crashModel{disk: memfs.NewWith(dataDir)}
	testutil.Must(t, o.run(t, [][]int{{1400}, {1400}, {1400}, {1400}}))
	// A torn batch and a leftover file make Open use every kind of operation.
	im := imageOf(t, o.disk)
	im[segment(3)+".tmp"] = []byte("x")
	torn := im[segment(2)]
	for n := 1; ; n++ {
		disk := im.with(segment(2), withZeroSector(torn, 5)).disk(t)
		failAt(disk, n)
		j, _, err := openJournal(disk, smallOptions(true))
		if err == nil {
			testutil.Must(t, j.Close())
			break
		}
		if !errors.Is(err, errDisk) {
			t.Fatalf("operation %d: %v", n, err)
		}
	}
}

func TestOversizedBatchFailsJournal(t *testing.T) {
	j, _ := mustOpen(t, memfs.NewWith(dataDir), smallOptions(true))
	// Pages that are never touched cost nothing.
	payload, err := syscall.Mmap(-1, 0, wal.MaxBatchBytes, syscall.PROT_READ, syscall.MAP_ANON|syscall.MAP_PRIVATE)
	testutil.Must(t, err)
	defer func() { testutil.Must(t, syscall.Munmap(payload)) }()
	j.Append(1, payload)
	if err := j.Sync(); err == nil || !strings.Contains(err.Error(), "between two syncs") {
		t.Errorf("Sync = %v, want an error about the batch's size", err)
	}
}

// Segment 2 holds only a torn batch, while segment 1 still has room. The process that zeroes the batch dies before the
// sync. The next process reads an empty segment 2, and appends to segment 1. It must first make the zeros durable.
func TestOpenSyncsSegmentThatReadsAsEmpty(t *testing.T) {
	disk := memfs.NewWith(dataDir)
	j, _ := mustOpen(t, disk, smallOptions(true))
	want := syncBatch(t, j, 900)
	syncBatch(t, j, 2500)
	if j.Position().Segment != 2 {
		t.Fatalf("Position = %+v, want segment 2", j.Position())
	}
	im := imageOf(t, disk).with(segment(3), nil)
	disk = im.with(segment(2), withZeroSector(im[segment(2)], 2)).disk(t)
	disk.Inject(func(op memfs.Op) *memfs.Fault {
		if op.Kind == memfs.SyncDataOp && strings.HasSuffix(op.Name, segment(2)) {
			return &memfs.Fault{Err: errPowerFailure}
		}
		return nil
	})
	// A failed sync marks the pages clean, but a killed process leaves them dirty. So write the zeros again, as that
	// process had done.
	if _, _, err := openJournal(disk, smallOptions(false)); !errors.Is(err, errPowerFailure) {
		t.Fatal(err)
	}
	disk.Kill()
	f, err := disk.Open(dataDir + "/" + segment(2))
	testutil.Must(t, err)
	_, err = f.WriteAt(make([]byte, 7*wal.SectorBytes), wal.SectorBytes)
	testutil.Must(t, err)
	disk.Kill()
	j, got := mustOpen(t, disk, smallOptions(false))
	checkRecordsEqual(t, got, want)
	want = append(want, syncBatch(t, j, 40)...)
	if j.Position().Segment != 1 {
		t.Fatalf("Position = %+v, want segment 1", j.Position())
	}
	disk.Crash(memfs.Lose)
	_, got = mustOpen(t, disk, smallOptions(false))
	checkRecordsEqual(t, got, want)
}

// Open erases a torn batch, but the sync of the zeros fails. The next Open must not assume that the batch is gone from
// the disk.
func TestTornBatchIsErasedAgainAfterFailedSync(t *testing.T) {
	disk := memfs.NewWith(dataDir)
	disk.EnableEviction()
	opts := wal.Options{SegmentBytes: 64 * wal.SectorBytes, Create: true, Inline: true}
	noSync := func(op memfs.Op) *memfs.Fault {
		if op.Kind == memfs.SyncDataOp {
			return &memfs.Fault{Err: errDisk}
		}
		return nil
	}
	j, want := mustOpen(t, disk, opts)
	want = append(want, syncBatch(t, j, 10)...)
	disk.Inject(noSync)
	j.Append(1, testPayload(1, 9000))
	if err := j.Sync(); !errors.Is(err, errDisk) {
		t.Fatal(err)
	}
	first := true
	disk.CrashAt(func(d memfs.UnsyncedChange) int { // lose only the first sector
		if d.Kind == memfs.SectorChange && first {
			first = false
			return 0
		}
		return d.N - 1
	})
	opts.Create = false
	disk.Inject(noSync)
	_, err := wal.Open(disk, dataDir, testBinding, opts, func(byte, []byte) error { return nil })
	if !errors.Is(err, errDisk) {
		t.Fatal(err)
	}
	for range 3 {
		disk.Kill()
		j, got := mustOpen(t, disk, opts)
		checkRecordsEqual(t, got, want)
		want = append(want, syncBatch(t, j, 10)...)
	}
}
