package cluster

import (
	"context"
	"encoding/json"
	"fmt"
	"sync"
	"testing"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"paxos/client"
	"paxos/paxos"
	"paxos/test/support/testcluster"
	"paxos/test/support/testutil"
)

// startBlockingCalls starts a watch or blocking request of each kind at a host, for keys that do not change. For each
// it returns a channel that receives the response when the call ends.
func startBlockingCalls(t *testing.T, c *testcluster.Cluster, h *testcluster.Host) map[string]chan string {
	var second client.Placed
	testutil.Must(t, h.Do(paxos.ClientRole, "POST /lock/l", `{"ttl":"1h"}`).Err())
	queued := h.Do(paxos.ClientRole, "POST /lock/l?queue", `{"ttl":"1h"}`, "Prefer: respond-async")
	testutil.Must(t, json.Unmarshal([]byte(queued.Body), &second))
	stream, err := pb.NewWatchClient(h.Etcd()).Watch(t.Context())
	testutil.Must(t, err)
	testutil.Must(t, stream.Send(&pb.WatchRequest{RequestUnion: &pb.WatchRequest_CreateRequest{
		CreateRequest: &pb.WatchCreateRequest{Key: []byte("quiet")}}}))
	_, err = stream.Recv()
	testutil.Must(t, err)
	rest := func(line, body string) func() string {
		return func() string { return h.Do(paxos.ClientRole, line, body).Body }
	}
	ends := map[string]chan string{}
	for name, wait := range map[string]func() string{
		"watch":    rest("GET /watch?key=quiet", ""),
		"services": rest("GET /services?after=1&timeout=60s", ""),
		"lock":     rest("POST /lock/l?timeout=60s", `{"ttl":"1h"}`),
		"place":    rest(fmt.Sprintf("GET /lock/l?token=%d&timeout=60s&consistency=session", second.Token), ""),
		"Consul":   func() string { return h.Consul("GET /v1/kv/quiet?index=1&stale", "").Body },
		"etcd":     func() string { _, err := stream.Recv(); return fmt.Sprint(err) },
	} {
		end := make(chan string, 1)
		ends[name] = end
		go func() { end <- wait() }()
	}
	c.Sleep(1100 * time.Millisecond)
	return ends
}

func TestClientResumesWatchesAtAnotherMachine(t *testing.T) {
	for name, fault := range map[string]func(*testcluster.Cluster){
		"cut off": func(c *testcluster.Cluster) { c.Isolate(c.Hosts[0]) },
		"silent":  func(c *testcluster.Cluster) { c.Hosts[0].PowerOff() },
	} {
		t.Run(name, func(t *testing.T) {
			testcluster.Run(t, testcluster.Options{Machines: 3}, func(t *testing.T, c *testcluster.Cluster) {
				resumeWatches(t, c, fault)
			})
		})
	}
}

func resumeWatches(t *testing.T, c *testcluster.Cluster, fault func(*testcluster.Cluster)) {
	all := c.Client()
	leader, err := c.Client(c.Hosts[1]).Election("e").Campaign(t.Context(), "a")
	testutil.Must(t, err)
	ctx, cancel := context.WithTimeout(t.Context(), 6*time.Second) // 5 s after the fault
	defer cancel()
	var running sync.WaitGroup
	var got [3]string // the values that each of the three watchers received; none may reconnect to the first machine
	for i := range 2 {
		running.Go(func() {
			for changes := range all.Watch(ctx, client.Prefix(""), client.WatchFrom(leader.Token())) {
				for _, e := range changes.Events {
					got[i] += e.Text()
				}
			}
		})
	}
	running.Go(func() {
		for entry := range all.Election("e").Observe(ctx) {
			got[2] += entry.Value
		}
	})
	c.Sleep(time.Second)
	fault(c)
	_, err = leader.Proclaim(ctx, "b")
	running.Wait()
	testutil.Must(t, err, leader.Resign(t.Context()))
	if got != [3]string{"ab", "ab", "ab"} {
		t.Errorf("two watches and an observer got %q", got)
	}
}
