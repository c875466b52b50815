package service_test

import (
	"encoding/json"
	"net/http"
	"testing"

	"paxos/paxos"
	"paxos/test/support/testcluster"
	"paxos/test/support/testutil"
)

// healthIndicators returns, for each health indicator, whether it reports the machine as healthy.
func healthIndicators(m *testcluster.Host) map[string]bool {
	indicators := map[string]bool{
		"systemd":         m.SystemdStatus() == "ready",
		"/machine/readyz": m.Do(paxos.AcceptorRole, "GET /machine/readyz", "").Err() == nil,
		"etcd's /health":  m.Request(testcluster.EtcdPort, "GET /health", "").Err() == nil,
		"etcd's /readyz":  m.Request(testcluster.EtcdPort, "GET /readyz", "").Err() == nil,
		"Consul's leader": m.Consul("GET /v1/status/leader", "").Want(http.StatusOK, `"127.`) == nil,
	}
	for _, role := range paxos.Roles() {
		var h struct {
			Status  string
			Serving bool
		}
		_ = json.Unmarshal([]byte(m.Do(role, "GET /health", "").Body), &h) // no answer counts as unhealthy
		indicators["status of the "+string(role)], indicators["serving at the "+string(role)] = h.Status == "ok",
			h.Serving
	}
	return indicators
}

func TestHealthIndicatorsFollowTheQuorum(t *testing.T) {
	testcluster.Run(t, testcluster.Options{Machines: 3, Stopped: true}, func(t *testing.T, c *testcluster.Cluster) {
		m1, m2, m3 := c.Host("m1"), c.Host("m2"), c.Host("m3")
		probe := func(headers ...string) testcluster.Response {
			return m1.Do(paxos.ClientRole, "GET /machine/readyz", "", headers...)
		}
		wantHealthy := func(healthy bool) {
			t.Helper()
			c.Sleep(testcluster.SettleTime) // the cluster is idle
			for indicator, got := range healthIndicators(m1) {
				if got != healthy {
					t.Errorf("%s: healthy = %v, want %v", indicator, got, healthy)
				}
			}
			if r := m1.Do(paxos.ClientRole, "POST /send?timeout=200ms", `{"value":"v"}`); (r.Err() == nil) != healthy {
				t.Fatalf("the indicators must report %v, but a write gets %v", healthy, r)
			}
		}
		wantNoQuorum := func() { // each role reports ready, but the machine does not
			t.Helper()
			wantHealthy(false)
			for _, role := range paxos.Roles() {
				testutil.Must(t, m1.Do(role, "GET /readyz", "").Want(http.StatusOK, "ok"))
			}
			testutil.Must(t, probe().Want(http.StatusServiceUnavailable, "urn:paxos:unavailable"),
				probe("Paxos-Allow: uninitialised").Want(http.StatusServiceUnavailable, ""),
				m1.Do(paxos.ClientRole, "GET /machine/livez", "").Want(http.StatusOK, "ok"))
		}
		m1.Start()
		wantNoQuorum()
		testutil.Must(t, probe("Paxos-Allow: all").Want(http.StatusBadRequest, ""))

		c.Start()
		wantHealthy(false)
		testutil.Must(t, probe("Paxos-Allow: uninitialised").Err(), m1.Do(paxos.AcceptorRole, "POST /init", "").Err())
		wantHealthy(true)

		m2.Stop()
		m3.Stop()
		wantNoQuorum()
		m1.Stop()
		m1.Start()
		wantNoQuorum()
		m2.Start()
		wantHealthy(true)
	})
}
