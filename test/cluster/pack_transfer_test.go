//go:build full

package cluster

import (
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	"paxos/paxos"
	"paxos/test/support/testcluster"
	"paxos/test/support/testutil"
)

var packTransferFlags = []string{"--values=disk", "--snapshot-bytes=131072"}

func largeValue(key int) string { return fmt.Sprintf("%04000d", key) }

func putLargeKeys(c *testcluster.Cluster, from, to int) {
	for key := from; key < to; key++ {
		c.Await("a put", func() error {
			return c.With(paxos.ClientRole)[0].Put(fmt.Sprint("k", key), largeValue(key)).Err()
		})
	}
}

func awaitLargeKeys(c *testcluster.Cluster, h *testcluster.Host, keys int) {
	for key := range keys {
		c.Await("a read at "+h.Name, func() error {
			return h.Do(paxos.LearnerRole, fmt.Sprint("GET /kv/k", key), "").Want(http.StatusOK, largeValue(key))
		})
	}
}

// fillPacks writes enough keys into a store on disk that the first slots are truncated.
func fillPacks(c *testcluster.Cluster) {
	c.Until("a root is saved", func() bool {
		putLargeKeys(c, 0, 1)
		return strings.Contains(fmt.Sprint(c.With(paxos.LearnerRole)[0].Disk.Files()), ".root")
	})
	putLargeKeys(c, 0, 40)
	c.Sleep(2 * time.Second)
}

func removePacks(t *testing.T, h *testcluster.Host) {
	for _, name := range h.Disk.Files() {
		if strings.HasSuffix(name, ".pack") || strings.HasSuffix(name, ".twin") {
			testutil.Must(t, h.Disk.Remove(name))
		}
	}
}

func TestPackTransferIsNeededOnlyAfterALongOutage(t *testing.T) {
	o := testcluster.Options{Machines: 3, Flags: packTransferFlags}
	testcluster.Run(t, o, func(t *testing.T, c *testcluster.Cluster) {
		fillPacks(c)
		h := c.Host("m3")
		h.PowerOff()
		putLargeKeys(c, 40, 54)
		h.Start()
		awaitLargeKeys(c, h, 54)
		if strings.Contains(h.Log(), "fetched the state") {
			t.Fatal("the learner fetched the whole state after a short outage")
		}
		h.Stop()
		removePacks(t, h)
		putLargeKeys(c, 54, 100)
		for _, other := range []*testcluster.Host{c.Host("m1"), c.Host("m2")} {
			other.Stop() // its learner has the whole log in memory
			other.Start()
		}
		h.Start()
		putLargeKeys(c, 100, 120)
		h.AwaitLog("fetched the state")
		h.PowerOff()
		h.Start()
		awaitLargeKeys(c, h, 120)
	})
}

func TestPackTransferRepairsALearnerWithMissingPacks(t *testing.T) {
	testcluster.Run(t, testcluster.Options{Flags: packTransferFlags}, func(t *testing.T, c *testcluster.Cluster) {
		fillPacks(c)
		h, other := c.Host("learner1"), c.Host("learner2")
		other.Stop()
		h.Stop()
		removePacks(t, h)
		h.Start()
		const why = "damaged or missing"
		for _, request := range []string{"GET /kv/k1?consistency=stale", "GET /snapshot"} {
			c.Await(request, func() error { return h.Do(h.Role, request, "").Want(http.StatusServiceUnavailable, why) })
		}
		c.Await("health", func() error { return h.Do(h.Role, "GET /health", "").Want(http.StatusOK, why) })
		c.Until("explain gives its advice", func() bool {
			return strings.Contains(c.Paxosctl("explain").String(), "keep the directory of learner1")
		})
		c.Until("recover names the damage", func() bool {
			return strings.Contains(c.Paxosctl("recover", "--without", "learner2").String(), "DAMAGED")
		})
		other.Start()
		awaitLargeKeys(c, h, 40)
	})
}
