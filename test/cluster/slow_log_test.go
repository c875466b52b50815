//go:build full

package cluster

import (
	"encoding/json"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/grpc/metadata"

	"paxos/client"
	"paxos/paxos"
	"paxos/test/support/memnet"
	"paxos/test/support/testcluster"
)

func (c *driver) slowRequests() []client.SlowRequest {
	var list client.SlowRequests
	c.must(json.Unmarshal([]byte(c.cluster.Paxosctl("slow", "--limit", "1000", "-o", "json").Out), &list))
	return list.Requests
}

// wantSlow checks that a request is listed, which is given as its API, its verb and its keys.
func (c *driver) wantSlow(request, cause string) client.SlowRequest {
	c.t.Helper()
	list := c.slowRequests()
	i := slices.IndexFunc(list, func(r client.SlowRequest) bool {
		return strings.Join(append([]string{r.API, r.Verb}, r.Keys...), " ") == request && r.Cause == cause
	})
	if i < 0 {
		c.t.Fatalf("no line blames %s for %s: %+v", cause, request, list)
	}
	return list[i]
}

func TestSlowDiskIsBlamedOnTheQuorumThroughAllAPIs(t *testing.T) {
	const id, value = "order-42", "a secret value"
	audit := filepath.Join(t.TempDir(), "audit")
	o := testcluster.Options{Machines: 3, Flags: []string{"--slow-request=200ms", "--audit-log=" + audit}}
	runWithDriver(t, o, func(t *testing.T, c *driver) {
		h := c.host("m1")
		program := c.cluster.Client(h)
		put := func() { _, err := program.Put(t.Context(), "go", value); c.must(err) }
		put()
		c.cluster.Sleep(time.Second) // its stream opens
		for _, h := range c.cluster.Hosts {
			h.SetDiskDelay(250 * time.Millisecond)
		}
		for _, write := range []func(){put,
			func() { c.must(h.Do(paxos.ClientRole, "PUT /kv/rest", value, "X-Request-Id: "+id).Err()) },
			func() { c.must(h.Consul("PUT /v1/kv/consul", value, "traceparent: "+id).Err()) },
			func() {
				ctx := metadata.AppendToOutgoingContext(t.Context(), "x-request-id", id)
				_, err := pb.NewKVClient(h.Etcd()).Put(ctx, &pb.PutRequest{Key: []byte("etcd"), Value: []byte(value)})
				c.must(err)
			}} {
			write()
			c.cluster.Sleep(time.Second) // a caller gets one line a second
		}
		c.wantSlow("stream put go", "quorum")
		for _, request := range []string{"rest PUT /kv rest", "consul put consul", "etcd Put etcd"} {
			if r := c.wantSlow(request, "quorum"); r.RequestID+r.Traceparent != id || r.Received < int64(len(value)) {
				t.Errorf("the line is %+v", r)
			}
		}
		audited, _ := os.ReadFile(audit)
		public := h.Do(paxos.ClientRole, "GET /view-logs", "").Body + h.Do(paxos.ClientRole, "GET /health", "").Body
		if log := h.Log(); strings.Count(log, id) != 3 || strings.Count(string(audited), id) != 3 ||
			strings.Contains(log, value) || strings.Contains(public, id) {
			t.Errorf("the audit log is %s", audited)
		}
	})
}

func TestSlowLinkIsBlamedOnTheStepThatUsesIt(t *testing.T) {
	o := testcluster.Options{Flags: []string{"--slow-request=150ms"}}
	runWithDriver(t, o, func(_ *testing.T, c *driver) {
		h := c.host("client1")
		c.must(h.Put("k", "v").Err()) // it opens the session
		for _, slow := range []struct {
			from, to paxos.RoleName
			cause    string
		}{{paxos.AcceptorRole, paxos.LearnerRole, "quorum"}, {paxos.LearnerRole, paxos.ClientRole, "learner"}} {
			for _, from := range c.cluster.With(slow.from) {
				for _, to := range c.cluster.With(slow.to) {
					c.cluster.SetLink(from, to, memnet.Link{Delay: 200 * time.Millisecond})
				}
			}
			c.cluster.Sleep(time.Second)
			c.must(h.Get(slow.cause + "?prefix").Err())
			c.cluster.Sleep(time.Second)
			c.must(h.Put(slow.cause, "v").Err())
			c.cluster.Heal()
			c.wantSlow("rest GET /kv "+slow.cause+"*", slow.cause)
			c.wantSlow("rest PUT /kv "+slow.cause, "learner") // the leader knows at once that it is chosen
		}
	})
}

