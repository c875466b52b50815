//go:build full

package cluster

import (
	"context"
	"fmt"
	"io"
	"strings"
	"sync"
	"testing"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/grpc"

	"paxos/client"
	"paxos/paxos"
	"paxos/test/support/greedy"
	"paxos/test/support/memnet"
	"paxos/test/support/testcluster"
	"paxos/test/support/testutil"
)

// Callers that never read their responses use up the memory budget. Other callers are first told to try again, and get
// their responses once the stalled callers have lost their share.
func TestStalledReadersAreNamedAndLoseTheirShare(t *testing.T) {
	testcluster.Run(t, testcluster.Options{Machines: 1}, func(t *testing.T, c *testcluster.Cluster) {
		h, all := c.Hosts[0], &pb.RangeRequest{Key: []byte("k"), RangeEnd: []byte("l")}
		for i := range 16 {
			testutil.Must(t, h.Put(fmt.Sprint("k", i), strings.Repeat("v", 500_000)).Err())
		}
		for i := range 40 {
			stream, err := h.Etcd().NewStream(t.Context(), &grpc.StreamDesc{}, pb.KV_Range_FullMethodName)
			testutil.Must(t, err)
			testutil.Must(t, stream.SendMsg(&pb.RangeRequest{Key: all.Key, RangeEnd: all.RangeEnd,
				Limit: int64(99 + i)}))
		}
		c.Sleep(time.Second)
		testutil.Must(t, h.Put("small", "v").Err(), h.Get("small").Want(200, "v"),
			h.Get("k?prefix&timeout=200ms").Want(503, "overloaded"))
		soon, cancel := context.WithTimeout(t.Context(), 200*time.Millisecond)
		defer cancel()
		_, err := pb.NewKVClient(h.Etcd()).Range(soon, all)
		if !strings.Contains(fmt.Sprint(err), "too many requests") {
			t.Errorf("a range with a short deadline: %v", err)
		}
		if output := c.Paxosctl("explain").String(); strings.Count(output, "heaviest callers at") != 1 {
			t.Error(output)
		}
		testutil.Must(t, h.Do(paxos.ClientRole, "GET /metrics", "").Want(200, `paxos_heaviest_caller_ratio{caller="1`),
			h.Consul("GET /v1/kv/k?recurse", "").Want(200, "k15"), h.Get("k?prefix&timeout=10s").Want(200, "k15"))
	})
}

// A stream may have thousands of small commands pending, and a sender with NoWait any number of large commands. Neither
// may delay another caller.
func TestBacklogOfWritesDelaysNoOtherCaller(t *testing.T) {
	for name, load := range map[string]struct {
		callers, bytes int
		options        []client.SendOption
	}{"small": {2000, 2000, nil}, "no wait": {20, 200_000, []client.SendOption{client.NoWait()}}} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			testcluster.Run(t, testcluster.Options{Machines: 3}, func(t *testing.T, c *testcluster.Cluster) {
				h, value := c.Except(c.Leader())[0], strings.Repeat("v", load.bytes)
				for _, to := range c.Except(h) {
					c.SetLink(h, to, memnet.Link{Bandwidth: 5e6})
				}
				store := c.Client(h)
				_, err := store.Send(t.Context(), "opens the stream")
				testutil.Must(t, err)
				c.Sleep(time.Second)
				var senders sync.WaitGroup
				defer senders.Wait()
				for range load.callers {
					senders.Go(func() { _, _ = store.Send(t.Context(), value, load.options...) }) // some are refused
				}
				c.Sleep(time.Second)
				testutil.Must(t, h.Put("other?timeout=3s", "v").Err())
				c.Heal()
			})
		})
	}
}

