//go:build full

package cluster

import (
	"strings"
	"sync"
	"testing"
	"time"

	"paxos/internal/store"
	"paxos/test/support/testcluster"
)

// A read of several keys queues behind an equal read that is in flight. The clock is simulated.
func TestOverlappingReadsWaitOutAnOutageOnce(t *testing.T) {
	testcluster.Run(t, testcluster.Options{Machines: 3}, func(t *testing.T, c *testcluster.Cluster) {
		c.Leader()
		c.Hosts[1].Kill()
		c.Hosts[2].Kill()
		var readers sync.WaitGroup
		for range 3 {
			readers.Go(func() {
				began := time.Now()
				r := c.Hosts[0].Consul("GET /v1/kv/a?recurse", "")
				if took := time.Since(began); took > store.RetryLimit+time.Second ||
					!strings.Contains(r.Body, "No cluster leader") {
					t.Errorf("after %v: %v", took, r)
				}
			})
			c.Sleep(2 * time.Second)
		}
		readers.Wait()
	})
}
