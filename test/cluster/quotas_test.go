//go:build full

package cluster

import (
	"fmt"
	"net/http"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"

	"paxos/client"
	"paxos/internal/base/budget"
	"paxos/internal/base/exit"
	"paxos/paxos"
	"paxos/test/support/testcluster"
)

func TestQuotaIsTheSameThroughAllAPIs(t *testing.T) {
	runWithoutTLS(t, func(t *testing.T, c *driver) {
		h, large := c.host("m1"), strings.Repeat("v", 5000)
		c.mustCtl("quota set secret/ 6KiB --label b")
		c.must(h.Put("secret/first", large).Err())
		c.must(h.Put("secret/k", large).Want(http.StatusInsufficientStorage, "the quota b allows"))
		c.must(h.Consul("PUT /v1/kv/secret/k", large).Want(http.StatusInternalServerError, "the quota b allows"))
		c.wantOutput("put secret/k "+large, exit.Unavailable, "the quota b allows", "paxosctl usage")
		conn := h.Etcd()
		_, err := pb.NewKVClient(conn).Put(t.Context(), &pb.PutRequest{Key: []byte("secret/k"), Value: []byte(large)})
		alarms, _ := pb.NewMaintenanceClient(conn).Alarm(t.Context(), &pb.AlarmRequest{})
		if rpctypes.Error(err) != rpctypes.ErrNoSpace || alarms == nil || len(alarms.Alarms) > 0 {
			t.Errorf("etcd's put fails with %v, and the alarms are %v", err, alarms)
		}
		c.must(h.Put("other", large).Err())

		c.cluster.Sleep(time.Second)
		c.wantOutput("explain", exit.OK, "the quota b of secret/ is 86 % used")
		c.wantOutput("quota list", exit.OK, "86 %", "5.2 KiB of 6.0 KiB")
		c.wantOutput("usage", exit.OK, "secret/", "other", "total of 2 names")
		if ratio := h.Metric(paxos.LearnerRole, "paxos_quota_used_ratio"); ratio < 0.86 || ratio > 0.87 {
			t.Errorf("the metric is %v", ratio)
		}
		for _, route := range []string{"/health", "/metrics", "/view-logs", "/slots"} {
			if body := h.Do(paxos.LearnerRole, "GET "+route, "").Body; strings.Contains(body, "secret") {
				t.Errorf("%s shows the prefix: %s", route, body)
			}
		}
	})
}

func TestQuotaCommandsRefuseBadInput(t *testing.T) {
	runWithoutTLS(t, func(_ *testing.T, c *driver) {
		c.mustCtl("quota set /b/ 1MB")
		for _, line := range []string{"quota set /c/ much", "quota set /c/ 2", "quota set /c/ 1MB --label a/b",
			"quota set /c/ 9EiB", "quota set /c/ 1,5GiB", "user add c --no-password --quota 1MB", "usage a b",
			"slow --limit 0"} {
			c.wantOutput(line, exit.Usage)
		}
		c.wantOutput("quota set /b/c/ 1MB", exit.Conflict, `overlaps the quota of "/b/"`)
		c.wantOutput("quota remove /c/", exit.NotFound, "has no quota")
		c.wantOutput("user add c --no-password --prefix /b/c/ --quota 1MB", exit.Conflict, "overlaps")
		c.wantOutput("user add c --no-password --prefix /b/ --quota 2MB", exit.Conflict, "has a quota of")
		c.wantOutput("user get c", exit.NotFound)
	})
}

func TestResizedQuotaKeepsItsLimitOnKeys(t *testing.T) {
	runWithoutTLS(t, func(_ *testing.T, c *driver) {
		c.mustCtl("quota set b/ 1MiB --keys 1")
		c.mustCtl("quota set b/ 2MiB")
		c.mustCtl("user add b --no-password --prefix b/ --quota 3MiB --replace")
		c.wantOutput("quota list", exit.OK, "of 3.0 MiB", "0 of 1")
	})
}

func TestQuotasAreInABackup(t *testing.T) {
	runWithoutTLS(t, func(t *testing.T, c *driver) {
		file := filepath.Join(t.TempDir(), "backup")
		c.mustCtl("quota set b/ 1KiB --keys 1")
		c.mustCtl("put b/1 v")
		c.mustCtl("backup " + file)
		c.stop("m1", "m2", "m3")
		for _, h := range c.cluster.Hosts {
			h.Wipe()
		}
		c.start()
		c.mustCtl("restore " + file)
		c.wantOutput("put b/2 v", exit.Unavailable, "allows 1 keys")
	})
}

