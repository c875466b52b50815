package replica_test

import (
	"encoding/gob"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"paxos/paxos"
	"paxos/replica"
	"paxos/test/support/testcluster"
	"paxos/test/support/testutil"
)

// diskCounter counts commands like counter, but is a DiskMachine. It outlives its replica, as a file does.
type diskCounter struct {
	mu        sync.Mutex
	committed diskContents // its maps never change
	synced    diskContents
	freezes   int
	failAfter string // the Commit of this command takes effect, and returns an error
}

type diskContents struct {
	Index    uint64
	Counts   map[string]int
	Receipts map[uint64][]byte
}

// withLock runs f under the lock, and returns the committed contents.
func (d *diskCounter) withLock(f func()) diskContents {
	d.mu.Lock()
	defer d.mu.Unlock()
	f()
	return d.committed
}

func (d *diskCounter) contents() diskContents { return d.withLock(func() {}) }

func (d *diskCounter) losePower() { d.withLock(func() { d.committed = d.synced }) }

func (d *diskCounter) Sync() error {
	d.withLock(func() { d.synced = d.committed })
	return nil
}

func (d *diskCounter) Receipts() ([][]byte, error) {
	return slices.Collect(maps.Values(d.contents().Receipts)), nil
}

func (d *diskCounter) Freeze() (replica.View, error) { return d.withLock(func() { d.freezes++ }), nil }

// WriteTo leaves the receipts out, and pads the rest, so that a transfer has several parts.
func (c diskContents) WriteTo(w io.Writer) (int64, error) {
	c.Receipts = nil
	out := gob.NewEncoder(w)
	return 0, errors.Join(out.Encode(c), out.Encode(make([]byte, 2<<20)))
}

func (diskContents) Close() error { return nil }

func (d *diskCounter) Restore(r io.Reader) error {
	var c diskContents
	err := gob.NewDecoder(r).Decode(&c)
	d.withLock(func() { d.committed = c })
	return err
}

func (d *diskCounter) Begin() (replica.Batch, error) {
	old := d.contents()
	b := &countsBatch{d, diskContents{old.Index, map[string]int{}, map[uint64][]byte{}}}
	maps.Copy(b.Counts, old.Counts)
	maps.Copy(b.Receipts, old.Receipts)
	return b, nil
}

type countsBatch struct {
	disk *diskCounter
	diskContents
}

func (b *countsBatch) Apply(index uint64, _ time.Duration, command []byte) ([]byte, error) {
	if b.Index++; index != b.Index {
		return nil, fmt.Errorf("the index is %d, want %d", index, b.Index)
	}
	b.Counts[string(command)]++
	return fmt.Append(nil, b.Counts[string(command)]), nil
}

func (b *countsBatch) Commit(r replica.Receipt) (err error) {
	b.Receipts[r.Index] = r.Data
	maps.DeleteFunc(b.Receipts, func(index uint64, _ []byte) bool { return index < r.Obsolete })
	d := b.disk
	d.withLock(func() {
		if d.committed = b.diskContents; d.failAfter != "" && b.Counts[d.failAfter] > 0 {
			d.failAfter, err = "", errors.New("the disk is gone")
		}
	})
	return err
}

func (*countsBatch) Rollback() error { return nil }

// diskCluster is a testcluster whose state machines are diskCounters.
type diskCluster struct {
	*testcluster.Cluster
	disks map[string]*diskCounter // by host; a host without one gets a new one when it starts
}

func (c diskCluster) replica(i int) *replica.Replica { return c.Hosts[i].Replica() }

func (c diskCluster) disk(i int) *diskCounter { return c.disks[c.Hosts[i].Name] }

func (c diskCluster) wantCount(t *testing.T, i int, name string, want int) {
	t.Helper()
	got := 0
	testutil.Must(t, c.replica(i).Read(timeoutCtx(t, testTimeout), func() { got = c.disk(i).contents().Counts[name] }))
	if got != want {
		t.Errorf("replica %d counts %d of %q, want %d", i, got, name, want)
	}
}

// fillUntilTruncated proposes "a" n times, and waits until the log is truncated.
func (c diskCluster) fillUntilTruncated(t *testing.T, n int) {
	for range n {
		propose(t, c.replica(0), "a")
	}
	for _, h := range c.Hosts {
		c.Until("the log is truncated", func() bool { return h.Metric(paxos.AcceptorRole, "paxos_floor_slot") > 16 })
	}
}

func runOnDisk(t *testing.T, o testcluster.Options, test func(*testing.T, diskCluster)) {
	runWrapped(t, o, func(d *diskCounter) replica.DiskMachine { return d }, test)
}

