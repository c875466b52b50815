//go:build full

package replica_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"paxos/paxos"
	"paxos/replica"
	"paxos/test/support/testutil"
)

func TestReplicasStartAtTheNewestVersion(t *testing.T) {
	t.Parallel()
	for name, method := range map[string]struct {
		replicas int
		create   func(*testing.T, diskCluster) error
	}{
		"by itself": {1, func(*testing.T, diskCluster) error { return nil }},
		"Init": {3, func(t *testing.T, c diskCluster) error {
			return c.replica(0).Init(timeoutCtx(t, time.Minute))
		}},
		"InitFrom": {3, func(t *testing.T, c diskCluster) error {
			return c.replica(0).InitFrom(timeoutCtx(t, time.Minute), snapshotOf(t, diskContents{Index: 1}))
		}},
	} {
		for _, after := range []time.Duration{0, time.Hour} {
			t.Run(fmt.Sprint(name, ", ", after), func(t *testing.T) {
				t.Parallel()
				o := withReplicas(method.replicas, fmt.Sprint("--raise-after=", after))
				o.Stopped = true
				runOnDisk(t, o, func(t *testing.T, c diskCluster) {
					c.Start()
					testutil.Must(t, method.create(t, c))
					propose(t, c.replica(0), "a")
					status, err := c.replica(0).Status(timeoutCtx(t, time.Minute))
					if err != nil || status.Version != int(paxos.Reads) {
						t.Errorf("after the first command, the version is %d; error: %v", status.Version, err)
					}
				})
			})
		}
	}
}

func TestOpenOfAnExposedReplicaNeedsInsecure(t *testing.T) {
	t.Parallel()
	runOnDisk(t, withReplicas(1), func(t *testing.T, c diskCluster) {
		propose(t, c.replica(0), "a")
		h := c.Hosts[0]
		h.Stop()
		h.Flags = []string{"--bind=0.0.0.0"}
		h.Start()
		if err := h.Wait(); err == nil || !strings.Contains(err.Error(), "GossipKey, or else Config.Insecure") {
			t.Errorf("Open = %v, want an error with both ways out", err)
		}
		h.Configure = func(c *replica.Config) { c.Insecure = true }
		c.Start()
		propose(t, c.replica(0), "b")
	})
}
