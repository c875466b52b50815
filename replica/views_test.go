//go:build full

package replica_test

import (
	"context"
	"fmt"
	"io"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"paxos/test/support/testutil"
)

func TestMachineThatKeepsItsStateAcrossRestartsAppliesOnce(t *testing.T) {
	t.Parallel()
	persistent := newCounter()
	runCluster(t, withReplicas(1), func() *counter { return persistent }, func(t *testing.T, c cluster[*counter]) {
		for range 10 {
			propose(t, c.replica(0), "a")
		}
		c.Hosts[0].Stop()
		c.Hosts[0].Start()
		wantCount(t, c, 0, "a", 10)
	})
}

// lockingMachine cannot apply while a view is open, like bbolt when its file grows.
type lockingMachine struct {
	*counter
	lock             chan struct{}
	frozen, complete atomic.Int32
}

func (m *lockingMachine) Apply(command []byte) []byte {
	m.lock <- struct{}{}
	defer func() { <-m.lock }()
	return m.counter.Apply(command)
}

func (m *lockingMachine) Freeze() io.WriterTo {
	m.lock <- struct{}{}
	m.frozen.Add(1)
	return m
}

func (m *lockingMachine) WriteTo(w io.Writer) (int64, error) {
	defer func() { <-m.lock }()
	<-time.After(50 * time.Millisecond)
	err := m.Snapshot(w)
	if err == nil {
		m.complete.Add(1)
	}
	return 0, err
}

func TestFreezerMayMakeApplyWait(t *testing.T) {
	t.Parallel()
	create := func() *lockingMachine {
		return &lockingMachine{counter: newCounter(), lock: make(chan struct{}, 1)}
	}
	runCluster(t, withReplicas(3, "--snapshot-slots=4"), create, func(t *testing.T, c cluster[*lockingMachine]) {
		var callers sync.WaitGroup
		for i := range 9 {
			r, ctx := c.replica(i%3), timeoutCtx(t, testTimeout)
			callers.Go(func() {
				for range 20 {
					if _, err := r.Propose(ctx, []byte("a")); err != nil {
						t.Error(err)
						return
					}
				}
			})
		}
		callers.Wait()
		for i := range 3 {
			m := c.machine(i)
			c.Until("all views are written", func() bool {
				return m.complete.Load() > 1 && m.complete.Load() == m.frozen.Load()
			})
		}
	})
}

// flakySnapshotter fails its first snapshot after a command.
type flakySnapshotter struct {
	*counter
	attempts atomic.Int32
}

func (m *flakySnapshotter) Snapshot(w io.Writer) error {
	if len(m.byName) > 0 && m.attempts.Add(1) == 1 {
		return fmt.Errorf("no encoder: %w", context.Canceled) // must not be mistaken for a normal stop
	}
	return m.counter.Snapshot(w)
}

func TestErrorOfSnapshotIsReportedAndRetried(t *testing.T) {
	t.Parallel()
	create := func() *flakySnapshotter { return &flakySnapshotter{counter: newCounter()} }
	runCluster(t, withReplicas(3, "--snapshot-slots=64"), create, func(t *testing.T, c cluster[*flakySnapshotter]) {
		for range 64 {
			propose(t, c.replica(1), "a")
		}
		for i, h := range c.Hosts {
			c.Until("it is tried again", func() bool { return c.machine(i).attempts.Load() > 1 })
			h.AwaitLog("no encoder")
			testutil.Must(t, c.replica(i).Err())
		}
	})
}
