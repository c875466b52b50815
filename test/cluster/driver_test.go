//go:build full

package cluster

import (
	"fmt"
	"net/http"
	"path"
	"slices"
	"strings"
	"testing"
	"time"

	"paxos/client"
	"paxos/internal/base/exit"
	"paxos/internal/cluster/local"
	"paxos/paxos"
	"paxos/test/support/harness"
	"paxos/test/support/testcluster"
	"paxos/test/support/testutil"
)

// driverSyncTime is how long a sync takes. Without it, no kill would fall between a write and its sync.
const driverSyncTime = 2 * time.Millisecond

// driver wraps a simulated cluster with helpers to start, stop and query its nodes by id. It also lets the loads and
// checks of package harness work on that cluster.
type driver struct {
	harness.API
	t       *testing.T
	cluster *testcluster.Cluster
}

// tenNodes returns the options of ten separate nodes. The test's random seed decides whether they use TLS.
func tenNodes(flags ...string) testcluster.Options {
	return testcluster.Options{Flags: flags, RandomTLS: true}
}

// threeMachines is like tenNodes, for three machines.
func threeMachines(flags ...string) testcluster.Options {
	return testcluster.Options{Machines: 3, Flags: flags, RandomTLS: true}
}

// runWithDriver is testcluster.Run with a driver. With TLS, the test works as a user who is not root.
func runWithDriver(t *testing.T, o testcluster.Options, test func(*testing.T, *driver)) {
	if o = o.ResolveTLS(t); !o.TLS { // synctest bubbles cannot share the process's password-hashing semaphore
		t.Parallel()
	}
	testcluster.Run(t, o, func(t *testing.T, cluster *testcluster.Cluster) {
		c := newDriver(t, cluster)
		if o.TLS {
			c.EnableUsers(cluster.Client(), "")
		}
		test(t, c)
	})
}

func newDriver(t *testing.T, cluster *testcluster.Cluster) *driver {
	c := &driver{API: harness.NewAPI(t, nil, nil), t: t, cluster: cluster}
	c.Simulated = true
	c.adoptHosts()
	operator := cluster.HTTP.Transport.(*http.Transport).Clone()
	operator.DisableKeepAlives, operator.MaxIdleConnsPerHost = false, 64
	c.Connect(operator, func() []client.Option {
		user := operator.Clone()
		if cluster.Authority != nil {
			user.TLSClientConfig = cluster.Authority.Client()
		}
		return []client.Option{client.WithHTTPClient(&http.Client{Transport: user}),
			client.WithAuthorization(c.Authorization)}
	})
	return c
}

// adoptHosts passes the cluster's current nodes to the harness, and slows their disks.
func (c *driver) adoptHosts() {
	var nodes []local.Node
	for _, role := range paxos.Roles() {
		for _, h := range c.cluster.With(role) {
			h.SetDiskDelay(driverSyncTime)
			nodes = append(nodes, local.Node{ID: h.ID(role), Role: role, Address: h.Address(testcluster.Port(role))})
		}
	}
	c.SetNodes(nodes, c.cluster.Authority != nil)
}

func (c *driver) must(err error) {
	c.t.Helper()
	testutil.Must(c.t, err)
}

func (c *driver) leader() paxos.NodeID { return c.cluster.Leader().ID(paxos.ProposerRole) }

func (c *driver) host(id paxos.NodeID) *testcluster.Host { return c.cluster.Host(string(id)) }

// hosts returns the hosts of these nodes or machines, or else all hosts.
func (c *driver) hosts(ids ...paxos.NodeID) (hosts []*testcluster.Host) {
	if len(ids) == 0 {
		return c.cluster.Hosts
	}
	for _, id := range ids {
		hosts = append(hosts, c.host(id))
	}
	return hosts
}

func (c *driver) start(ids ...paxos.NodeID) {
	for _, h := range c.hosts(ids...) {
		if !h.Running() {
			h.Start()
		}
	}
}

func (c *driver) stop(ids ...paxos.NodeID) {
	for _, h := range c.hosts(ids...) {
		h.Stop()
	}
}

func (c *driver) kill(ids ...paxos.NodeID) {
	for _, h := range c.hosts(ids...) {
		h.Kill()
	}
}

// restartWith kills all hosts, and starts them with further flags.
func (c *driver) restartWith(flags ...string) {
	c.kill()
	for _, h := range c.hosts() {
		h.Flags = append(h.Flags, flags...)
	}
	c.start()
}

// loseDisks kills acceptors or learners, and starts them with empty directories.
func (c *driver) loseDisks(ids ...paxos.NodeID) {
	c.kill(ids...)
	for _, id := range ids {
		c.host(id).Wipe(roleInName(id))
	}
	c.start(ids...)
}

// roleInName returns the role of a node such as learner1 or m1-learner, or "" for a machine.
func roleInName(id paxos.NodeID) paxos.RoleName {
	for _, role := range paxos.Roles() {
		if strings.Contains(string(id), string(role)) {
			return role
		}
	}
	return ""
}

// add starts new nodes or machines, and lets gossip find them. It does not make them members.
func (c *driver) add(names ...paxos.NodeID) {
	for _, name := range names {
		c.cluster.AddHost(string(name), roleInName(name)).Start()
	}
	c.adoptHosts()
	c.cluster.Sleep(2 * time.Second)
}

// remove stops nodes or machines for good.
func (c *driver) remove(names ...paxos.NodeID) {
	for _, name := range names {
		c.stop(name)
		c.cluster.Hosts = c.cluster.Except(c.host(name))
	}
	c.adoptHosts()
}

// files returns the files on a node's host with this extension.
func (c *driver) files(id paxos.NodeID, ext string) []string {
	return slices.DeleteFunc(c.host(id).Disk.Files(), func(name string) bool { return path.Ext(name) != ext })
}

// ctl runs paxosctl, and returns its exit code and all its output.
func (c *driver) ctl(line string) (int, string) {
	got := c.cluster.Paxosctl(strings.Fields(line)...)
	return got.Code, got.Out + got.Err
}

// mustCtl runs paxosctl once, requires exit code 0, and returns the output.
func (c *driver) mustCtl(line string) string {
	c.t.Helper()
	code, out := c.ctl(line)
	if code != exit.OK {
		c.t.Fatalf("paxosctl %s: exit code %d:\n%s", line, code, out)
	}
	return out
}

// awaitCtl repeats a command until it ends with this code and text: the cluster needs a moment to notice a fault.
func (c *driver) awaitCtl(line string, code int, text string) {
	c.t.Helper()
	c.cluster.Within(20*time.Second, "paxosctl "+line, func() error {
		if got, out := c.ctl(line); got != code || !strings.Contains(out, text) {
			return fmt.Errorf("want exit code %d and %q, got %d:\n%s", code, text, got, out)
		}
		return nil
	})
}
