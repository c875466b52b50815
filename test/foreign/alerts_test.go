package foreign

import (
	"context"
	"errors"
	"fmt"
	"net/url"
	"strings"
	"testing"
	"time"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"

	"paxos/internal/cluster/local"
	"paxos/paxos"
	"paxos/test/support/ports"
	"paxos/test/support/testutil"
)

// etcdAlerts are expressions of etcd's monitoring mixin (contrib/mixin in etcd's repository).
var etcdAlerts = [][2]string{
	{"members", `sum(up{job=~".*etcd.*"} == bool 1) without (instance) < ` +
		`((count(up{job=~".*etcd.*"}) without (instance) + 1) / 2)`},
	{"leader", `etcd_server_has_leader{job=~".*etcd.*"} == 0`},
	{"full", `(last_over_time(etcd_mvcc_db_total_size_in_bytes{job=~".*etcd.*"}[5m]) / ` +
		`last_over_time(etcd_server_quota_backend_bytes{job=~".*etcd.*"}[5m])) * 100 > 95`},
}

// startAlertMonitor starts a real Prometheus that scrapes the cluster. The returned function describes the current
// state: how many members are up, and how many series fire for each of etcdAlerts. "up 1, leader 1" means that one
// member is up, and one fires the alert "leader".
func startAlertMonitor(t *testing.T, cluster *local.Cluster) func() string {
	dir, address := t.TempDir(), ports.Free(t)
	var targets []string
	for _, n := range cluster.NodesWithRole(paxos.ClientRole) {
		targets = append(targets, fmt.Sprintf("%q", n.Etcd))
	}
	writeFile(t, dir, "prometheus.yml", "scrape_configs: [{job_name: etcd, scrape_interval: 1s, "+
		"static_configs: [{targets: [%s]}]}]", strings.Join(targets, ", "))
	startDaemon(t, installedCommand(context.Background(), t, dir, "prometheus", "--config.file=prometheus.yml",
		"--storage.tsdb.path=data", "--web.listen-address="+address))
	series := func(expression string) int {
		return strings.Count(fetch("http://"+address+"/api/v1/query?query="+url.QueryEscape(expression)), `"value":`)
	}
	return func() string {
		state := fmt.Sprint("up ", series("up == 1"))
		for _, a := range etcdAlerts {
			if n := series(a[1]); n > 0 {
				state += fmt.Sprint(", ", a[0], " ", n)
			}
		}
		return state
	}
}

// TestAlertsOfEtcd checks that etcd's alerts fire when the quorum is lost or the store is full, and only then.
func TestAlertsOfEtcd(t *testing.T) {
	cluster := startCluster(t, local.Options{PortOffset: ports.Offset(t), Machines: 3,
		Args: []string{"--state-limit-bytes=8388608", "--values=memory"}})
	state := startAlertMonitor(t, cluster)
	waitForStable := func(want string) {
		t.Helper()
		var since time.Time
		eventually(t, want, func() bool {
			if state() != want || since.IsZero() {
				since = time.Now()
			}
			return time.Since(since) > 3*time.Second
		})
	}
	waitForStable("up 3")
	c, ctx, value := connectEtcd(t, cluster.NodesWithRole(paxos.ClientRole)[0].Etcd), timeoutContext(t),
		strings.Repeat("v", 100_000)
	for range 300 { // Old revisions alone must not fire the "full" alert.
		_, err := c.Put(ctx, "same", value)
		testutil.Must(t, err)
	}
	testutil.Must(t, cluster.Kill("m3-client"))
	waitForStable("up 2")
	testutil.Must(t, cluster.Kill("m2-client"))
	waitForStable("up 1, members 1, leader 1")
	testutil.Must(t, cluster.Start("m2-client", "m3-client"))
	waitForStable("up 3")
	// A put that is refused for lack of space may succeed once the history is compacted. If the refusals last, the
	// current keys fill the state.
	keys, lastAccepted := 0, time.Now()
	eventually(t, "the keys fill the state", func() bool {
		for ; ; keys, lastAccepted = keys+1, time.Now() {
			_, err := c.Put(ctx, fmt.Sprint("k", keys), value)
			if errors.Is(err, rpctypes.ErrNoSpace) {
				return time.Since(lastAccepted) > 2*time.Second
			}
			testutil.Must(t, err)
		}
	})
	waitForStable("up 3, full 3")
	_, err := c.Delete(ctx, "k", clientv3.WithPrefix())
	testutil.Must(t, err)
	waitForStable("up 3")
	page := fetch("http://" + cluster.NodesWithRole(paxos.ClientRole)[0].Etcd + "/metrics")
	for _, name := range []string{"etcd_disk_wal_fsync_duration_seconds_count ", "etcd_server_proposals_pending ",
		"process_resident_memory_bytes "} {
		if !strings.Contains(page, "\n"+name) {
			t.Errorf("/metrics lacks %s", name)
		}
	}
}
