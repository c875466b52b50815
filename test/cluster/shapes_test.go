package cluster

import (
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/miekg/dns"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"paxos/paxos"
	"paxos/test/support/memnet"
	"paxos/test/support/testcluster"
	"paxos/test/support/testutil"
)

// Fewer garbage collections make these tests faster.
func init() { testutil.ReduceGCFrequency() }

// runOnNodesAndMachines runs a test on ten nodes and on three machines.
func runOnNodesAndMachines(t *testing.T, o testcluster.Options, test func(*testing.T, *testcluster.Cluster)) {
	t.Run("ten nodes", func(t *testing.T) { testcluster.Run(t, o, test) })
	o.Machines = 3
	t.Run("three machines", func(t *testing.T) { testcluster.Run(t, o, test) })
}

func TestFrontEndsShareOneStore(t *testing.T) {
	runOnNodesAndMachines(t, testcluster.Options{TLS: true}, func(t *testing.T, c *testcluster.Cluster) {
		first, second := c.With(paxos.ClientRole)[0], c.With(paxos.ClientRole)[1]
		_, err := pb.NewKVClient(first.Etcd()).Put(t.Context(), &pb.PutRequest{Key: []byte("k"), Value: []byte("v")})
		testutil.Must(t, err, first.Consul("PUT /v1/agent/service/register", `{"Name":"web","Port":80}`).Err())
		rest, consul := second.Get("k"), second.Consul("GET /v1/kv/k?raw", "")
		if rest.Body != "v" || consul.Body != "v" {
			t.Errorf("REST answers %v, and Consul's API %v", rest, consul)
		}
		c.Sleep(time.Second)
		if answer, err := second.DNS("web.service.consul", dns.TypeA); err != nil || len(answer.Answer) != 1 {
			t.Errorf("DNS answers %v, %v", answer, err)
		}
	})
}

func TestPutsAreAffectedBySlowAndFullDisksAndThinLinks(t *testing.T) {
	testcluster.Run(t, testcluster.Options{Machines: 3}, func(t *testing.T, c *testcluster.Cluster) {
		leader := c.Leader()
		wantPutDuration := func(least time.Duration, value string) {
			t.Helper()
			began := time.Now()
			testutil.Must(t, leader.Put("k", value).Err())
			if took := time.Since(began); took < least || took > least+least/2 {
				t.Errorf("a put of %d bytes took %v, want about %v", len(value), took, least)
			}
			c.Sleep(time.Second)
		}
		for _, h := range c.Except(leader) {
			c.SetLink(leader, h, memnet.Link{Bandwidth: 8e6})
		}
		wantPutDuration(100*time.Millisecond, strings.Repeat("x", 100_000))
		for _, h := range c.Hosts {
			h.SetDiskDelay(30 * time.Millisecond)
		}
		wantPutDuration(30*time.Millisecond, "x")
		for _, h := range c.Hosts {
			h.SetDiskSize(h.Disk.Used())
		}
		c.Sleep(time.Second)
		if r := leader.Put("k", "x"); r.Status != http.StatusInsufficientStorage {
			t.Errorf("with full disks a put gets %v", r)
		}
	})
}

// Host.Stop fails if a socket is left open.
func TestStopClosesConnectionsThatAwaitAnswers(t *testing.T) {
	testcluster.Run(t, testcluster.Options{}, func(t *testing.T, c *testcluster.Cluster) {
		h := c.Host("client1")
		testutil.Must(t, h.Put("k", "v").Err(), h.Get("k").Err(), h.Get("k").Err())
		c.Isolate(h)
		go h.Get("k?timeout=30s")
		c.Sleep(10 * time.Millisecond)
		h.Stop()
	})
}
