//go:build full

package replica_test

import (
	"errors"
	"io"
	"maps"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"paxos/internal/disk/wal/memfs"
	"paxos/paxos"
	"paxos/replica"
	"paxos/test/support/testutil"
)

func TestPanicInApplyKeepsTheAcceptorVotingAndLosesNoData(t *testing.T) {
	t.Parallel()
	poisoned := withHook(0, func(name string) []byte {
		if name == "poison" {
			panic("a bug")
		}
		return nil
	})
	runCluster(t, withReplicas(3), poisoned, func(t *testing.T, c cluster[*counter]) {
		propose(t, c.replica(1), "poison")
		failure, ok := errors.AsType[*replica.MachineError](awaitFailure(t, c.replica(0)))
		if !ok || failure.Method != "Apply" || failure.Slot == 0 || !strings.Contains(failure.Error(), "a bug") {
			t.Fatalf("the failure is %v", c.replica(0).Err())
		}
		if err := c.replica(0).Read(t.Context(), func() { t.Error("f was called") }); !errors.As(err, &failure) {
			t.Errorf("a read: %v", err)
		}
		c.Hosts[2].Stop()
		propose(t, c.replica(0), "a") // the quorum needs its vote
		c.Hosts[0].Stop()
		c.Hosts[0].Start() // with fixed code
		wantCount(t, c, 0, "poison", 1)
		wantCount(t, c, 0, "a", 1)
	})
}

func TestSlowApplyKeepsTheAcceptorVotingAndIsReported(t *testing.T) {
	t.Parallel()
	runCluster(t, withReplicas(3), newCounter, func(t *testing.T, c cluster[*counter]) {
		release := make(chan struct{})
		c.machine(0).hook = func(string) []byte { <-release; return nil }
		defer close(release)
		c.Hosts[2].Stop()
		for range 5 {
			propose(t, c.replica(1), "a") // the quorum needs the vote of replica 0
		}
		c.Hosts[0].AwaitLog("the state machine's Apply at slot ")
		if err := c.replica(0).Read(timeoutCtx(t, time.Second), func() { t.Error("f was called") }); err == nil {
			t.Error("a read has no error")
		}
	})
}

// panickingSnapshotter panics in Snapshot once it has applied a command.
type panickingSnapshotter struct{ *counter }

func (u panickingSnapshotter) Snapshot(w io.Writer) error {
	if len(u.byName) > 0 && u.hook != nil {
		panic("no encoder")
	}
	return u.counter.Snapshot(w)
}

func TestPanicInSnapshotKeepsTheAcceptorVoting(t *testing.T) {
	t.Parallel()
	first := withHook(0, func(string) []byte { return nil })
	create := func() panickingSnapshotter { return panickingSnapshotter{first()} }
	runCluster(t, withReplicas(3, "--snapshot-slots=4"), create, func(t *testing.T, c cluster[panickingSnapshotter]) {
		for range 8 {
			propose(t, c.replica(1), "a")
		}
		if failure, ok := errors.AsType[*replica.MachineError](awaitFailure(t, c.replica(0))); !ok ||
			failure.Method != "Snapshot" {
			t.Fatalf("the failure is %v", c.replica(0).Err())
		}
		c.Hosts[2].Stop()
		propose(t, c.replica(1), "a")
	})
}

// digestMachine has a digest, in which a test can plant a difference that no result shows.
type digestMachine struct {
	*counter
	wrong *atomic.Bool
}

func (d digestMachine) Digest() []byte {
	if d.wrong.Load() {
		return []byte("wrong")
	}
	return nil
}

func TestDivergedReplicaIsNoticed(t *testing.T) {
	t.Parallel()
	for name, hook := range map[string]func(string) []byte{
		"by a result": func(string) []byte { return []byte("wrong") }, "by its digest": nil,
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			second := withHook(1, hook)
			create := func() digestMachine { return digestMachine{second(), new(atomic.Bool)} }
			runCluster(t, withReplicas(3), create, func(t *testing.T, c cluster[digestMachine]) {
				c.machine(1).wrong.Store(hook == nil)
				propose(t, c.replica(0), "a")
				if err := awaitFailure(t, c.replica(1)); !errors.Is(err, replica.ErrDiverged) {
					t.Fatalf("the failure is %v", err)
				}
				testutil.Must(t, c.replica(0).Err(), c.replica(2).Err())
				c.Hosts[1].Stop()
				c.Hosts[1].Start()
				if err := c.Hosts[1].Wait(); !errors.Is(err, replica.ErrDiverged) {
					t.Errorf("a plain restart: %v", err)
				}
			})
		})
	}
}

func TestFailedDiskClosesOnlyItsReplica(t *testing.T) {
	t.Parallel()
	runCluster(t, withReplicas(3, "--snapshot-slots=4"), newCounter, func(t *testing.T, c cluster[*counter]) {
		dir := c.Hosts[0].Dir(paxos.LearnerRole)
		testutil.Must(t, c.Hosts[0].Disk.CopyDirFrom(dir, memfs.New())) // removes the directory
		for range 8 {
			propose(t, c.replica(1), "a")
		}
		if err := awaitFailure(t, c.replica(0)); !strings.Contains(err.Error(), dir) {
			t.Errorf("the failure is %v", err)
		}
		if _, err := c.replica(0).Propose(t.Context(), nil); !errors.Is(err, replica.ErrClosed) {
			t.Errorf("a proposal: %v", err)
		}
		wantCount(t, c, 2, "a", 8)
	})
}

// timedMachine has all optional methods that concern Apply and snapshots.
type timedMachine struct {
	*counter
	slot    uint64
	logTime time.Duration
	writing chan struct{} // a frozen view waits until it is closed
}

func (m *timedMachine) ApplyAt(slot uint64, logTime time.Duration, command []byte) []byte {
	if slot < m.slot || logTime < m.logTime {
		panic("the log goes back")
	}
	m.slot, m.logTime = slot, logTime
	return m.Apply(command)
}

type frozenCounter struct {
	*counter
	writing chan struct{}
}

func (m *timedMachine) Freeze() io.WriterTo {
	return frozenCounter{&counter{byName: maps.Clone(m.byName)}, m.writing}
}

func (f frozenCounter) WriteTo(w io.Writer) (int64, error) {
	<-f.writing
	return 0, f.Snapshot(w)
}

func TestFreezerDoesNotPauseApply(t *testing.T) {
	t.Parallel()
	create := func() *timedMachine {
		return &timedMachine{counter: newCounter(), writing: make(chan struct{})}
	}
	runCluster(t, withReplicas(1, "--snapshot-slots=8"), create, func(t *testing.T, c cluster[*timedMachine]) {
		for range 30 {
			propose(t, c.replica(0), "a")
		}
		close(c.machine(0).writing)
		c.Until("a snapshot is saved, and log time has passed", func() (passed bool) {
			propose(t, c.replica(0), "b")
			m := c.machine(0)
			testutil.Must(t, c.replica(0).Read(t.Context(), func() { passed = m.slot > 30 && m.logTime > 0 }))
			return passed && slices.ContainsFunc(c.Hosts[0].Disk.Files(), func(name string) bool {
				return strings.HasSuffix(name, ".snapshot")
			})
		})
		c.Hosts[0].Stop()
		c.Hosts[0].Start()
		close(c.machine(0).writing)
		if got := propose(t, c.replica(0), "a"); got != "31" {
			t.Errorf("after a restart the result is %q", got)
		}
	})
}
