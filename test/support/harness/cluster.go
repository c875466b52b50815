package harness

import (
	"context"
	"net/http"
	"testing"
	"time"

	"paxos/internal/cluster/local"
	"paxos/test/support/testutil"
)

// Cluster is a local cluster that ends with its test.
type Cluster struct {
	*local.Cluster
	API
	Options local.Options
}

// New returns a cluster without starting it. The caller sets o.Program and o.PortOffset; o.Dir defaults to a temporary
// directory. When the test ends, the nodes are killed, and their logs are printed if it failed.
func New(t testing.TB, o local.Options) *Cluster {
	t.Helper()
	if o.Dir == "" {
		o.Dir = t.TempDir()
	}
	o.Attached = true
	o.AcceptorArgs = append(DiskFlags(o.Dir), o.AcceptorArgs...)
	c := &Cluster{API: NewAPI(t, http.DefaultClient, nil)}
	c.SetOptions(o)
	t.Cleanup(func() {
		if err := c.Kill(); err != nil {
			t.Error(err)
		}
		if t.Failed() {
			for _, id := range c.IDs("") {
				t.Logf("%s:\n%s", id, tail(c.LogFile(id)))
			}
		}
	})
	return c
}

// SetOptions changes which nodes the cluster has, and how they are started. It does not affect running nodes.
func (c *Cluster) SetOptions(o local.Options) {
	c.t.Helper()
	next, err := local.New(o)
	testutil.Must(c.t, err)
	c.Cluster, c.Options, c.nodes, c.secure = next, o, next.Nodes(), o.TLS
}

// Boot starts all nodes, waits until they answer, and initialises the cluster if it is new. It writes nothing to the
// store, and does not wait for a leader.
func (c *Cluster) Boot(limit time.Duration) {
	c.t.Helper()
	fresh, err := c.Fresh()
	testutil.Must(c.t, err, c.Start())
	ctx, cancel := context.WithTimeout(c.t.Context(), limit)
	defer cancel()
	testutil.Must(c.t, c.WaitAnswering(ctx, nil))
	if fresh {
		_, err := c.Initialise(ctx, nil)
		testutil.Must(c.t, err)
	}
}

// BootReady is Boot, and then waits until each client service has answered a write and a read.
func (c *Cluster) BootReady(limit time.Duration) {
	c.t.Helper()
	ctx, cancel := context.WithTimeout(c.t.Context(), limit)
	defer cancel()
	c.Boot(limit)
	_, err := c.WaitReady(ctx, nil)
	testutil.Must(c.t, err)
}
