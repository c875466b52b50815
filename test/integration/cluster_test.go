//go:build full

package integration

import (
	"context"
	"fmt"
	"os"
	"strings"
	"testing"

	"paxos/internal/cluster/local"
	"paxos/internal/ctl"
	"paxos/paxos"
	"paxos/test/support/harness"
	"paxos/test/support/ports"
	"paxos/test/support/testutil"
)

// paxosctlPath is this test binary, which acts as paxosctl. So nothing is built while the tests run, the nodes have the
// race detector if the tests have it, and a cached result never outlives a change of the product.
var paxosctlPath string

func TestMain(m *testing.M) {
	if len(os.Args) > 1 && !strings.HasPrefix(os.Args[1], "-") {
		os.Exit(ctl.Main(os.Args, ctl.Streams{In: os.Stdin, Out: os.Stdout, Err: os.Stderr}))
	}
	var err error
	if paxosctlPath, err = os.Executable(); err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
	os.Exit(m.Run())
}

// viaShellScript returns a local.Options.Program that starts each node through a shell script. The script gets the
// whole command line as its arguments; "$5" is the node's id.
func viaShellScript(script string) []string {
	return []string{"sh", "-c", script, "sh", paxosctlPath, "node"}
}

// cluster is a running cluster, with helpers to inject faults and check the results.
type cluster struct {
	*harness.Cluster
	t *testing.T
}

// startCluster starts a new cluster of ten nodes and waits for a leader.
func startCluster(t *testing.T, args ...string) *cluster {
	t.Helper()
	return startClusterWith(t, local.Options{Args: args})
}

// startClusterWith starts a cluster with the given options, initialises it, and waits for a leader. The test's seed
// decides whether it has TLS and users.
func startClusterWith(t *testing.T, o local.Options) *cluster {
	t.Helper()
	o.TLS = testutil.Secure(t)
	c := startClusterAsGiven(t, o)
	if o.TLS {
		c.enableUsers("")
	}
	return c
}

// startClusterAsGiven is like startClusterWith, but does not add TLS and users at random.
func startClusterAsGiven(t *testing.T, o local.Options) *cluster {
	t.Helper()
	c := newCluster(t, o)
	c.Boot(testutil.Patience)
	c.connect()
	c.leader()
	return c
}

// newCluster returns a cluster that is not started yet.
func newCluster(t *testing.T, o local.Options) *cluster {
	t.Helper()
	if o.PortOffset = ports.Offset(t); o.Program == nil {
		o.Program = []string{paxosctlPath, "node"}
	}
	return &cluster{Cluster: harness.New(t, o), t: t}
}

func (c *cluster) must(err error) {
	c.t.Helper()
	if err != nil {
		c.t.Fatal(err)
	}
}

func (c *cluster) leader() paxos.NodeID {
	c.t.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), testutil.Patience)
	defer cancel()
	id, err := c.WaitLeader(ctx)
	c.must(err)
	return id
}
