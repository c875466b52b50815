//go:build full

package replica_test

import (
	"io"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"testing"
	"time"

	"paxos/replica/replicatest"
	"paxos/test/support/testutil"
)

func TestIdleLogTimeSurvivesItsLeader(t *testing.T) {
	t.Parallel()
	create := func() *timedMachine {
		m := &timedMachine{counter: newCounter(), writing: make(chan struct{})}
		m.hook = func(string) []byte { return []byte(m.logTime.String()) }
		close(m.writing)
		return m
	}
	runCluster(t, withReplicas(3), create, func(t *testing.T, c cluster[*timedMachine]) {
		const idle = 20900 * time.Millisecond
		for _, killed := range []bool{false, true} {
			leader := c.Leader()
			other := c.Except(leader)[0].Replica()
			end, mayLose := leader.Stop, 200*time.Millisecond
			if killed {
				end, mayLose = leader.Kill, 1500*time.Millisecond
			}
			before, err := time.ParseDuration(propose(t, other, "a"))
			c.Sleep(idle)
			end()
			after, err2 := time.ParseDuration(propose(t, other, "a"))
			if testutil.Must(t, err, err2); after-before < idle-mayLose {
				t.Fatalf("killed: %v; the log time has advanced by %v in %v", killed, after-before, idle)
			}
			leader.Start()
			c.AwaitReady()
		}
	})
}

// largeMachine has a large snapshot, and no state in memory.
type largeMachine struct {
	size int64
	heap int64 // during Restore
}

const largeSnapshotBytes = 48 << 20

// zeroView is a frozen state that consists of this many zero bytes.
type zeroView int64

func (z zeroView) WriteTo(w io.Writer) (n int64, err error) {
	for b := make([]byte, 1<<20); n < int64(z) && err == nil; n += int64(len(b)) {
		_, err = w.Write(b)
	}
	return n, err
}

func (m *largeMachine) Apply([]byte) []byte { m.size = largeSnapshotBytes; return nil }

func (m *largeMachine) Snapshot(w io.Writer) error { _, err := zeroView(m.size).WriteTo(w); return err }

func (m *largeMachine) Freeze() io.WriterTo { return zeroView(m.size) }

func (m *largeMachine) Restore(r io.Reader) (err error) {
	m.heap = liveHeap()
	m.size, err = io.Copy(io.Discard, r)
	return err
}

func liveHeap() int64 {
	var stats runtime.MemStats
	runtime.GC()
	runtime.ReadMemStats(&stats)
	return int64(stats.HeapAlloc)
}

// This test measures the heap, so it does not run in parallel.
func TestRestoreStreamsItsSnapshot(t *testing.T) {
	c := replicatest.NewCluster(t, 1, func() *largeMachine { return &largeMachine{} }, "--snapshot-slots=64")
	for range 64 {
		propose(t, c.Replicas[0], "a")
	}
	testutil.Until(t, "the snapshot is saved", func() bool {
		names, _ := filepath.Glob(c.Configs[0].Dir + "/learner/*.snapshot")
		return slices.ContainsFunc(names, func(name string) bool {
			info, err := os.Stat(name)
			return err == nil && info.Size() > largeSnapshotBytes
		})
	})
	c.Stop(0)
	before := liveHeap()
	c.Start(0)
	c.Stop(0)
	if m := c.Machines[0]; m.heap == 0 || m.heap-before > largeSnapshotBytes/2 || m.size != largeSnapshotBytes {
		t.Errorf("Restore has read %d bytes, and the heap has grown by %d", m.size, m.heap-before)
	}
}
