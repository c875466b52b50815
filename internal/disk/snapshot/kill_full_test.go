//go:build full

package snapshot_test

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"paxos/internal/base/failpoint"
	"paxos/internal/disk/snapshot"
	"paxos/paxos"
	"paxos/test/support/testutil"
)

// The disk starts with the snapshots 10 and 20. A child process receives snapshot 30 and saves snapshot 40, and is
// killed at each hit of each failpoint. Two consecutive snapshots must be intact afterwards.
func TestKillAtAnyFailpointLosesNoSnapshot(t *testing.T) {
	killed := 0
	for _, name := range failpoint.Names {
		if strings.HasPrefix(name, "truncate-") {
			continue
		}
		for hit := 1; hit <= 6; hit++ {
			dir := t.TempDir()
			k, _, err := snapshot.Open(realOptions(dir))
			testutil.Must(t, err)
			mustSave(t, k, stateAt(10, 900))
			mustSave(t, k, stateAt(20, 900))
			cmd := exec.Command(os.Args[0])
			cmd.Env = append(os.Environ(), childVariable+"="+dir,
				fmt.Sprintf("%s=%s=kill:%d", failpoint.Variable, name, hit))
			out, err := cmd.CombinedOutput()
			if err == nil {
				break // the child finished: the failpoint is not hit that often
			}
			if status := cmd.ProcessState.Sys().(syscall.WaitStatus); !status.Signaled() || status.Signal() != syscall.SIGKILL {
				t.Fatalf("%s, hit %d: %v: %s", name, hit, err, out)
			}
			killed++
			_, found, err := snapshot.Open(realOptions(dir))
			testutil.Must(t, err)
			want := map[paxos.Slot]paxos.Slot{20: 10, 30: 20, 40: 30} // the previous slot, by the newest
			if previous := want[found.Kept.Slot]; previous == 0 || found.Kept.Previous != previous || len(found.Damaged) > 0 {
				t.Fatalf("killed at %s, hit %d: found %+v", name, hit, found)
			}
			names, err := filepath.Glob(filepath.Join(dir, "*"))
			testutil.Must(t, err)
			for _, file := range names {
				if !strings.HasSuffix(file, ".snapshot") && !strings.HasSuffix(file, ".incoming") || len(names) > 3 {
					t.Fatalf("killed at %s, hit %d: the files are %q", name, hit, names)
				}
			}
		}
	}
	if killed < 20 {
		t.Fatalf("only %d processes were killed", killed)
	}
}
