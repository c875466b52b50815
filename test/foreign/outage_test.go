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

// TestOutage takes the quorum away for five minutes, while instances report up to just within their TTL. The short form
// has a short outage, and leaves a busy host more time.
func TestOutage(t *testing.T) {
	start := func(t *testing.T, machines int) *local.Cluster {
		return startCluster(t, local.Options{PortOffset: ports.Offset(t), Machines: machines})
	}
	if testing.Short() {
		outlast(t, start(t, 3), 15*time.Second, 8*time.Second, 4*time.Second)
		return
	}
	program(t, "paxosctl") // before the parallel tests ask for it
	for name, machines := range map[string]int{"ten nodes": 0, "machines": 3} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			const ttl = 20 * time.Second
			outlast(t, start(t, machines), 5*time.Minute, ttl, ttl*14/15)
		})
	}
}

func outlast(t *testing.T, cluster *local.Cluster, outage, ttl, longestPeriod time.Duration) {
	at := cluster.Of(paxos.ClientRole)[0]
	a, want := agent(at.Consul), []string{startBackend(t, agent(at.Consul)).port}
	ctx, stop := context.WithCancel(t.Context())
	var reporting sync.WaitGroup
	defer reporting.Wait()
	defer stop()
	for i := range 10 {
		want = append(want, fmt.Sprint(100+i))
		a.must(t, "PUT agent/service/register", fmt.Sprintf(`{"Name":"web","ID":"%[1]d","Port":%[1]d,
			"Check":{"TTL":"%v","Status":"passing","DeregisterCriticalServiceAfter":"1m"}}`, 100+i, ttl))
		period := longestPeriod * time.Duration(5+i) / 14
		reporting.Go(func() {
			for tick := time.Tick(period); ctx.Err() == nil; <-tick {
				reporting.Go(func() { _, _ = a.do(ctx, fmt.Sprint("PUT agent/check/pass/service:", 100+i), "") })
			}
		})
	}
	slices.Sort(want)
	answers := func() bool {
		got, err := targets(at.DNS, "web")
		return err == nil && slices.Equal(got, want)
	}
	eventually(t, "DNS has all instances", answers)
	hold := func(what string, d time.Duration) {
		for tick, end := time.Tick(100*time.Millisecond), time.Now().Add(d); time.Now().Before(end); <-tick {
			if !answers() {
				t.Fatalf("%s, %v before its end, DNS lacks instances: %s", what, time.Until(end),
					a.must(t, "GET health/state/critical?stale", ""))
			}
		}
	}
	hold("before the outage", ttl)
	before, _, err := a.request(ctx, "GET health/service/web", "")
	testutil.Must(t, err)
	acceptors := cluster.Of(paxos.AcceptorRole)
	testutil.Must(t, cluster.Kill(acceptors[1].ID, acceptors[2].ID))
	hold("in the outage", outage)
	if _, err := a.do(ctx, "GET health/service/web", ""); err == nil {
		t.Error("there is a quorum")
	}
	testutil.Must(t, cluster.Start(acceptors[1].ID, acceptors[2].ID))
	hold("after the outage", 2*ttl)
	index := before.Header.Get("X-Consul-Index") // a read returns it again only if nothing has changed since
	after, text, err := a.request(ctx, "GET health/service/web?wait=1s&index="+index, "")
	if testutil.Must(t, err); after.Header.Get("X-Consul-Index") != index {
		t.Errorf("an instance has changed: %s", text)
	}
}
