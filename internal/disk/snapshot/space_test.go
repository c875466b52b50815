package snapshot_test

import (
	"strings"
	"syscall"
	"testing"

	"paxos/internal/disk/snapshot"
	"paxos/internal/disk/wal/memfs"
	"paxos/paxos"
	"paxos/test/support/testutil"
)

func TestSaveWithoutRoomKeepsOlderSnapshots(t *testing.T) {
	for what, fillDisk := range map[string]func(*memfs.Disk, *int64){
		"a write fails": func(d *memfs.Disk, _ *int64) {
			d.Inject(func(op memfs.Op) *memfs.Fault {
				if op.Kind == memfs.WriteOp {
					return &memfs.Fault{Err: syscall.ENOSPC, Short: op.Size / 2}
				}
				return nil
			})
		},
		"Options.Room reports no room": func(_ *memfs.Disk, room *int64) { *room = -1 },
	} {
		disk, room := memfs.NewWith(dataDir), int64(1<<30)
		o := testOptions(disk)
		o.Room = func() (int64, error) { return room, nil }
		k, _, err := snapshot.Open(o)
		testutil.Must(t, err)
		mustSave(t, k, stateAt(10, 100))
		mustSave(t, k, stateAt(20, 100))
		fillDisk(disk, &room)
		answers, err := k.Do(paxos.SaveSnapshot{Cluster: testCluster, Config: testStamp, State: stateAt(30, 3000)})
		if err != nil || len(answers) != 1 || !answers[0].(paxos.SnapshotSaved).NoRoom || !k.Stats().NoRoom {
			t.Fatalf("%s: save = %+v, %v; want NoRoom", what, answers, err)
		}
		if s := k.Stats(); s.Last != 20 || s.Previous != 10 || len(disk.Files()) != 2 {
			t.Errorf("%s: Stats = %+v, files %q; want the snapshots 20 and 10", what, s, disk.Files())
		}
		disk.Inject(nil)
		room = 1 << 30
		mustSave(t, k, stateAt(30, 3000))
		if s := k.Stats(); s.Last != 30 || s.NoRoom {
			t.Errorf("%s, then room again: Stats = %+v, want slot 30", what, s)
		}
	}
}

// A snapshot above 4 MiB must leave some room for other files. Here only 100 bytes are left.
func TestSaveLeavesRoomOnlyIfSnapshotIsLarge(t *testing.T) {
	o := testOptions(memfs.NewWith(dataDir))
	o.Room = func() (int64, error) { return 100, nil }
	k, _, err := snapshot.Open(o)
	testutil.Must(t, err)
	for size, noRoom := range map[int]bool{3 << 20: false, 8 << 20: true} {
		answers, err := k.Do(paxos.SaveSnapshot{Cluster: testCluster, Config: testStamp,
			State: stateAt(paxos.Slot(size), size)})
		if err != nil || len(answers) != 1 || answers[0].(paxos.SnapshotSaved).NoRoom != noRoom {
			t.Errorf("save of %d bytes = %+v, %v; want NoRoom = %v", size, answers, err, noRoom)
		}
	}
}

func TestTransferWithoutRoomIsDiscarded(t *testing.T) {
	for _, kind := range []memfs.Kind{memfs.CreateOp, memfs.WriteOp} {
		from, disk := sourceKeeper(t, 500, 20), memfs.NewWith(dataDir)
		to, _ := openKeeper(t, disk)
		disk.Inject(func(op memfs.Op) *memfs.Fault {
			if op.Kind == kind {
				return &memfs.Fault{Err: syscall.ENOSPC}
			}
			return nil
		})
		if w, _ := mustWrite(t, to, readPart(t, from, 20, 0)); !strings.Contains(w.Damaged, "no space") ||
			len(disk.Files()) > 0 {
			t.Fatalf("%s fails: reply %+v, files %q; want a refusal and no file", kind, w, disk.Files())
		}
		disk.Inject(nil)
		if w, _ := fetch(t, from, to, 20, 0, 9); !equalState(w.State, stateAt(20, 500)) {
			t.Errorf("after a failed %s: reply = %+v, want the state", kind, w)
		}
	}
}
