package wal_test

import (
	"errors"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"paxos/internal/base/pace"
	"paxos/internal/disk/wal"
	"paxos/internal/disk/wal/memfs"
	"paxos/test/support/testutil"
)

// The journal prepares its next segment file in the background, by writing zeros in steps of pace.StepBytes. These
// tests check how that affects the syncs of the records.

// stepTime is how long a queuedDisk takes to sync pace.StepBytes.
const stepTime = 4 * time.Millisecond

// queuedDisk serves one sync at a time, and can reserve blocks.
type queuedDisk struct {
	*memfs.Disk
	syncing chan struct{}
	written atomic.Int64
}

func (d *queuedDisk) Create(name string) (wal.File, error) {
	f, err := d.Disk.Create(name)
	return &queuedFile{File: f, disk: d}, err
}

type queuedFile struct {
	wal.File
	disk     *queuedDisk
	unsynced int
}

func (f *queuedFile) Reserve(size int64) error {
	_, err := f.File.WriteAt(make([]byte, size-wal.SectorBytes), wal.SectorBytes)
	return err
}

func (f *queuedFile) WriteAt(b []byte, offset int64) (int, error) {
	f.unsynced += len(b)
	f.disk.written.Add(int64(len(b)))
	return f.File.WriteAt(b, offset)
}

func (f *queuedFile) Sync() error     { return f.queueSync(f.File.Sync) }
func (f *queuedFile) SyncData() error { return f.queueSync(f.File.SyncData) }

func (f *queuedFile) queueSync(sync func() error) error {
	f.disk.syncing <- struct{}{}
	defer func() { <-f.disk.syncing }()
	<-time.After(stepTime * time.Duration(f.unsynced) / pace.StepBytes)
	f.unsynced = 0
	return sync()
}

const pacedSegmentBytes = 8 * pace.StepBytes

func openQueued(t *testing.T) (*queuedDisk, *wal.Journal) {
	disk := &queuedDisk{Disk: memfs.NewWith(dataDir), syncing: make(chan struct{}, 1)}
	j, _ := mustOpen(t, disk, wal.Options{SegmentBytes: pacedSegmentBytes, Create: true})
	return disk, j
}

// With no pause between the batches, the journal needs each segment before its zeros are written.
func TestNewSegmentDelaysASyncByOneStepAtMost(t *testing.T) {
	for _, pause := range []time.Duration{0, 10 * time.Millisecond} {
		synctest.Test(t, func(t *testing.T) {
			disk, j := openQueued(t)
			var want []string
			for j.Position().Segment < 3 {
				begun := <-time.After(pause)
				want = append(want, syncBatch(t, j, pace.StepBytes/8)...)
				if took := time.Since(begun); took > stepTime*3/2 {
					t.Errorf("with pauses of %v, the sync at %+v took %v", pause, j.Position(), took)
				}
			}
			if zeros := disk.written.Load() - j.Stats().WrittenBytes; pause > 0 && zeros < 3*pacedSegmentBytes {
				t.Errorf("only %d zeros were written, although there was time for all", zeros)
			}
			testutil.Must(t, j.Close())
			disk.Crash(memfs.Lose)
			j, got := mustOpen(t, disk.Disk, smallOptions(false))
			checkRecordsEqual(t, got, want)
			testutil.Must(t, j.Close())
		})
	}
}

// Linux reports a failed write to one sync only, so the segment's last sync would succeed.
func TestFailedSyncDuringPreparationFailsJournal(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		disk, j := openQueued(t)
		syncBatch(t, j, 10)
		disk.Inject(func(op memfs.Op) *memfs.Fault {
			if op.Kind == memfs.SyncDataOp {
				return &memfs.Fault{Err: errDisk}
			}
			return nil
		})
		<-time.After(time.Second)
		disk.Inject(nil)
		if j.Append(1, nil); !errors.Is(j.Sync(), errDisk) {
			t.Errorf("got %v, want %v", j.Sync(), errDisk)
		}
		testutil.Must(t, j.Close())
	})
}
