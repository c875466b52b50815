package snapshot_test

import (
	"slices"
	"strings"
	"syscall"
	"testing"

	"paxos/internal/disk/snapshot"
	"paxos/internal/disk/wal/memfs"
	"paxos/paxos"
	"paxos/test/support/testutil"
)

// The keeper keeps two regular snapshots, and at most one newer interim snapshot, which has a marker file (.interim).
// To promote an interim snapshot is to make it regular. stateAt(slot, size) returns a test state.

func saveInterim(k *snapshot.Keeper, slot paxos.Slot) (paxos.SnapshotSaved, error) {
	answers, err := k.Do(paxos.SaveSnapshot{Cluster: testCluster, Config: testStamp,
		State: stateAt(slot, 900), Interim: true})
	if err != nil {
		return paxos.SnapshotSaved{}, err
	}
	return answers[0].(paxos.SnapshotSaved), nil
}

// newDiskWithInterim returns a disk with the regular snapshots 2 and 4, and the interim snapshot 6.
func newDiskWithInterim(t *testing.T) (*memfs.Disk, *snapshot.Keeper) {
	disk := memfs.NewWith(dataDir)
	k, _ := openKeeper(t, disk)
	mustSave(t, k, stateAt(2, 900))
	mustSave(t, k, stateAt(4, 900))
	for _, slot := range []paxos.Slot{5, 6} {
		_, err := saveInterim(k, slot)
		testutil.Must(t, err)
	}
	return disk, k
}

// wantKept restarts the keeper, and checks the slots of the previous, the last and the interim snapshot.
func wantKept(t *testing.T, disk *memfs.Disk, want ...paxos.Slot) {
	t.Helper()
	_, found := openKeeper(t, disk)
	got := []paxos.Slot{found.Kept.Previous, found.Kept.Slot, found.Kept.Interim}
	markers := int(min(want[2], 1))
	if !slices.Equal(got, want) || !equalState(found.State, stateAt(slices.Max(want), 900)) ||
		len(filesWithSuffix(disk, ".interim")) != markers || len(filesWithSuffix(disk, ".snapshot")) != 2+markers {
		t.Errorf("kept %v, want %v: %v", got, want, disk.Files())
	}
}

func TestInterimSnapshotReplacesOnlyInterimSnapshots(t *testing.T) {
	disk, k := newDiskWithInterim(t)
	if offered := readPart(t, k, 0, 0).Slot; offered != 4 {
		t.Errorf("other learners are sent slot %d, want the regular snapshot 4", offered)
	}
	wantKept(t, disk.Clone(), 2, 4, 6)
	mustSave(t, k, stateAt(7, 900))
	wantKept(t, disk, 4, 7, 0)
}

func TestRegularSaveOfSameSlotPromotesInterimSnapshot(t *testing.T) {
	disk, k := newDiskWithInterim(t)
	mustSave(t, k, stateAt(6, 900))
	wantKept(t, disk, 4, 6, 0)
}

func TestSaveOnFullDiskPromotesInterimSnapshot(t *testing.T) {
	disk, k := newDiskWithInterim(t)
	oldest := filesWithSuffix(disk, ".snapshot")[0]
	isFull := true
	disk.Inject(func(op memfs.Op) *memfs.Fault {
		isFull = isFull && op.Name != oldest
		if isFull && op.Kind == memfs.WriteOp && strings.HasSuffix(op.Name, ".tmp") {
			return &memfs.Fault{Err: syscall.ENOSPC}
		}
		return nil
	})
	mustSave(t, k, stateAt(7, 900))
	wantKept(t, disk, 6, 7, 0)
}

func TestInterimSnapshotStaysInterimAfterPowerFailure(t *testing.T) {
	for name, pick := range crashModes() {
		for n, isSaved := 0, false; !isSaved; n++ {
			disk, k := newDiskWithInterim(t)
			failFrom(disk, n)
			_, err := saveInterim(k, 8)
			disk.Crash(pick)
			_, found := openKeeper(t, disk.Clone())
			if isSaved = err == nil; isSaved || found.Kept.Interim == 8 {
				wantKept(t, disk, 2, 4, 8)
			} else {
				wantKept(t, disk, 2, 4, 6)
			}
			if t.Failed() {
				t.Fatalf("power failure at operation %d; unsynced data that survived: %s", n, name)
			}
		}
	}
}

// Release 6 treated an interim snapshot as a regular one, so the acceptors may have truncated their log because of
// it. A marker below the newest snapshot must therefore be ignored.
func TestInterimSnapshotBelowARegularOneIsRegular(t *testing.T) {
	disk, k := newDiskWithInterim(t)
	mustSave(t, k, stateAt(7, 900))
	testutil.Must(t, disk.Put(strings.Replace(filesWithSuffix(disk, ".snapshot")[0], ".snapshot", ".interim", 1), nil))
	wantKept(t, disk, 4, 7, 0)
}
