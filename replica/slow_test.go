//go:build full

package replica_test

import (
	"bytes"
	"context"
	"io"
	"net/http"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"paxos/paxos"
	"paxos/replica"
	"paxos/test/support/testcluster"
	"paxos/test/support/testutil"
)

// longerThanLimits exceeds every fixed limit of a call.
const longerThanLimits = 70 * time.Second

// digestDisk is a replica.Digester, so the replicas propose commands that compare their digests.
type digestDisk struct{ *diskCounter }

func (d digestDisk) Digest() []byte { return []byte{byte(d.contents().Index)} }

// readSlowly starts a read, and returns a channel that is closed at its end.
func readSlowly(t *testing.T, c *testcluster.Cluster, r *replica.Replica, takes time.Duration) <-chan struct{} {
	var begun atomic.Bool
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		if err := r.Read(t.Context(), func() { begun.Store(true); c.Sleep(takes) }); err != nil {
			t.Error(err)
		}
	}()
	c.Until("the read runs", begun.Load)
	return ended
}

func TestSlowReadDelaysNoOtherRead(t *testing.T) {
	t.Parallel()
	runWrapped(t, withReplicas(3), func(d *diskCounter) replica.DiskMachine { return digestDisk{d} },
		func(t *testing.T, c diskCluster) {
			r := c.replica(0)
			c.Sleep(300 * time.Millisecond)
			propose(t, r, "a")
			propose(t, r, "a") // the comparison of its digest comes during the read
			ended := readSlowly(t, c.Cluster, r, 12*time.Second)
			for range 100 {
				ctx := timeoutCtx(t, 100*time.Millisecond)
				_, err := r.Status(ctx)
				testutil.Must(t, err, r.ReadStale(ctx, func() {}), r.Read(ctx, func() {}))
				c.Sleep(100 * time.Millisecond)
			}
			<-ended
		})
}

// concurrentDisk is a replica.ConcurrentReader. The command "slow" takes 12 s.
type concurrentDisk struct{ *diskCounter }

func (concurrentDisk) ReadsBesideWrites() bool { return true }

func (d concurrentDisk) Begin() (replica.Batch, error) {
	b, err := d.diskCounter.Begin()
	return slowBatch{b}, err
}

type slowBatch struct{ replica.Batch }

func (b slowBatch) Apply(index uint64, logTime time.Duration, command []byte) ([]byte, error) {
	if string(command) == "slow" {
		<-time.After(12 * time.Second)
	}
	return b.Batch.Apply(index, logTime, command)
}

func (b slowBatch) Commit(r replica.Receipt) error {
	<-time.After(10 * time.Millisecond) // the results are sent before the commit ends
	return b.Batch.Commit(r)
}

func TestConcurrentReaderAndItsWritesDoNotWaitForEachOther(t *testing.T) {
	t.Parallel()
	runWrapped(t, withReplicas(3), func(d *diskCounter) replica.DiskMachine { return concurrentDisk{d} },
		func(t *testing.T, c diskCluster) {
			r := c.replica(0)
			ended := readSlowly(t, c.Cluster, r, 12*time.Second)
			for n := 1; n <= 20; n++ {
				_, err := r.Propose(timeoutCtx(t, 100*time.Millisecond), []byte("a"))
				testutil.Must(t, err)
				c.wantCount(t, 0, "a", n)
			}
			<-ended
			_, _ = r.Propose(timeoutCtx(t, time.Second), []byte("slow"))
			testutil.Must(t, c.replica(1).ReadStale(timeoutCtx(t, 100*time.Millisecond), func() {}))
			c.wantCount(t, 1, "slow", 1)
		})
}

func TestProposeUsesAShortDeadline(t *testing.T) {
	t.Parallel()
	runCluster(t, withReplicas(1), newSlowMachine, func(t *testing.T, c cluster[*counter]) {
		propose(t, c.replica(0), "0s")
		c.Sleep(2 * time.Second) // the new cluster's own commands are over
		c.Hosts[0].SetDiskDelay(15 * time.Millisecond)
		_, err := c.replica(0).Propose(timeoutCtx(t, 100*time.Millisecond), []byte("0s"))
		testutil.Must(t, err)
	})
}

