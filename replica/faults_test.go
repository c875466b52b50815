package replica_test

import (
	"errors"
	"io"
	"maps"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"context"
	"fmt"

	"paxos/replica"
	"paxos/replica/replicatest"
	"paxos/test/support/testutil"
)

func TestPanicInApplyCostsNoVoteAndNoData(t *testing.T) {
	t.Parallel()
	c := replicatest.NewCluster(t, 3, withHook(0, func(name string) []byte {
		if name == "poison" {
			panic("a bug")
		}
		return nil
	}))
	propose(t, c.Replicas[1], "poison")
	failure, ok := errors.AsType[*replica.MachineError](awaitFailure(t, c.Replicas[0]))
	if !ok || failure.Method != "Apply" || failure.Slot == 0 || !strings.Contains(failure.Error(), "a bug") {
		t.Fatalf("the failure is %v", c.Replicas[0].Err())
	}
	if err := c.Replicas[0].Read(t.Context(), func() { t.Error("it reads") }); !errors.As(err, &failure) {
		t.Errorf("a read: %v", err)
	}
	c.Stop(2)
	propose(t, c.Replicas[0], "a") // the quorum needs its vote
	c.Stop(0)
	c.Start(0) // with mended code
	wantCount(t, c, 0, "poison", 1)
	wantCount(t, c, 0, "a", 1)
}

func TestSlowApplyCostsNoVoteAndIsReported(t *testing.T) {
	t.Parallel()
	release := make(chan struct{})
	c := replicatest.NewCluster(t, 3, withHook(3, func(string) []byte { <-release; return nil }))
	log := &logBuffer{}
	c.Stop(0)
	c.Configs[0].Log = log
	c.Start(0)
	defer close(release)
	c.Stop(2)
	for range 5 {
		propose(t, c.Replicas[1], "a") // the quorum needs the vote of replica 0
	}
	testutil.Until(t, "the call is reported", func() bool { return log.has("the state machine's Apply at slot ") })
	if err := c.Replicas[0].Read(within(t, time.Second), func() { t.Error("it reads") }); err == nil {
		t.Error("a read has no error")
	}
}

// unsaved cannot write a snapshot once it has applied a command.
type unsaved struct{ *counts }

func (u unsaved) Snapshot(w io.Writer) error {
	if len(u.byName) > 0 && u.hook != nil {
		return fmt.Errorf("no encoder: %w", context.Canceled) // which must not pass for a plain stop
	}
	return u.counts.Snapshot(w)
}

func TestErrorOfSnapshotCostsNoVote(t *testing.T) {
	t.Parallel()
	first := withHook(0, func(string) []byte { return nil })
	c := replicatest.NewCluster(t, 3, func() unsaved { return unsaved{first()} }, "--snapshot-slots=4")
	for range 8 {
		propose(t, c.Replicas[1], "a")
	}
	if failure, ok := errors.AsType[*replica.MachineError](awaitFailure(t, c.Replicas[0])); !ok ||
		failure.Method != "Snapshot" {
		t.Fatalf("the failure is %v", c.Replicas[0].Err())
	}
	c.Stop(2)
	propose(t, c.Replicas[1], "a")
}

// digested offers a digest, in which a test can plant a difference that no result shows.
type digested struct {
	*counts
	wrong *atomic.Bool
}

func (d digested) Digest() []byte {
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
			c := replicatest.NewCluster(t, 3, func() digested { return digested{second(), new(atomic.Bool)} })
			c.Machines[1].wrong.Store(hook == nil)
			propose(t, c.Replicas[0], "a")
			if err := awaitFailure(t, c.Replicas[1]); !errors.Is(err, replica.ErrDiverged) {
				t.Fatalf("the failure is %v", err)
			}
			testutil.Must(t, c.Replicas[0].Err(), c.Replicas[2].Err())
			c.Stop(1)
			if _, err := replica.Open(c.Configs[1], newCounts()); !errors.Is(err, replica.ErrDiverged) {
				t.Errorf("a plain restart: %v", err)
			}
		})
	}
}

func TestFailedDiskClosesOnlyItsReplica(t *testing.T) {
	t.Parallel()
	c := replicatest.NewCluster(t, 3, newCounts, "--snapshot-slots=4")
	dir := filepath.Join(c.Configs[0].Dir, "learner")
	testutil.Must(t, os.Rename(dir, dir+".gone"))
	for range 8 {
		propose(t, c.Replicas[1], "a")
	}
	if err := awaitFailure(t, c.Replicas[0]); !strings.Contains(err.Error(), dir) {
		t.Errorf("the failure is %v", err)
	}
	if _, err := c.Replicas[0].Propose(t.Context(), nil); !errors.Is(err, replica.ErrClosed) {
		t.Errorf("a proposal: %v", err)
	}
	wantCount(t, c, 2, "a", 8)
}

// timed has all optional methods that concern Apply and snapshots.
type timed struct {
	*counts
	slot    uint64
	logTime time.Duration
	writing chan struct{} // a frozen view waits until it is closed
}

func (m *timed) ApplyAt(slot uint64, logTime time.Duration, command []byte) []byte {
	if slot < m.slot || logTime < m.logTime {
		panic("the log goes back")
	}
	m.slot, m.logTime = slot, logTime
	return m.Apply(command)
}

type frozenCounts struct {
	*counts
	writing chan struct{}
}

func (m *timed) Freeze() io.WriterTo {
	return frozenCounts{&counts{byName: maps.Clone(m.byName)}, m.writing}
}

func (f frozenCounts) WriteTo(w io.Writer) (int64, error) {
	<-f.writing
	return 0, f.Snapshot(w)
}

func TestFreezerDoesNotPauseApply(t *testing.T) {
	t.Parallel()
	writing := make(chan struct{})
	c := replicatest.NewCluster(t, 1, func() *timed { return &timed{counts: newCounts(), writing: writing} },
		"--snapshot-slots=8")
	for range 30 {
		propose(t, c.Replicas[0], "a")
	}
	close(writing)
	testutil.Until(t, "a snapshot is saved, and log time has passed", func() (passed bool) {
		propose(t, c.Replicas[0], "b")
		files, _ := filepath.Glob(filepath.Join(c.Configs[0].Dir, "learner", "*.snapshot"))
		m := c.Machines[0]
		testutil.Must(t, c.Replicas[0].Read(t.Context(), func() { passed = m.slot > 30 && m.logTime > 0 }))
		return passed && len(files) > 0
	})
	c.Stop(0)
	c.Start(0)
	if got := propose(t, c.Replicas[0], "a"); got != "31" {
		t.Errorf("after a restart the result is %q", got)
	}
}
