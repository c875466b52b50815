//go:build full

package replica_test

import (
	"fmt"
	"strings"
	"testing"
	"time"
)

// The learners' snapshots lack a DiskMachine's data. So a replica that has lost its disk needs an offer: a complete
// state that another replica freezes and writes for it.
func TestLostDiskMachineIsRebuiltFromOneFrozenState(t *testing.T) {
	t.Parallel()
	runOnDisk(t, withReplicas(3, "--snapshot-slots=16", "--heal-after=1s"), func(t *testing.T, c diskCluster) {
		proposeOnce(t, c.replica(0), "key", "a")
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
		for range 50 {
			propose(t, c.replica(0), "a")
			c.Sleep(50 * time.Millisecond)
		}
		c.wantCount(t, 2, "a", 150)
		lost.PowerOff()
		c.disk(2).losePower()
		lost.Start()
		c.wantCount(t, 2, "a", 150)
		if got := proposeOnce(t, c.replica(2), "key", "a"); got != "1" {
			t.Errorf("retry with the same key = %s, want 1", got)
		}
		c.Sleep(35 * time.Second) // an unused offer is deleted after 30 s
		freezes := 0
		for i, h := range c.Hosts {
			c.disk(i).withLock(func() { freezes += c.disk(i).freezes })
			if files := fmt.Sprint(h.Disk.Files()); strings.Contains(files, "offer") || c.replica(i).Err() != nil {
				t.Errorf("%s has the files %s, and the error %v", h, files, c.replica(i).Err())
			}
		}
		if freezes != 1 {
			t.Errorf("the machines were frozen %d times, want 1", freezes)
		}
	})
}

// After a kill, the survivor's machine is ahead of its learner, which cannot replay the log without a quorum.
func TestDiskMachineOfASurvivorHasAllKeysInItsBackup(t *testing.T) {
	t.Parallel()
	runOnDisk(t, withReplicas(3), func(t *testing.T, c diskCluster) {
		for n := range 5 {
			proposeOnce(t, c.replica(0), fmt.Sprint(n), "a")
		}
		c.wantCount(t, 0, "a", 5)
		for _, h := range c.Hosts {
			h.Kill()
		}
		c.Hosts[0].Start()
		c.Sleep(time.Second)
		file := t.TempDir() + "/survivor.backup"
		if got := c.Hosts[0].Paxosctl("backup", "--stale", file); got.Code != 0 {
			t.Fatal(got)
		}
		c.Hosts[0].Stop()
		clear(c.disks)
		for _, h := range c.Hosts {
			h.Wipe()
			h.Start()
		}
		c.Sleep(2 * time.Second)
		if got := c.Paxosctl("restore", file); got.Code != 0 {
			t.Fatal(got)
		}
		if got := proposeOnce(t, c.replica(1), "2", "a"); got != "3" {
			t.Errorf("retry with the same key = %s, want 3", got)
		}
		c.wantCount(t, 2, "a", 5)
	})
}
