package integration

import (
	"context"
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"paxos/client"
	"paxos/internal/cluster/local"
	"paxos/internal/ctl"
	"paxos/paxos"
	"paxos/test/support/harness"
	"paxos/test/support/history"
	"paxos/test/support/ports"
)

// program is this test binary, which acts as paxosctl. So nothing is built while the tests run, the nodes have the race
// detector if the tests have it, and a cached result never outlives a change of the product.
var program string

func TestMain(m *testing.M) {
	if len(os.Args) > 1 && !strings.HasPrefix(os.Args[1], "-") {
		os.Exit(ctl.Main(os.Args, ctl.Streams{In: os.Stdin, Out: os.Stdout, Err: os.Stderr}))
	}
	var err error
	if program, err = os.Executable(); err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
	os.Exit(m.Run())
}

// through returns a local.Options.Program that starts each node through a shell script. The script gets the whole
// command line as its arguments; "$5" is the node's id.
func through(script string) []string { return []string{"sh", "-c", script, "sh", program, "node"} }

// cluster is a running cluster and what a test needs to break and judge it.
type cluster struct {
	*harness.Cluster
	t             *testing.T
	authorization string // of the user, "" while the store needs none
}

// long reports whether the long forms are asked for.
func long() bool { return os.Getenv("PAXOS_LONG") != "" }

// start brings up a fresh cluster of ten and waits for a leader.
func start(t *testing.T, args ...string) *cluster {
	t.Helper()
	return bootAs(t, local.Options{Args: args})
}

// allSecure reports whether the tests that do not choose are to run with TLS and users.
func allSecure() bool { return os.Getenv("PAXOS_SECURE") != "" }

// bootAs starts a cluster with other options than usual, initialises it, and
// waits for a leader.
func bootAs(t *testing.T, o local.Options) *cluster {
	t.Helper()
	o.TLS = allSecure()
	c := bootExactly(t, o)
	if o.TLS {
		c.enableUsers("")
	}
	return c
}

// bootExactly is bootAs whatever PAXOS_SECURE says.
func bootExactly(t *testing.T, o local.Options) *cluster {
	t.Helper()
	c := newCluster(t, o)
	c.Boot(30 * time.Second)
	c.connect()
	c.leader()
	return c
}

// newCluster returns a cluster that is not started yet.
func newCluster(t *testing.T, o local.Options) *cluster {
	t.Helper()
	if o.PortOffset = ports.Offset(t); o.Program == nil {
		o.Program = []string{program, "node"}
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
	ctx, cancel := context.WithTimeout(context.Background(), 30*time.Second)
	defer cancel()
	id, err := c.WaitLeader(ctx)
	c.must(err)
	return id
}

const (
	acknowledged = history.Acknowledged
	refused      = history.Refused
	unknown      = history.Unknown
)

// sendTimeout is the timeout that sends ask the client service for.
const sendTimeout = "1500ms"

// alive fails if a process ended that nobody stopped.
func (c *cluster) alive(except ...paxos.NodeID) {
	c.t.Helper()
	for _, id := range c.IDs("") {
		var h client.Health
		if !slices.Contains(except, id) && !c.Get(id, "/health", &h) {
			c.t.Errorf("%s does not answer", id)
		}
	}
}

// senders starts n workers that send values through all client services in turn.
func (c *cluster) senders(h *history.History, n int) *harness.Load {
	load, clients := harness.NewLoad(c.t), c.IDs(paxos.ClientRole)
	for i := range n {
		load.Go(func(turn int) error {
			c.SendNext(h, clients[(i+turn)%len(clients)], sendTimeout)
			return nil
		})
	}
	return load
}

// sendOne sends the next value of h, and reports whether it was acknowledged.
func (c *cluster) sendOne(h *history.History, id paxos.NodeID) bool {
	fate, _ := c.SendNext(h, id, sendTimeout)
	return fate == acknowledged
}

// settleAndJudge checks the learners' logs against h. They have a bound of 10 s to agree.
func (c *cluster) settleAndJudge(h *history.History) {
	c.t.Helper()
	c.CheckLog(h, 5*10*time.Second)
}
