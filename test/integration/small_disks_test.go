//go:build full

package integration

import (
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"paxos/client"
	"paxos/internal/cluster/local"
	"paxos/paxos"
	"paxos/test/support/harness"
)

// moveToSmallDisks moves the directory of each acceptor and learner to a file system of its own. Mounting needs root.
func (c *cluster) moveToSmallDisks(options string) {
	c.WaitVersion(harness.Context(c.t))
	ids := append(c.IDs(paxos.AcceptorRole), c.IDs(paxos.LearnerRole)...)
	c.must(c.Kill(ids...))
	for _, id := range ids {
		dir, before := c.DataDir(id), filepath.Join(c.t.TempDir(), "before")
		c.must(os.CopyFS(before, os.DirFS(dir)))
		c.must(syscall.Mount("tmpfs", dir, "tmpfs", 0, options))
		c.t.Cleanup(func() { c.must(syscall.Unmount(dir, syscall.MNT_DETACH)) })
		c.must(os.CopyFS(dir, os.DirFS(before)))
	}
	c.must(c.Start(ids...))
	c.leader()
}

// fillDisks puts new keys until writes have been refused for 3 s, which is long enough for the learners to free space
// if they could.
func (c *cluster) fillDisks(value string) {
	for n, lastAccepted := 0, time.Now(); time.Since(lastAccepted) < 3*time.Second; n++ {
		if c.Call(http.MethodPut, "client1", fmt.Sprint("/kv/large/", n), value) != http.StatusInsufficientStorage {
			lastAccepted = time.Now()
		} else {
			<-time.After(100 * time.Millisecond)
		}
	}
}

func TestEmptyStoreOnSmallDisksTakesWritesAgain(t *testing.T) {
	t.Parallel()
	c := startClusterWith(t, local.Options{Args: []string{"--allow-unsafe-filesystem"}})
	c.moveToSmallDisks("size=128m")
	c.fillDisks(strings.Repeat("v", 900_000))
	store := c.Store("client1")
	deleted, err := store.DeletePrefix(harness.Context(t), "large/")
	c.must(err)
	_, err = store.Compact(harness.Context(t), uint64(deleted.Revision))
	c.must(err)
	c.Within(20*time.Second, "a write is accepted again", func() bool {
		return c.Call(http.MethodPut, "client1", "/kv/a", "1") == http.StatusOK
	})
	c.CheckAlive()
}

func TestDiskWithoutInodesReportsTheCause(t *testing.T) {
	t.Parallel()
	c := startClusterWith(t, local.Options{Args: []string{"--segment-bytes=1048576", "--allow-unsafe-filesystem"}})
	c.moveToSmallDisks("size=400m,nr_inodes=30")
	written := harness.Written{}
	c.PutNew(written, 5)
	for n := 0; os.WriteFile(filepath.Join(c.DataDir("acceptor1"), fmt.Sprint("other", n)), nil, 0o600) == nil; n++ {
	}
	c.Within(10*time.Second, "acceptor1 names the cause", func() bool {
		c.Call(http.MethodPut, "client1", "/kv/a", strings.Repeat("v", 200_000))
		var h client.Health
		return c.Get("acceptor1", "/health", &h) && h.Disk != nil &&
			strings.Contains(h.Disk.Why, "remove other programs' files")
	})
	others, err := filepath.Glob(filepath.Join(c.DataDir("acceptor1"), "other*"))
	c.must(err)
	for _, name := range others {
		c.must(os.Remove(name))
	}
	c.Within(10*time.Second, "acceptor1 has room", func() bool {
		var h client.Health
		return c.Get("acceptor1", "/health", &h) && h.Disk != nil && !h.Disk.Full
	})
	c.CheckWritten(written)
	c.CheckAlive()
}
