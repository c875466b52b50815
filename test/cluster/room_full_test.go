//go:build full

package cluster

import (
	"net/http"
	"strings"
	"testing"
	"time"

	"paxos/paxos"
	"paxos/test/support/testcluster"
	"paxos/test/support/testutil"
)

func TestDeleteFreesSpaceOnAFullDisk(t *testing.T) {
	o := testcluster.Options{Nodes: testcluster.OneOfEach(),
		Flags: []string{"--values=disk", "--stored-limit-bytes=1000000000"}}
	runSpaceCluster(t, o, func(c spaceCluster) {
		c.putLargeValues(150)
		c.awaitMetric("paxos_disk_bytes", func(v float64) bool { return v > 28e6 })
		c.learner.SetDiskSize(c.learner.Disk.Used() + 7<<19)
		c.awaitPut("small", "v", http.StatusInsufficientStorage, "")
		c.awaitCtl("explain", "too little room to save values")
		c.deleteLargeValues()
		c.awaitPut("small", "v", http.StatusOK, "")
	})
}

func TestWritesContinueWithOneOfThreeLearnersFull(t *testing.T) {
	flags := []string{"--values=disk", "--stored-limit-bytes=1000000000", "--state-limit-bytes=3000000"}
	runSpaceCluster(t, testcluster.Options{Machines: 3, Flags: flags}, func(c spaceCluster) {
		c.putLargeValues(10)
		c.learner.SetDiskSize(1)
		for i := range 40 {
			h := c.With(paxos.ClientRole)[i%3]
			testutil.Must(c.t, h.Put("k", strings.Repeat("v", 100_000)).Err())
			testutil.Must(c.t, h.Do(paxos.ClientRole, "GET /kv/k", "").Err())
			c.Sleep(time.Second / 8)
		}
		c.awaitCtl("explain", "applies no more writes")
		testutil.Must(c.t, c.client.Do(paxos.ClientRole, "GET /kv/large/0?revision=3", "").Err())
		c.learner.SetDiskSize(0)
		c.Await("a read at the learner", func() error { return c.learner.Do(paxos.LearnerRole, "GET /kv/k", "").Err() })
	})
}

func TestDiskLimitAppliesAfterValuesMoveToDisk(t *testing.T) {
	flags := []string{"--state-limit-bytes=1000000", "--stored-limit-bytes=3000000"}
	runSpaceCluster(t, testcluster.Options{Machines: 3, Flags: flags}, func(c spaceCluster) {
		c.putLargeValues(6) // more than half of the memory
		c.awaitMetric("paxos_stored_limit_bytes", func(v float64) bool { return v > 0 })
		c.putLargeValues(30)
		c.awaitPut("small", "v", http.StatusInsufficientStorage, "--stored-limit-bytes allows 3000000")
		c.awaitCtl("explain", "--stored-limit-bytes allows 3000000")
		c.awaitCtl("status", "on disk")
		c.awaitMetric("paxos_disk_bytes", func(v float64) bool { return v > 2e6 })
		c.deleteLargeValues()
		c.awaitMetric("paxos_disk_bytes", func(v float64) bool { return v < 5e5 }) // although the cluster is idle
		c.awaitPut("small", "v", http.StatusOK, "")
	})
}

func TestRoomForTwinsIsCheckedBeforeALearnerLeaves(t *testing.T) {
	o := testcluster.Options{Machines: 3, Flags: []string{"--values=disk", "--stored-limit-bytes=1500000"}}
	runSpaceCluster(t, o, func(c spaceCluster) {
		c.putLargeValues(10)
		c.awaitMetric("paxos_stored_limit_bytes", func(v float64) bool { return v > 0 })
		if r := c.Paxosctl("member", "remove", "m3"); r.Code == 0 || !strings.Contains(r.Err, "each value twice") {
			c.t.Fatal(r)
		}
	})
}

func TestRoomIsCheckedBeforeValuesMove(t *testing.T) {
	o := testcluster.Options{Nodes: testcluster.OneOfEach(),
		Flags: []string{"--state-limit-bytes=8000000", "--stored-limit-bytes=1000000000"}}
	runSpaceCluster(t, o, func(c spaceCluster) {
		c.learner.SetDiskSize(c.learner.Disk.Used() + 8<<20)
		c.Sleep(2 * time.Second)
		c.putLargeValues(45)
		c.learner.AwaitLog("the disk has no room for them")
		c.learner.SetDiskSize(0)
		c.awaitMetric("paxos_stored_limit_bytes", func(v float64) bool { return v > 0 })
	})
}
