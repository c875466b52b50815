package wal_test

import (
	"errors"
	"testing"

	"paxos/internal/disk/wal"
	"paxos/internal/disk/wal/memfs"
	"paxos/test/support/testutil"
)

// The journal creates its next segment file ahead of time, in the background: that is a preparation. A roll is the
// switch to that segment.

func backgroundOptions(create bool) wal.Options {
	return wal.Options{SegmentBytes: 8 * wal.SectorBytes, Create: create}
}

// The journal's content must not depend on how far a background preparation has come when a batch is written, a segment
// is full, or Close is called.
func TestPreparationInTheBackground(t *testing.T) {
	disk := memfs.NewWith(dataDir)
	var want []string
	for start := range 40 {
		j, got := mustOpen(t, disk, backgroundOptions(start == 0))
		checkRecordsEqual(t, got, want)
		done := make(chan struct{})
		go func() { // Stats is safe for concurrent use
			defer close(done)
			for range 100 {
				_ = j.Stats()
			}
		}()
		for i := range start % 7 {
			want = append(want, syncBatch(t, j, 700*(i%3), 40)...)
		}
		<-done
		testutil.Must(t, j.Close())
		disk.Crash(memfs.Lose)
	}
}

// A roll waits for a segment that is not ready yet, and returns the error of its preparation.
func TestRollWaitsForPreparation(t *testing.T) {
	disk := memfs.NewWith(dataDir)
	j, _ := mustOpen(t, disk, backgroundOptions(true))
	release := make(chan struct{})
	disk.Inject(func(op memfs.Op) *memfs.Fault {
		if op.Kind == memfs.CreateOp {
			<-release
			return &memfs.Fault{Err: errDisk}
		}
		return nil
	})
	j.Append(1, nil)
	failed := make(chan error)
	go func() {
		err := j.Sync()
		if err == nil {
			j.Append(1, testPayload(1, 3000))
			err = j.Sync()
		}
		failed <- err
	}()
	close(release)
	if err := <-failed; !errors.Is(err, errDisk) {
		t.Errorf("Sync = %v, want the error of the failed preparation", err)
	}
	testutil.Must(t, j.Close())
}
