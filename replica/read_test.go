package replica_test

import (
	"context"
	"errors"
	"io"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"paxos/paxos"
	"paxos/replica"
	"paxos/test/support/testutil"
)

func TestReadStaleNeedsNoQuorumButAState(t *testing.T) {
	t.Parallel()
	runCluster(t, withReplicas(3, "--snapshot-slots=32"), newCounter, func(t *testing.T, c cluster[*counter]) {
		h, count := c.Hosts[0], 0
		read := func(limit time.Duration) error {
			return h.Replica().ReadStale(timeoutCtx(t, limit), func() { count = c.machine(0).byName["a"] })
		}
		propose(t, h.Replica(), "a")
		c.Isolate(h)
		if err := read(time.Millisecond); err != nil || count != 1 {
			t.Errorf("without a quorum: %d, %v", count, err)
		}
		h.Kill()
		h.Start()
		wantErrorText(t, read(time.Second), "began without a state")
		testutil.Must(t, h.Do(paxos.LearnerRole, "GET /snapshot", "").Want(503, "began without a state"))
		c.Heal()
		if err := read(testTimeout); err != nil || count != 1 {
			t.Errorf("after it has caught up: %d, %v", count, err)
		}
		for statusOf(t, h.Replica()).SnapshotSlot == 0 {
			propose(t, h.Replica(), "a")
			c.Sleep(50 * time.Millisecond)
		}
		c.Isolate(h)
		h.Kill()
		h.Start()
		if err := read(time.Second); err != nil || count < 2 {
			t.Errorf("from a snapshot: %d, %v", count, err)
		}
	})
}

func TestStatusFollowsTheReplica(t *testing.T) {
	t.Parallel()
	runCluster(t, withReplicas(3), newCounter, func(t *testing.T, c cluster[*counter]) {
		r := c.replica(1)
		testutil.Must(t, r.Lead(timeoutCtx(t, testTimeout), func(context.Context) { propose(t, r, "a") }))
		c.Until("it is not behind", func() bool { return statusOf(t, r).Behind == 0 })
		if s := statusOf(t, r); s.Name != "m2" || s.Cluster == "" || s.Leader != c.Leader().Name || s.Term != 1 ||
			s.Applied != 1 || s.Slot == 0 || !s.CaughtUp || strings.Join(s.Running, " ") != "m1 m2 m3" {
			t.Errorf("the status is %+v", s)
		}
		c.Isolate(c.Hosts[1])
		c.Until("it knows no leader", func() bool { return statusOf(t, r).Leader == "" })
		testutil.Must(t, r.Close())
		if _, err := r.Status(t.Context()); !errors.Is(err, replica.ErrClosed) {
			t.Errorf("after Close: %v", err)
		}
	})
}

// failingSnapshotter fails to write snapshots on demand.
type failingSnapshotter struct {
	*counter
	fails atomic.Bool
}

func (u *failingSnapshotter) Snapshot(w io.Writer) error {
	if u.fails.Load() {
		return errors.New("no encoder")
	}
	return u.counter.Snapshot(w)
}

func TestBackupReportsTheErrorOfSnapshot(t *testing.T) {
	t.Parallel()
	create := func() *failingSnapshotter { return &failingSnapshotter{counter: newCounter()} }
	runCluster(t, withReplicas(1), create, func(t *testing.T, c cluster[*failingSnapshotter]) {
		r := c.replica(0)
		c.machine(0).fails.Store(true)
		testutil.Must(t, c.Hosts[0].Do(paxos.LearnerRole, "GET /snapshot", "").
			Want(http.StatusServiceUnavailable, "no encoder"))
		if result := c.Paxosctl("backup", "-"); result.Code == 0 || !strings.Contains(result.Err, "no encoder") {
			t.Error(result)
		}
		wantErrorText(t, r.Backup(t.Context(), io.Discard), "no encoder")
		wantErrorText(t, statusOf(t, r).SnapshotErr, "no encoder")
		c.machine(0).fails.Store(false)
		testutil.Must(t, r.Backup(t.Context(), io.Discard), statusOf(t, r).SnapshotErr)
	})
}
