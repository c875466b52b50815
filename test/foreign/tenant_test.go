package foreign

import (
	"fmt"
	"os"
	"path/filepath"
	"sync/atomic"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"paxos/internal/cluster/local"
	"paxos/paxos"
	"paxos/test/support/harness"
	"paxos/test/support/ports"
	"paxos/test/support/testutil"
)

func passwordFile(t *testing.T, user string) string {
	file := filepath.Join(t.TempDir(), "password")
	testutil.Must(t, os.WriteFile(file, []byte(passwordOf(user)), 0o600))
	return file
}

// addTenants gives each name a user, a prefix and a quota, and enables users. It returns the tenants' clients.
func (m *migration) addTenants(cluster *local.Cluster, names ...string) (tenants []*clientv3.Client) {
	address := cluster.NodesWithRole(paxos.ClientRole)[0].Etcd
	for _, name := range names {
		mustOutput(m.t, buildProgram(m.t, "paxosctl"), "user", "add", name, "--prefix", "/"+name+"/",
			"--quota", "64MiB", "--new-password-file", passwordFile(m.t, name), "--data", cluster.Dir())
	}
	c := connectEtcd(m.t, address)
	m.must(c.UserAdd(m.ctx, "root", passwordOf("root")))
	m.must(c.UserGrantRole(m.ctx, "root", "root"))
	m.must(c.AuthEnable(m.ctx))
	for _, name := range names {
		tenant, err := m.login(clientConfig(address, name))
		testutil.Must(m.t, err)
		tenants = append(tenants, tenant)
	}
	return tenants
}

// This test follows "Move a tenant in from etcd" in docs/guides/sharing.md.
func TestTenantMovesInWhileAnotherWrites(t *testing.T) {
	const keys, ttl = 5000, 5
	paxosctl, oldAddress := buildProgram(t, "paxosctl"), startEtcd(t, harness.Dir(t))
	cluster := startCluster(t, local.Options{Machines: 3, PortOffset: ports.Offset(t)})
	m, old := &migration{t: t, ctx: timeoutContext(t)}, connectEtcd(t, oldAddress)
	tenants := m.addTenants(cluster, "team-a", "team-b")
	a, b := tenants[0], tenants[1]

	for n := range keys {
		m.must(old.Put(m.ctx, fmt.Sprint("/registry/pods/", n), "pod"))
	}
	lease, err := old.Grant(m.ctx, ttl)
	testutil.Must(t, err)
	last, err := old.Put(m.ctx, "/registry/leader", "b", clientv3.WithLease(lease.ID))
	testutil.Must(t, err)
	snapshot := saveSnapshot(t, clientv3.Config{Endpoints: []string{oldAddress}})

	first, err := a.Put(m.ctx, "/team-a/counter", "start")
	testutil.Must(t, err)
	updates := a.Watch(m.ctx, "/team-a/", clientv3.WithPrefix(), clientv3.WithRev(first.Header.Revision+1))
	var written atomic.Int64
	load := harness.NewLoad(t)
	load.Go(func(n int) error {
		defer written.Add(1)
		_, err := a.Put(m.ctx, "/team-a/counter", fmt.Sprint(n))
		return err
	})
	t.Log(mustOutput(t, paxosctl, "import", snapshot, "--prefix", "/registry/", "--to-prefix", "/team-b/",
		"--user", "root", "--password-file", passwordFile(t, "root"), "--data", cluster.Dir()))

	resumed := <-b.Watch(m.ctx, "/team-b/", clientv3.WithPrefix(), clientv3.WithRev(last.Header.Revision+1))
	if resumed.CompactRevision == 0 {
		t.Errorf("a watcher from before the move gets %+v, want a compaction", resumed)
	}
	for end := time.Now().Add(2 * ttl * time.Second); time.Now().Before(end); time.Sleep(time.Second) {
		m.must(b.KeepAliveOnce(m.ctx, lease.ID))
	}
	load.Stop()
	listed, err := b.Get(m.ctx, "/team-b/", clientv3.WithPrefix())
	testutil.Must(t, err)
	if len(listed.Kvs) != keys+1 || listed.Kvs[0].Lease != int64(lease.ID) {
		t.Errorf("%d keys, the first is %v; want %d, and lease %d", len(listed.Kvs), listed.Kvs[0], keys+1, lease.ID)
	}
	requireCount(t, updates, written.Load())
	t.Logf("the other tenant made %d writes, and its watcher got each one", written.Load())
}

// requireCount fails the test unless a watch reports the values 0, 1, 2 and so on, up to count-1.
func requireCount(t *testing.T, updates clientv3.WatchChan, count int64) {
	for next := int64(0); next < count; {
		response := <-updates
		if len(response.Events) == 0 {
			t.Fatalf("the watch ends before value %d of %d: %+v", next, count, response)
		}
		for _, event := range response.Events {
			if string(event.Kv.Value) != fmt.Sprint(next) {
				t.Fatalf("the watcher gets %s, want %d", event.Kv.Value, next)
			}
			next++
		}
	}
}
