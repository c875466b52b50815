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

func TestInitOfExposedReplicasNeedsInsecure(t *testing.T) {
	t.Parallel()
	o := withReplicas(3, "--bind=0.0.0.0")
	o.Stopped = true
	runOnDisk(t, o, func(t *testing.T, c diskCluster) {
		c.Start()
		for _, err := range []error{c.replica(0).Init(timeoutCtx(t, time.Minute)),
			c.replica(0).InitFrom(timeoutCtx(t, time.Minute), snapshotOf(t, diskContents{Index: 1}))} {
			if err == nil || !strings.Contains(err.Error(), "Config.Insecure") {
				t.Errorf("a new cluster: %v", err)
			}
		}
		for _, h := range c.Hosts {
			h.Stop()
			h.Configure = func(c *replica.Config) { c.Insecure = true }
		}
		c.Start()
		testutil.Must(t, c.replica(0).Init(timeoutCtx(t, time.Minute)))
	})
}