// runWrapped is runOnDisk for machines that add methods to diskCounter.
func runWrapped(t *testing.T, o testcluster.Options, wrap func(*diskCounter) replica.DiskMachine,
	test func(*testing.T, diskCluster)) {
	disks := map[string]*diskCounter{}
	o.DiskMachine = func(host string) replica.DiskMachine {
		if disks[host] == nil {
			disks[host] = &diskCounter{}
		}
		return wrap(disks[host])
	}
	testcluster.Run(t, o, func(t *testing.T, c *testcluster.Cluster) { test(t, diskCluster{c, disks}) })
}

func proposeOnce(t *testing.T, r *replica.Replica, key, command string) string {
	t.Helper()
	result, err := r.ProposeOnce(timeoutCtx(t, testTimeout), key, []byte(command))
	testutil.Must(t, err)
	return string(result)
}

func TestDiskMachineKeepsResultsThroughCrashes(t *testing.T) {
	t.Parallel()
	runOnDisk(t, withReplicas(1, "--snapshot-slots=16"), func(t *testing.T, c diskCluster) {
		h := c.Hosts[0]
		powerOff := func() { h.PowerOff(); c.disk(0).losePower() }
		c.fillUntilTruncated(t, 100)
		for run, end := range []func(){h.Kill, powerOff, h.Stop, h.Kill, powerOff, h.Stop} {
			for n := range 7 * (run + 1) { // all but the last seven keys were used before
				if got := proposeOnce(t, c.replica(0), fmt.Sprint(n), "b"); got != fmt.Sprint(n+1) {
					t.Fatalf("after %d restarts, key %d returns %s, want %d", run, n, got, n+1)
				}
			}
			end()
			h.Start()
			c.wantCount(t, 0, "b", 7*(run+1))
		}
		d := c.disk(0)
		d.withLock(func() {
			if d.freezes > 0 || len(d.committed.Receipts) > 3*16 {
				t.Errorf("freezes = %d, receipts = %d; want 0 and at most 48", d.freezes, len(d.committed.Receipts))
			}
		})
	})
}

func TestDiskMachineSurvivesACommitOfUnknownOutcome(t *testing.T) {
	t.Parallel()
	runOnDisk(t, withReplicas(1), func(t *testing.T, c diskCluster) {
		c.disk(0).withLock(func() { c.disk(0).failAfter = "a" })
		proposeOnce(t, c.replica(0), "key", "a")
		if e, ok := errors.AsType[*replica.MachineError](awaitFailure(t, c.replica(0))); !ok || e.Method != "Commit" {
			t.Fatalf("the failure is %v", c.replica(0).Err())
		}
		c.Hosts[0].Stop()
		c.Hosts[0].Start()
		if got := proposeOnce(t, c.replica(0), "key", "a"); got != "1" {
			t.Errorf("retry with the same key = %s, want 1", got)
		}
		c.wantCount(t, 0, "a", 1)
	})
}

func TestDiskMachineAndItsDirectoryBelongTogether(t *testing.T) {
	t.Parallel()
	runOnDisk(t, withReplicas(1, "--snapshot-slots=16"), func(t *testing.T, c diskCluster) {
		c.fillUntilTruncated(t, 100)
		h := c.Hosts[0]
		wantStartRefused := func(want string) {
			h.Start()
			if err := h.Wait(); err == nil || !strings.Contains(err.Error(), want) {
				t.Errorf("got %v, want %q", err, want)
			}
		}
		h.Stop()
		machine, dir := c.disk(0), h.CopyDisk()
		delete(c.disks, h.Name)
		wantStartRefused("it has 0 commands, but had made 100 durable")
		c.disks[h.Name] = machine
		h.Wipe()
		wantStartRefused("the machine has 100 commands")
		wantStartRefused("the machine has 100 commands")
		h.ReplaceDisk(dir)
		h.Start()
		c.wantCount(t, 0, "a", 100)
	})
}

func TestDiskMachineOfAnotherClusterStopsItsReplica(t *testing.T) {
	t.Parallel()
	runOnDisk(t, withReplicas(1), func(t *testing.T, c diskCluster) {
		h, foreign := c.Hosts[0], c.disk(0)
		propose(t, c.replica(0), "a")
		h.Stop()
		dir := h.CopyDisk()
		h.Wipe()
		clear(c.disks)
		h.Start()
		c.wantCount(t, 0, "a", 0)
		h.Stop()
		c.disks[h.Name] = foreign
		h.Start()
		h.AwaitLog("more commands than the log")
		c.Sleep(5 * time.Second)
		hint := "belong together: put back the ones that do"
		if h.Running() {
			wantErrorText(t, c.replica(0).ReadStale(t.Context(), func() { t.Error("f was called") }), hint)
			h.Stop()
		} else { // it has caught up within Open
			wantErrorText(t, h.Wait(), hint)
		}
		h.ReplaceDisk(dir)
		h.Start()
		c.wantCount(t, 0, "a", 1)
	})
}
