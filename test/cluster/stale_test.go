package cluster

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/miekg/dns"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"paxos/client"
	"paxos/paxos"
	"paxos/test/support/testcluster"
	"paxos/test/support/testutil"
)

// errReportedMissing means that a read wrongly reported an existing entry as missing.
var errReportedMissing = errors.New("web is reported as missing")

// registerWeb adds a service, a key and a session that are named web.
func registerWeb(t *testing.T, at *testcluster.Host) {
	testutil.Must(t, at.Consul("PUT /v1/agent/service/register", `{"Name":"web","Port":80}`).Err(),
		at.Put("web", "web").Err(), at.Consul("PUT /v1/session/create", `{"Name":"web"}`).Err())
}

// staleConsulReads maps requests to their bodies. Each response must contain "web".
var staleConsulReads = map[string]string{
	"GET /v1/catalog/services?stale":                   "",
	"GET /v1/catalog/service/web?stale&max_stale=1h":   "",
	"GET /v1/health/service/web?stale&cached":          "",
	"GET /v1/health/service/web?stale&index=1&wait=1s": "",
	"GET /v1/kv/web?stale":                             "",
	"GET /v1/kv/?stale&keys":                           "",
	"GET /v1/session/list?stale":                       "",
	"PUT /v1/txn?stale":                                `[{"KV":{"Verb":"get","Key":"web"}}]`,
}

// findWeb looks for web in DNS and with all staleConsulReads at once. The error wraps errReportedMissing if a response
// lacks web.
func findWeb(at *testcluster.Host) error {
	found := make(chan error)
	for line, body := range staleConsulReads {
		go func() {
			r := at.Consul(line, body)
			err := r.Err()
			if r.Status != 0 && r.Status < 500 && (err != nil || !strings.Contains(r.Body, "web")) {
				err = fmt.Errorf("%w: %s: %v", errReportedMissing, line, r)
			}
			found <- err
		}()
	}
	err := resolveWeb(at)
	for range staleConsulReads {
		err = errors.Join(err, <-found)
	}
	return err
}

func resolveWeb(at *testcluster.Host) error {
	switch answer, err := at.DNS("web.service.consul", dns.TypeA); {
	case err != nil || len(answer.Answer) > 0:
		return err
	case answer.Rcode != dns.RcodeServerFailure:
		return fmt.Errorf("%w: DNS: %s", errReportedMissing, dns.RcodeToString[answer.Rcode])
	}
	return errors.New("SERVFAIL")
}

func TestLoneSurvivorReportsNoEntryAsMissing(t *testing.T) {
	testcluster.Run(t, testcluster.Options{Machines: 3}, func(t *testing.T, c *testcluster.Cluster) {
		m1 := c.Host("m1")
		testutil.Must(t, m1.Put("saved", "v").Err())
		m1.Stop() // saves a snapshot
		m1.Start()
		c.AwaitReady()
		registerWeb(t, m1)
		for _, h := range c.Hosts {
			h.Kill()
		}
		m1.Start()
		c.Sleep(3 * time.Second)
		if err := findWeb(m1); errors.Is(err, errReportedMissing) {
			t.Error(err)
		}
		rest := m1.Do(paxos.ClientRole, "GET /kv/saved?consistency=stale", "")
		if rest.Body != "v" || rest.Header.Get(client.HeaderAge) != "" {
			t.Errorf("stale read over REST: %v, %v", rest, rest.Header)
		}
		request := &pb.RangeRequest{Key: []byte("saved"), Serializable: true}
		if got, err := pb.NewKVClient(m1.Etcd()).Range(t.Context(), request); got.GetCount() != 1 {
			t.Errorf("serializable read over etcd's API: %v, %v", got, err)
		}
		c.Start()
		c.Within(5*time.Second, "web", func() error { return findWeb(m1) })
	})
}

func TestDNSFailsOverFromALearnerThatIsCutOff(t *testing.T) {
	for _, learner := range []string{"learner1", "learner2"} { // one of them is client1's first choice
		testcluster.Run(t, testcluster.Options{}, func(t *testing.T, c *testcluster.Cluster) {
			at := c.Host("client1")
			c.Sleep(3 * time.Second)
			for _, h := range c.Except(at, c.Host(learner)) {
				c.Cut(h, c.Host(learner))
			}
			registerWeb(t, c.Host("client2"))
			c.Within(5*time.Second, "web", func() error { return resolveWeb(at) })
		})
	}
}
