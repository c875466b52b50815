package wal_test

import (
	"errors"
	"slices"
	"testing"

	"paxos/internal/disk/wal"
	"paxos/internal/disk/wal/memfs"
	"paxos/test/support/testutil"
)

// New files are staged beside the old ones through wal.Next, the identity file last. wal.Switch then replaces the old
// files, which it keeps as *.aside. The power fails after each operation in turn, and Switch is called again.
func TestSwitchLeavesTheOldOrTheNewFilesAfterAnyCrash(t *testing.T) {
	write := func(fsys wal.FS, text string) error {
		if err := wal.WriteFile(fsys, "/data/1.state", []byte(text)); err != nil {
			return err
		}
		return wal.WriteFile(fsys, "/data/identity", []byte(text))
	}
	for ops, finished := 0, false; !finished; ops++ {
		for _, crashMode := range []func(int) int{memfs.Lose, func(n int) int { return n - 1 }} {
			disk := memfs.NewWith("/data")
			testutil.Must(t, write(disk, "old"))
			last := disk.Ops() + ops
			disk.Inject(func(op memfs.Op) *memfs.Fault {
				if op.N > last {
					return &memfs.Fault{Err: errors.New("the power is off")}
				}
				return nil
			})
			staged := write(wal.Next(disk), "new") == nil
			finished = staged && wal.Switch(disk, "/data", ".state") == nil
			disk.Inject(nil)
			disk.Crash(crashMode)
			testutil.Must(t, wal.Switch(disk, "/data", ".state"))
			identity, _ := disk.Content("/data/identity")
			state, _ := disk.Content("/data/1.state")
			isNew := string(state) == "new"
			if string(identity) != string(state) || len(state) == 0 || staged && !isNew ||
				isNew != slices.Contains(disk.Files(), "/data/1.state.aside") {
				t.Fatalf("after %d operations: identity %q, state %q, files %v", ops, identity, state, disk.Files())
			}
		}
	}
}
