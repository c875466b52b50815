package foreign

import (
	"context"
	"os/exec"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"

	"paxos/client"
	"paxos/internal/cluster/local"
	"paxos/paxos"
	"paxos/test/support/harness"
	"paxos/test/support/ports"
	"paxos/test/support/testutil"
)

// waitTimeout is how long a test waits for a process.
const waitTimeout = 2 * time.Minute

func timeoutContext(t testing.TB) context.Context {
	ctx, cancel := context.WithTimeout(t.Context(), waitTimeout)
	t.Cleanup(cancel)
	return ctx
}

// startCluster starts a local cluster that stops when the test ends. It fails unless the client services themselves
// listen on the etcd and Consul ports, so that no test writes to an unrelated server on such a port.
func startCluster(t testing.TB, o local.Options) *local.Cluster {
	t.Helper()
	o.Dir, o.Program, o.Attached = harness.Dir(t), []string{buildProgram(t, "paxosctl"), "node"}, true
	c := harness.New(t, o)
	c.BootReady(waitTimeout)
	c.WaitVersion(timeoutContext(t))
	for _, n := range c.NodesWithRole(paxos.ClientRole) {
		requireListeners(t, c.Cluster, n.ID, n.Etcd, n.Consul)
	}
	return c.Cluster
}

// requireListeners fails the test unless node id reports that it listens on these addresses for etcd's and Consul's
// API.
func requireListeners(t testing.TB, c *local.Cluster, id paxos.NodeID, etcd, consul string) {
	t.Helper()
	health, err := c.Health(timeoutContext(t), id)
	testutil.Must(t, err)
	open := map[client.Listener]bool{}
	for _, l := range health.Listeners {
		open[l] = true
	}
	if !open[client.Listener{API: "etcd", Address: etcd}] || !open[client.Listener{API: "consul", Address: consul}] {
		t.Fatalf("%s must listen on %s and %s, but listens on %+v: free these ports", id, etcd, consul,
			health.Listeners)
	}
}

func connectEtcd(t *testing.T, endpoints ...string) *clientv3.Client {
	t.Helper()
	c, err := clientv3.New(clientv3.Config{Endpoints: endpoints, Logger: zap.NewNop()})
	testutil.Must(t, err)
	t.Cleanup(func() { testutil.Must(t, c.Close()) })
	return c
}

// startEtcd starts a real etcd on a data directory, and returns its address. It ends with the test.
func startEtcd(t *testing.T, data string) string {
	t.Helper()
	address, _ := startEtcdBinary(t, buildProgram(t, "etcd"), data, "--unsafe-no-fsync")
	c, ctx := connectEtcd(t, address), timeoutContext(t)
	for ; ; time.Sleep(50 * time.Millisecond) { // etcd reports its storage version shortly after it starts to answer
		status, err := c.Status(ctx, address)
		if err != nil {
			t.Fatalf("etcd does not answer: %v", err)
		}
		if status.Leader != 0 && status.StorageVersion != "" {
			return address
		}
	}
}

// startEtcdBinary starts the etcd at path, and returns its address and a function that stops it cleanly.
func startEtcdBinary(t *testing.T, path, data string, flags ...string) (address string, stop func()) {
	address, peer := ports.Free(t), "http://"+ports.Free(t)
	cmd := exec.Command(path, append(flags, "--name", "client1", "--data-dir", data,
		"--listen-client-urls", "http://"+address, "--advertise-client-urls", "http://"+address,
		"--listen-peer-urls", peer, "--initial-advertise-peer-urls", peer, "--initial-cluster", "client1="+peer)...)
	cmd.Env = []string{}
	return address, startDaemon(t, cmd).stop
}
