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

// patience is how long a test waits for a process.
const patience = 2 * time.Minute

func patient(t testing.TB) context.Context {
	ctx, cancel := context.WithTimeout(t.Context(), patience)
	t.Cleanup(cancel)
	return ctx
}

// startCluster starts a local cluster, which ends with the test. It fails unless the client services themselves have
// the ports of their front ends: no test may write to a stranger who has one.
func startCluster(t testing.TB, o local.Options) *local.Cluster {
	t.Helper()
	o.Dir, o.Program, o.Attached = harness.Dir(t), []string{program(t, "paxosctl"), "node"}, true
	c := harness.New(t, o)
	c.BootReady(patience)
	c.WaitVersion(patient(t))
	for _, n := range c.Of(paxos.ClientRole) {
		requireListeners(t, c.Cluster, n.ID, n.Etcd, n.Consul)
	}
	return c.Cluster
}

func requireListeners(t testing.TB, c *local.Cluster, id paxos.NodeID, etcd, consul string) {
	t.Helper()
	health, err := c.Health(patient(t), id)
	testutil.Must(t, err)
	open := map[client.Listener]bool{}
	for _, l := range health.Listeners {
		open[l] = true
	}
	if !open[client.Listener{API: "etcd", Address: etcd}] || !open[client.Listener{API: "consul", Address: consul}] {
		t.Fatalf("%s must have %s and %s, and has %+v: stop whoever has them", id, etcd, consul, health.Listeners)
	}
}

func connect(t *testing.T, endpoints ...string) *clientv3.Client {
	t.Helper()
	c, err := clientv3.New(clientv3.Config{Endpoints: endpoints, Logger: zap.NewNop()})
	testutil.Must(t, err)
	t.Cleanup(func() { testutil.Must(t, c.Close()) })
	return c
}

// startEtcd starts a real etcd on a data directory, and returns its address. It ends with the test.
func startEtcd(t *testing.T, data string) string {
	t.Helper()
	address, _ := startRelease(t, program(t, "etcd"), data, "--unsafe-no-fsync")
	c, ctx := connect(t, address), patient(t)
	for ; ; time.Sleep(50 * time.Millisecond) { // it tells the version of its storage a moment after it answers
		status, err := c.Status(ctx, address)
		if err != nil {
			t.Fatalf("etcd does not answer: %v", err)
		}
		if status.Leader != 0 && status.StorageVersion != "" {
			return address
		}
	}
}

// startRelease starts any etcd, and returns its address and a function that stops it cleanly.
func startRelease(t *testing.T, path, data string, flags ...string) (address string, stop func()) {
	address, peer := ports.Free(t), "http://"+ports.Free(t)
	cmd := exec.Command(path, append(flags, "--name", "client1", "--data-dir", data,
		"--listen-client-urls", "http://"+address, "--advertise-client-urls", "http://"+address,
		"--listen-peer-urls", peer, "--initial-advertise-peer-urls", peer, "--initial-cluster", "client1="+peer)...)
	cmd.Env = []string{}
	return address, startDaemon(t, cmd).stop
}
