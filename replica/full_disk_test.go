package replica_test

import (
	"errors"
	"strings"
	"syscall"
	"testing"
	"time"

	"paxos/internal/disk/wal/memfs"
	"paxos/test/support/testutil"
)

func TestReplicaWaitsForSpaceOnAFullDisk(t *testing.T) {
	t.Parallel()
	runCluster(t, withReplicas(3), newCounter, func(t *testing.T, c cluster[*counter]) {
		full := c.Hosts[0]
		full.SetDiskSize(1)
		c.Sleep(time.Second)
		if err := c.replica(0).Check(t.Context()); err == nil || !strings.Contains(err.Error(), "is full") {
			t.Errorf("Check on a full disk: %v", err)
		}
		full.SetDiskSize(0)
		c.Sleep(time.Second)

		full.Disk.Inject(func(memfs.Op) *memfs.Fault { return &memfs.Fault{Err: syscall.ENOSPC} })
		propose(t, c.replica(1), "a")
		c.Sleep(2 * time.Second)
		testutil.Must(t, c.replica(0).Err())
		full.AwaitLog("waits for room")
		full.Disk.Inject(nil)
		c.Await("the replica's return", func() error { return c.replica(0).Check(t.Context()) })
		c.Hosts[1].Kill()
		propose(t, c.replica(0), "a")
		wantCount(t, c, 0, "a", 2)

		c.Hosts[1].SetDiskSize(1)
		c.Hosts[1].Start()
		if err := c.Hosts[1].Wait(); !errors.Is(err, syscall.ENOSPC) {
			t.Errorf("Open on a full disk: %v", err)
		}
	})
}