func TestLeadKeepsItsTermThroughSlowCalls(t *testing.T) {
	t.Parallel()
	runCluster(t, withReplicas(3), newSlowMachine, func(t *testing.T, c cluster[*counter]) {
		next := leadEverywhere(t, c)
		first := next(time.Second)
		r := c.replica(first.replica)
		ended := readSlowly(t, c.Cluster, r, 10*time.Second)
		propose(t, c.replica((first.replica+1)%3), "0s") // the leader's learner now waits for the read
		<-ended
		propose(t, r, "10s") // all learners wait
		c.Sleep(time.Second)
		if _, err := r.Propose(first.ctx, []byte("0s")); err != nil {
			t.Fatal(err)
		}

		ended = readSlowly(t, c.Cluster, r, 20*time.Second)
		propose(t, c.replica((first.replica+1)%3), "0s")
		c.Isolate(c.Hosts[first.replica])
		next(10 * time.Second) // a busy replica loses its term like any other
		<-ended
	})
}

func TestLeadBeginsUnderSlowCommands(t *testing.T) {
	t.Parallel()
	runCluster(t, withReplicas(3), newSlowMachine, func(t *testing.T, c cluster[*counter]) {
		ctx, stop := context.WithCancel(t.Context())
		var callers sync.WaitGroup
		defer callers.Wait()
		defer stop()
		for i := range 3 {
			r := c.replica(i)
			callers.Go(func() {
				for ctx.Err() == nil {
					_, _ = r.Propose(ctx, []byte("5s"))
				}
			})
		}
		c.Sleep(time.Second)
		first := leadEverywhere(t, c)(90 * time.Second)
		wantErrorText(t, c.replica(0).LeadTask(first.ctx, "inner", nil), "that of another task")
	})
}

func TestSlowApplyDoesNotFailAChangeOfMembers(t *testing.T) {
	t.Parallel()
	runCluster(t, withReplicas(3), newSlowMachine, func(t *testing.T, c cluster[*counter]) {
		_, _ = c.replica(0).Propose(timeoutCtx(t, time.Second), []byte("30s"))
		if got := c.Paxosctl("member", "remove", "m3"); got.Code != 0 {
			t.Fatal(got)
		}
		wantMembers(t, c.replica(0), "m1 m2")
	})
}

func TestSlowApplyDoesNotFailCalls(t *testing.T) {
	t.Parallel()
	runCluster(t, withReplicas(3), newSlowMachine, func(t *testing.T, c cluster[*counter]) {
		r, errs := c.replica(0), make(chan error)
		propose(t, r, "0s")
		calls := []func() error{
			func() error { _, err := r.Propose(t.Context(), []byte(longerThanLimits.String())); return err },
			func() error { _, err := c.replica(1).Propose(t.Context(), []byte("0s")); return err }, // its first call
			func() error { return r.Read(t.Context(), func() {}) },
			func() error { return r.Backup(t.Context(), io.Discard) },
		}
		for _, call := range calls {
			go func() { errs <- call() }()
			c.Sleep(time.Second)
		}
		c.Sleep(20 * time.Second)
		testutil.Must(t, c.Hosts[0].Do(paxos.ClientRole, "GET /machine/livez", "").Want(http.StatusOK, ""))
		for range calls {
			if err := <-errs; err != nil {
				t.Error(err)
			}
		}

		go func() { _, err := r.Propose(t.Context(), []byte("10s")); errs <- err }()
		c.Sleep(time.Second)
		testutil.Must(t, r.Close(), <-errs)
	})
}

// slowState writes its snapshots slowly once the test enables that.
type slowState struct {
	*counter
	isSlow *atomic.Bool
}

func (s slowState) pause() {
	if s.isSlow.Load() {
		<-time.After(longerThanLimits)
	}
}

func (s slowState) Snapshot(w io.Writer) error { s.pause(); return s.counter.Snapshot(w) }
func (s slowState) Restore(r io.Reader) error  { s.pause(); return s.counter.Restore(r) }