// The store has room for about three of the values that b writes in each second, and --history-revisions is low.
func TestChurnUnderAQuotaLeavesOthersAMinuteOfHistory(t *testing.T) {
	o := testcluster.Options{Machines: 1,
		Flags: []string{"--state-limit-bytes=8000000", "--history-revisions=20", "--values=memory"}}
	runWithDriver(t, o, func(t *testing.T, c *driver) {
		h, value, end := c.host("m1"), strings.Repeat("v", 50_000), time.Now().Add(100*time.Second)
		c.mustCtl("quota set a/ 1MiB")
		c.mustCtl("quota set b/ 1MiB")
		c.must(h.Put("b/k", value+value).Err()) // now the learner states its limit
		c.cluster.Sleep(time.Second)
		var churning sync.WaitGroup
		defer churning.Wait()
		for range 3 {
			churning.Go(func() {
				for time.Now().Before(end) {
					if r := h.Put("b/k?timeout=30s", value); r.Err() != nil {
						t.Errorf("b's write is not merely slowed: %v", r)
						return
					}
				}
			})
		}
		var revisions []paxos.Number
		for ; time.Now().Before(end); c.cluster.Sleep(5 * time.Second) {
			var written client.Written
			c.must(h.Put("a/k?timeout=200ms", "v").Decode(&written))
			revisions = append(revisions, written.Revision)
			c.must(h.Get(fmt.Sprint("a/k?revision=", revisions[max(len(revisions)-13, 0)])).Err())
		}
		c.must(h.Get(fmt.Sprint("a/k?revision=", revisions[0])).Want(http.StatusGone, ""))
		c.wantOutput("slow -o json", exit.OK, `"cause": "turn"`, `"b/k"`)
	})
}

func TestExplainNamesWhatFillsTheStore(t *testing.T) {
	o := testcluster.Options{Machines: 1, Flags: []string{"--state-limit-bytes=1000000", "--history-bytes=0",
		"--values=memory"}}
	runWithDriver(t, o, func(_ *testing.T, c *driver) {
		c.mustCtl("put /a/k v")
		for c.host("m1").Put("%2Fb/k", strings.Repeat("v", 100_000)).Err() == nil {
			c.cluster.Sleep(time.Second)
		}
		c.wantOutput("explain", exit.Unavailable, "% of the store is history; the largest prefixes are /b/ (99 %), /a/")
	})
}

func TestTenantGetsAConnectionWhileAnotherHoldsAll(t *testing.T) {
	runWithDriver(t, testcluster.Options{Machines: 1, Memory: 32 << 20, Flags: []string{"--max-connections=5000"}},
		func(t *testing.T, c *driver) {
			h, password := c.host("m1"), " --new-password-file "+c.passwordFile("secret")
			for _, line := range []string{"user add root" + password, "user grant-role root root",
				"user add a --prefix a/" + password, "user add b --prefix b/" + password, "auth enable"} {
				c.mustCtl(line)
			}
			a, b := "Authorization: "+client.Basic("a", "secret"), "Authorization: "+client.Basic("b", "secret")
			for h.Consul("PUT /v1/kv/b/k", "v", b, "Connection: close").Err() == nil {
				conn, err := c.cluster.Dial(t.Context(), "tcp", h.Address(testcluster.ConsulPort))
				c.must(err)
				t.Cleanup(func() { _ = conn.Close() })
				_, err = fmt.Fprintf(conn, "GET /v1/kv/b/k HTTP/1.1\r\nHost: %s\r\n%s\r\n\r\n", h.IP, b)
				c.must(err)
				c.cluster.Sleep(time.Millisecond)
			}
			c.must(h.Do(paxos.ClientRole, "PUT /kv/a/k", "v", a).Err())
			c.must(h.Consul("PUT /v1/kv/a/k", "v", a).Err())
			c.must(h.Request(testcluster.EtcdPort, "POST /v3/kv/put", `{"key":"YS9r"}`, a).Err())
		})
}

func TestTenantsListsArePacedOnlyInAStoreWithQuotas(t *testing.T) {
	runWithDriver(t, testcluster.Options{Machines: 1}, func(t *testing.T, c *driver) {
		h, password := c.host("m1"), " --new-password-file "+c.passwordFile("secret")
		for n := range 4 {
			c.must(h.Put(fmt.Sprint("b/", n), strings.Repeat("v", 500_000)).Err())
		}
		for _, line := range []string{"user add root" + password, "user grant-role root root",
			"user add b --prefix b/" + password, "auth enable"} {
			c.mustCtl(line)
		}
		as := func(user string) string { return "Authorization: " + client.Basic(user, "secret") }
		expect := func(user string, wantPaced bool) {
			t.Helper()
			var page client.Keys
			before := budget.TenantReads()
			c.must(h.Do(paxos.ClientRole, "GET /kv/b/?prefix", "", as(user)).Decode(&page))
			if isWhole := len(page.Keys) == 4; isWhole == wantPaced || wantPaced && budget.TenantReads() == before {
				t.Errorf("a page of %s has %d keys, and took %d paced reads", user, len(page.Keys),
					budget.TenantReads()-before)
			}
		}
		expect("b", false)
		c.must(h.Do(paxos.ClientRole, "PUT /quotas/b/", `{"bytes":"10000000"}`, as("root")).Err())
		expect("root", false)
		expect("b", true)
	})
}