func TestCrowdIsBlamedOnTheTurn(t *testing.T) {
	runWithoutTLS(t, func(_ *testing.T, c *driver) {
		for _, from := range c.cluster.Hosts {
			for _, to := range c.cluster.Except(from) {
				c.cluster.SetLink(from, to, memnet.Link{Bandwidth: 20_000_000})
			}
		}
		var crowd sync.WaitGroup
		for range 80 {
			crowd.Go(func() { c.host("m1").Put("crowd?timeout=20s", strings.Repeat("v", 100_000)) })
		}
		crowd.Wait()
		c.wantSlow("rest PUT /kv crowd", "turn")
	})
}

func TestSlowReaderIsBlamedOnSending(t *testing.T) {
	runWithDriver(t, testcluster.Options{Machines: 1}, func(t *testing.T, c *driver) {
		h := c.host("m1")
		for i := range 10 {
			c.must(h.Put(fmt.Sprint("k", i), strings.Repeat("v", 500_000)).Err())
		}
		for port, path := range map[int]string{testcluster.Port(paxos.ClientRole): "/kv/k?prefix",
			testcluster.ConsulPort: "/v1/kv/k?recurse"} {
			answer := sendWithoutReading(t, c.cluster, h.Address(port), path, 1)
			c.cluster.Sleep(2 * time.Second)
			go func() { _, _ = io.Copy(io.Discard, answer) }()
			c.cluster.Sleep(time.Second)
		}
		for _, request := range []string{"rest GET /kv k*", "consul get k*"} {
			if r := c.wantSlow(request, "sending"); r.Sent < 1_000_000 || r.Sending < 1900 {
				t.Errorf("the line is %+v", r)
			}
		}
	})
}

func TestWaitsThatTheCallerAskedForAreNotSlow(t *testing.T) {
	runWithDriver(t, testcluster.Options{Machines: 1}, func(t *testing.T, c *driver) {
		h := c.host("m1")
		var place client.Placed
		c.must(h.Do(paxos.ClientRole, "POST /lock/l", `{"ttl_ms":"600000"}`).Err())
		queued := h.Do(paxos.ClientRole, "POST /lock/l?queue&timeout=1s", `{"ttl_ms":"600000"}`)
		c.must(json.Unmarshal([]byte(queued.Body), &place))
		c.must(h.Request(testcluster.EtcdPort, "POST /v3/lock/lock", `{"name":"bQ=="}`).Err())
		revision := c.revision()
		for name, wait := range map[string]func() testcluster.Response{
			"a lock":   func() testcluster.Response { return h.Do(paxos.ClientRole, "POST /lock/l?timeout=3s", "{}") },
			"a place":  func() testcluster.Response { return c.getPlace(h, paxos.ClientRole, &place) },
			"directly": func() testcluster.Response { return c.getPlace(h, paxos.LearnerRole, &place) },
			"services": func() testcluster.Response {
				return h.Do(paxos.ClientRole, fmt.Sprint("GET /services?timeout=3s&after=", revision+9), "")
			},
			"Consul's key": func() testcluster.Response {
				return h.Consul("GET /v1/kv/none?wait=3s&index=9999", "")
			},
			"Consul's services": func() testcluster.Response {
				return h.Consul("GET /v1/catalog/services?wait=3s&index=1", "")
			},
			"etcd's lock": func() testcluster.Response {
				return h.Request(testcluster.EtcdPort, "POST /v3/lock/lock", `{"name":"bQ=="}`, "Grpc-Timeout: 3S")
			},
		} {
			begun := time.Now()
			if r := wait(); time.Since(begun) < time.Second {
				t.Errorf("%s: no wait: %v", name, r)
			}
		}
		if list := c.slowRequests(); len(list) > 0 {
			t.Errorf("these are listed: %+v", list)
		}
	})
}

func (c *driver) getPlace(h *testcluster.Host, role paxos.RoleName, place *client.Placed) testcluster.Response {
	return h.Do(role, fmt.Sprint("GET /lock/l?timeout=3s&token=", place.Token), "")
}