// Idle connections use up the node's room for connections. Ordinary requests are then refused, but health probes and
// lease renewals must still be served.
func TestIdleConnectionsBlockNoProbeOrRenewal(t *testing.T) {
	o := testcluster.Options{Machines: 1, Memory: 32 << 20, Flags: []string{"--max-connections=5000"}}
	testcluster.Run(t, o, func(t *testing.T, c *testcluster.Cluster) {
		h := c.Hosts[0]
		ctx, cancel := context.WithCancel(t.Context())
		var idleCallers sync.WaitGroup
		defer idleCallers.Wait()
		defer cancel()
		at := h.Target()
		at.REST = h.Address(testcluster.Port(paxos.AcceptorRole)) // the limit covers all ports
		idleCallers.Go(func() {
			greedy.Run(ctx, time.Hour, greedy.Group{At: at, API: greedy.REST, Call: greedy.Connect, Callers: 120})
		})
		c.Sleep(time.Second)
		testutil.Must(t, h.Consul("GET /v1/kv/k", "").Want(429, "connections"),
			h.Consul("GET /v1/status/leader", "").Err(),
			h.Consul("PUT /v1/session/renew/00000000-0000-0000-0000-000000000007", "").Want(404, "not found"),
			h.Request(testcluster.EtcdPort, "GET /health", "").Err(),
			h.Request(testcluster.EtcdPort, "POST /v3/kv/range", "{}").Want(429, "too many requests"),
			h.Request(testcluster.EtcdPort, "POST /v3/lease/keepalive", `{"ID":7}`).Err())
		conn, key := h.Etcd(), &pb.RangeRequest{Key: []byte("k")}
		renewals, err := pb.NewLeaseClient(conn).LeaseKeepAlive(t.Context())
		testutil.Must(t, err)
		renew := func() {
			testutil.Must(t, renewals.Send(&pb.LeaseKeepAliveRequest{ID: 7}),
				renewals.RecvMsg(&pb.LeaseKeepAliveResponse{}))
		}
		renew()
		if _, err := pb.NewKVClient(conn).Range(ctx, key); !strings.Contains(fmt.Sprint(err), "too many requests") {
			t.Errorf("Range = %v, want too many requests", err)
		}
		cancel()
		c.Sleep(5 * time.Second)
		renew() // the connection was admitted, and stays open
		_, err = pb.NewKVClient(conn).Range(t.Context(), key)
		testutil.Must(t, err)
		h.AwaitLog("--max-connections is 5000, but")
	})
}

// Snapshots are sent one at a time, because each reader keeps its own version of the state in memory.
func TestSnapshotsAreSentInTurn(t *testing.T) {
	testcluster.Run(t, testcluster.Options{Machines: 1}, func(t *testing.T, c *testcluster.Cluster) {
		h := c.Hosts[0]
		testutil.Must(t, h.Target().Fill(t.Context(), 12, 500_000))
		stalled, err := c.Dial(t.Context(), "tcp", h.Address(testcluster.Port(paxos.LearnerRole)))
		testutil.Must(t, err)
		defer stalled.Close()
		_, err = fmt.Fprintf(stalled, "GET /snapshot HTTP/1.1\r\nHost: %s\r\nConnection: close\r\n\r\n", h.IP)
		c.Sleep(time.Second)
		testutil.Must(t, err, h.Do(paxos.LearnerRole, "GET /snapshot", "").Err())
		if n, _ := io.Copy(io.Discard, stalled); n == 0 || n >= 12*500_000 {
			t.Errorf("the stalled reader got %d bytes, want only a part", n)
		}
	})
}

// Small events use none of the budget for responses. But the stream that queues them holds a share of the budget, and
// loses it if it stalls.
func TestStalledStreamOfSmallEventsLosesItsShare(t *testing.T) {
	testcluster.Run(t, testcluster.Options{Machines: 1, Memory: 32 << 20}, func(t *testing.T, c *testcluster.Cluster) {
		h := c.Hosts[0]
		stalled := greedy.Group{At: h.Target(), API: greedy.Etcd, Call: greedy.Watch, Callers: 1, Stalls: true}
		var running sync.WaitGroup
		defer running.Wait()
		running.Go(func() { greedy.Run(t.Context(), 12*time.Second, stalled) })
		c.Sleep(time.Second)
		greedy.Run(t.Context(), 5*time.Second, greedy.Group{At: stalled.At, API: greedy.REST, Call: greedy.Put,
			Callers: 1, Calls: 100, ValueBytes: 3000, Pause: 20 * time.Millisecond})
		c.Sleep(4 * time.Second)
		before, others := h.Metric(paxos.ClientRole, "paxos_watchers"), pb.NewWatchClient(h.Etcd())
		for range 200 { // more streams than the budget has room for
			_, err := others.Watch(t.Context())
			testutil.Must(t, err)
		}
		c.Sleep(time.Second)
		if after := h.Metric(paxos.ClientRole, "paxos_watchers"); after != before-1 {
			t.Errorf("%v of %v watchers are left, want the stalled one to be dropped", after, before)
		}
	})
}
