package node_test

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"reflect"
	"testing"

	"paxos/internal/disk/wal"
	"paxos/internal/disk/wal/memfs"
	"paxos/internal/node"
	"paxos/paxos"
	"paxos/test/support/testutil"
)

var errPower = errors.New("the power is gone")

// steps are the records that an acceptor writes, one Keep per step. They fill more than two segments.
var steps = [][]paxos.Record{
	{paxos.IdentityRecord{Identity: formingIdentity}},
	{paxos.IdentityRecord{Identity: memberIdentity}},
	{promiseRecord(1)},
	{voteRecord(1, "x"), voteRecord(2, "y")},
	{promiseRecord(3), voteRecord(3, string(make([]byte, 1500)))},
	{voteRecord(4, string(make([]byte, 1800)))},
	{voteRecord(5, string(make([]byte, 900))), promiseRecord(6)},
	{voteRecord(7, string(make([]byte, 2100)))},
}

// stateAfter is what a disk holds after the first n steps.
func stateAfter(n int) (f node.Found) {
	for _, records := range steps[:n] {
		for _, r := range records {
			if id, ok := r.(paxos.IdentityRecord); ok {
				f.Identity = id.Identity
			} else {
				f.Records = append(f.Records, r)
			}
		}
	}
	return f
}

// runSteps opens the disk, and runs the steps starting at from. It returns the number of steps that were acknowledged.
func runSteps(disk *memfs.Disk, from int) (done int, err error) {
	d, _, err := node.OpenDisk(disk, dir, "a1", smallSegments)
	if err != nil {
		return from, err
	}
	for done = from; done < len(steps); done++ {
		if err := d.Keep(steps[done]); err != nil {
			return done, err
		}
	}
	return done, d.Close()
}

// cutPowerAt cuts the power before the n-th operation from now. If that is a write, half of its sectors are written.
func cutPowerAt(disk *memfs.Disk, n int) {
	last := disk.Ops() + n
	disk.Inject(func(op memfs.Op) *memfs.Fault {
		if op.N >= last {
			return &memfs.Fault{Err: errPower, Short: op.Size / 2 / wal.SectorBytes * wal.SectorBytes}
		}
		return nil
	})
}

// crashPolicies returns several ways to choose which unsynced data survives a crash.
func crashPolicies() map[string]func(int) int {
	list := map[string]func(int) int{"nothing": memfs.Lose, "everything": memfs.Keep}
	for seed := range uint64(4) {
		list[fmt.Sprint("random subset ", seed)] = rand.New(rand.NewPCG(seed, 7)).IntN
	}
	return list
}

// checkStepsDone checks that the disk holds exactly the result of n or of n+1 steps, and returns that number.
func checkStepsDone(t *testing.T, disk *memfs.Disk, n int, what string) int {
	t.Helper()
	d, found, err := node.OpenDisk(disk, dir, "a1", smallSegments)
	if err != nil {
		t.Fatalf("%s: %v", what, err)
	}
	testutil.Must(t, d.Close())
	for steps := n; steps <= n+1; steps++ {
		if reflect.DeepEqual(found, statesAfterSteps[steps]) {
			return steps
		}
	}
	t.Fatalf("%s: after %d steps that were acknowledged the disk holds %+v", what, n, found)
	return 0
}

// statesAfterSteps[n] is stateAfter(n). The last state is repeated, so that index n+1 is always valid.
var statesAfterSteps = func() (list []node.Found) {
	for n := range len(steps) + 1 {
		list = append(list, stateAfter(n))
	}
	return append(list, stateAfter(len(steps)))
}()

func TestACrashAtAnyOperationLeavesTheOldStateOrTheNew(t *testing.T) {
	crashes := 0
	for name, pick := range crashPolicies() {
		for n := 1; ; n++ {
			disk := memfs.NewWith(dir)
			cutPowerAt(disk, n)
			done, err := runSteps(disk, 0)
			if err == nil {
				break // all steps need fewer than n operations
			}
			disk.Crash(pick)
			crashes++
			what := fmt.Sprintf("crash before operation %d, %s survives", n, name)
			at := checkStepsDone(t, disk, done, what)
			disk.Crash(memfs.Lose)
			if again := checkStepsDone(t, disk, at, what+", then another"); again != at {
				t.Fatalf("%s: the recovered state was not durable", what)
			}
			// The remaining steps must succeed as if there had been no crash.
			if done, err := runSteps(disk, at); err != nil || done != len(steps) {
				t.Fatalf("%s, then the remaining steps: %d steps, %v", what, done, err)
			}
			checkStepsDone(t, disk, len(steps), what+", then the remaining steps")
		}
	}
	if crashes < 200 {
		t.Fatalf("only %d crashes", crashes)
	}
}

func TestCrashWhileRecoveringFromACrashChangesNothing(t *testing.T) {
	rng := rand.New(rand.NewPCG(1, 2))
	for n := 1; ; n++ {
		disk := memfs.NewWith(dir)
		cutPowerAt(disk, n)
		done, err := runSteps(disk, 0)
		if err == nil {
			break
		}
		disk.Crash(rng.IntN)
		for m := 1; ; m++ {
			again := disk.Clone()
			cutPowerAt(again, m)
			d, _, err := node.OpenDisk(again, dir, "a1", smallSegments)
			if err == nil {
				testutil.Must(t, d.Close())
				break
			}
			again.Crash(rng.IntN)
			checkStepsDone(t, again, done,
				fmt.Sprintf("crash before operation %d, and before operation %d of the recovery", n, m))
		}
	}
}

func TestFailedWriteAtAnyOperationLeavesTheOldStateOrTheNew(t *testing.T) {
	for n := 1; ; n++ {
		disk := memfs.NewWith(dir)
		at := disk.Ops() + n
		disk.Inject(func(op memfs.Op) *memfs.Fault {
			if op.N == at && op.Changes() {
				return &memfs.Fault{Err: errDisk}
			}
			return nil
		})
		done, err := runSteps(disk, 0)
		if err == nil && disk.Ops() < at {
			return
		}
		// The process ends, but the operating system keeps its unsynced writes.
		disk.Kill()
		what := fmt.Sprintf("operation %d failed (%v)", n, err)
		found := checkStepsDone(t, disk, done, what)
		disk.Crash(memfs.Lose)
		if again := checkStepsDone(t, disk, found, what+", then a crash"); again != found {
			t.Fatalf("%s: the recovered state was not durable", what)
		}
	}
}