func TestSlowSnapshotsDoNotFailPaxosctl(t *testing.T) {
	t.Parallel()
	var isSlow atomic.Bool
	create := func() slowState { return slowState{newSlowMachine(), &isSlow} }
	runCluster(t, withReplicas(1, "--join=127.62.0.1:16001"), create, func(t *testing.T, c cluster[slowState]) {
		file := filepath.Join(t.TempDir(), "backup")
		propose(t, c.replica(0), "0s")
		_, _ = c.replica(0).Propose(timeoutCtx(t, time.Second), []byte("25s"))
		isSlow.Store(true)
		if got := c.Paxosctl("backup", file); got.Code != 0 {
			t.Fatal(got)
		}
		isSlow.Store(false)
		c.Hosts[0].Stop()
		c.Hosts[0].Wipe()
		c.Hosts[0].Start()
		c.Sleep(time.Second)
		isSlow.Store(true)
		if got := c.Paxosctl("restore", file); got.Code != 0 {
			t.Fatal(got)
		}
		isSlow.Store(false)
		if got := countAt(t, c.replica(0), c.machine(0).counter, "25s"); got != 1 {
			t.Errorf("the count is %d", got)
		}
	})
}

// slowRestore reads its snapshot at about 80 KB a second.
type slowRestore struct {
	*diskCounter
	restores *atomic.Int32
}

func (d slowRestore) Restore(r io.Reader) error {
	d.restores.Add(1)
	text, err := io.ReadAll(slowReader{r})
	if err != nil {
		return err
	}
	return d.diskCounter.Restore(bytes.NewReader(text))
}

type slowReader struct{ io.Reader }

func (r slowReader) Read(b []byte) (int, error) {
	n, err := r.Reader.Read(b[:min(len(b), 20<<10)])
	<-time.After(time.Duration(n) * time.Second / (80 << 10))
	return n, err
}

// loseDiskOfSlowRestore runs test while m3 restores the state of the others, which takes 25 s.
func loseDiskOfSlowRestore(t *testing.T, test func(_ *testing.T, _ diskCluster, restores *atomic.Int32)) {
	var restores atomic.Int32
	wrap := func(d *diskCounter) replica.DiskMachine { return slowRestore{d, &restores} }
	runWrapped(t, withReplicas(3, "--snapshot-slots=16", "--heal-after=5s"), wrap, func(t *testing.T, c diskCluster) {
		c.fillUntilTruncated(t, 99)
		for _, h := range c.Hosts[:2] {
			h.Stop() // so that it has no log in memory
			h.Start()
		}
		lost := c.Hosts[2]
		lost.Stop()
		lost.Wipe()
		delete(c.disks, lost.Name)
		lost.Start()
		c.Until("m3 restores", func() bool { return restores.Load() > 0 })
		test(t, c, &restores)
	})
}

func TestCloseInterruptsARestore(t *testing.T) {
	t.Parallel()
	loseDiskOfSlowRestore(t, func(t *testing.T, c diskCluster, _ *atomic.Int32) {
		begun := time.Now()
		if err := c.replica(2).Close(); err != nil || time.Since(begun) > 3*time.Second {
			t.Errorf("Close returns %v after %v", err, time.Since(begun))
		}
		c.Hosts[2].Stop()
		c.Hosts[2].Start()
		c.Sleep(30 * time.Second)
		c.wantCount(t, 2, "a", 99)
	})
}

func TestHealingDoesNotRestartASnapshotTransfer(t *testing.T) {
	t.Parallel()
	loseDiskOfSlowRestore(t, func(t *testing.T, c diskCluster, restores *atomic.Int32) {
		for range 12 { // more than a learner keeps in memory
			propose(t, c.replica(0), strings.Repeat("v", 500<<10))
		}
		ctx, cancel := context.WithTimeout(t.Context(), 10*time.Minute)
		defer cancel()
		for c.replica(2).Check(ctx) != nil && ctx.Err() == nil {
			c.Sleep(time.Second)
		}
		c.wantCount(t, 2, "a", 99)
		c.Sleep(3 * time.Second)
		if wantMembers(t, c.replica(2), "m1 m2 m3"); restores.Load() != 1 {
			t.Errorf("m3 has restored %d states", restores.Load())
		}
	})
}
