package foreign

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"testing"
	"time"

	"paxos/internal/cluster/local"
	"paxos/paxos"
	"paxos/test/support/ports"
	"paxos/test/support/testutil"
)

// TestOutage removes the quorum for five minutes. Meanwhile service instances keep reporting to their TTL health
// checks, some at intervals of almost the whole TTL. No instance may become unhealthy. With -short the outage is brief,
// and the intervals leave more slack for a busy host.
func TestOutage(t *testing.T) {
	start := func(t *testing.T, machines int) *local.Cluster {
		return startCluster(t, local.Options{PortOffset: ports.Offset(t), Machines: machines})
	}
	if testing.Short() {
		runOutage(t, start(t, 3), 15*time.Second, 8*time.Second, 4*time.Second)
		return
	}
	buildProgram(t, "paxosctl") // build before the parallel tests need it
	for name, machines := range map[string]int{"ten nodes": 0, "machines": 3} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			const ttl = 20 * time.Second
			runOutage(t, start(t, machines), 5*time.Minute, ttl, ttl*14/15)
		})
	}
}

// runOutage registers instances, and checks that DNS lists all of them before, during and after an outage.
func runOutage(t *testing.T, cluster *local.Cluster, outage, ttl, longestPeriod time.Duration) {
	node := cluster.NodesWithRole(paxos.ClientRole)[0]
	a, want := consulAgent(node.Consul), []string{startBackend(t, consulAgent(node.Consul)).port}
	ctx, stop := context.WithCancel(t.Context())
	var reporters sync.WaitGroup
	defer reporters.Wait()
	defer stop()
	for i := range 10 {
		want = append(want, fmt.Sprint(100+i))
		a.mustDo(t, "PUT agent/service/register", fmt.Sprintf(`{"Name":"web","ID":"%[1]d","Port":%[1]d,
			"Check":{"TTL":"%v","Status":"passing","DeregisterCriticalServiceAfter":"1m"}}`, 100+i, ttl))
		period := longestPeriod * time.Duration(5+i) / 14
		reporters.Go(func() {
			for tick := time.Tick(period); ctx.Err() == nil; <-tick {
				reporters.Go(func() { _, _ = a.do(ctx, fmt.Sprint("PUT agent/check/pass/service:", 100+i), "") })
			}
		})
	}
	slices.Sort(want)
	dnsHasAll := func() bool {
		got, err := srvPorts(node.DNS, "web")
		return err == nil && slices.Equal(got, want)
	}
	eventually(t, "DNS has all instances", dnsHasAll)
	requireDNSFor := func(what string, d time.Duration) {
		for tick, end := time.Tick(100*time.Millisecond), time.Now().Add(d); time.Now().Before(end); <-tick {
			if !dnsHasAll() {
				t.Fatalf("DNS lacks instances %s (%v of that phase left): %s", what, time.Until(end),
					a.mustDo(t, "GET health/state/critical?stale", ""))
			}
		}
	}
	requireDNSFor("before the outage", ttl)
	before, _, err := a.request(ctx, "GET health/service/web", "")
	testutil.Must(t, err)
	acceptors := cluster.NodesWithRole(paxos.AcceptorRole)
	testutil.Must(t, cluster.Kill(acceptors[1].ID, acceptors[2].ID))
	requireDNSFor("in the outage", outage)
	if _, err := a.do(ctx, "GET health/service/web", ""); err == nil {
		t.Error("a consistent read succeeded during the outage")
	}
	testutil.Must(t, cluster.Start(acceptors[1].ID, acceptors[2].ID))
	requireDNSFor("after the outage", 2*ttl)
	index := before.Header.Get("X-Consul-Index") // a read returns it again only if nothing has changed since
	after, text, err := a.request(ctx, "GET health/service/web?wait=1s&index="+index, "")
	if testutil.Must(t, err); after.Header.Get("X-Consul-Index") != index {
		t.Errorf("an instance has changed: %s", text)
	}
}
