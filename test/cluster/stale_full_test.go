//go:build full

package cluster

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"strconv"
	"sync"
	"testing"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"google.golang.org/grpc/metadata"

	"paxos/client"
	"paxos/paxos"
	"paxos/test/support/testcluster"
	"paxos/test/support/testutil"
)

// These tests check stale reads: they must not report an existing entry as missing, and must state their age.
// registerWeb creates a service, a key and a session named web, and findWeb looks for them in DNS and Consul's API.

// rangeWeb reads the key web with etcd's serializable read.
func rangeWeb(ctx context.Context, at *testcluster.Host) error {
	got, err := pb.NewKVClient(at.Etcd()).Range(ctx, &pb.RangeRequest{Key: []byte("web"), Serializable: true})
	if err == nil && got.Count == 0 {
		return fmt.Errorf("%w: etcd's serializable read", errReportedMissing)
	}
	return err
}

// watchAfterWeb watches the existing key web from the current revision, and waits a moment. An event would wrongly
// report the key as new.
func watchAfterWeb(ctx context.Context, at *testcluster.Host) error {
	ctx, cancel := context.WithTimeout(ctx, 2*time.Second)
	defer cancel()
	stream, err := pb.NewWatchClient(at.Etcd()).Watch(ctx)
	if err == nil {
		err = stream.Send(&pb.WatchRequest{RequestUnion: &pb.WatchRequest_CreateRequest{
			CreateRequest: &pb.WatchCreateRequest{Key: []byte("web")}}})
	}
	for err == nil {
		var got *pb.WatchResponse
		if got, err = stream.Recv(); len(got.GetEvents()) > 0 {
			return fmt.Errorf("%w: etcd's watch calls it new", errReportedMissing)
		}
	}
	return err
}

func TestRestartWithAQuorumReportsNoEntryAsMissing(t *testing.T) {
	runOnNodesAndMachines(t, testcluster.Options{}, func(t *testing.T, c *testcluster.Cluster) {
		at := c.With(paxos.ClientRole)[0]
		restarted := []*testcluster.Host{at}
		if at.Role != "" {
			restarted = append(c.With(paxos.LearnerRole), at)
		}
		for _, h := range restarted {
			h.Stop() // saves a snapshot without web
		}
		c.Start()
		c.AwaitReady()
		registerWeb(t, at)
		for _, h := range restarted {
			h.Kill()
		}
		c.Start()
		var reading sync.WaitGroup
		for pause := time.Millisecond; pause < 2*time.Second; pause *= 2 {
			for _, read := range []func() error{
				func() error { return findWeb(at) },
				func() error { return rangeWeb(t.Context(), at) },
				func() error { return watchAfterWeb(t.Context(), at) },
			} {
				reading.Go(func() {
					if err := read(); errors.Is(err, errReportedMissing) {
						t.Errorf("%v after the start: %v", pause, err)
					}
				})
			}
			c.Sleep(pause)
		}
		reading.Wait()
		c.Within(3*time.Second, "web", func() error { return findWeb(at) })
	})
}

func TestStaleReadsFindTheLearnerThatHasCaughtUp(t *testing.T) {
	for _, learner := range []string{"learner1", "learner2"} { // one of them is client1's first choice
		testcluster.Run(t, testcluster.Options{}, func(t *testing.T, c *testcluster.Cluster) {
			at := c.Host("client1")
			registerWeb(t, at)
			c.Sleep(3 * time.Second)
			for _, h := range append(c.With(paxos.AcceptorRole), at, c.Host(learner)) {
				h.Kill()
			}
			at.Start()
			c.Host(learner).Start()
			c.Sleep(8 * time.Second)
			testutil.Must(t, findWeb(at))
		})
	}
}

func TestStaleReadsReportTheirAgeDuringAPartition(t *testing.T) {
	runOnNodesAndMachines(t, testcluster.Options{}, func(t *testing.T, c *testcluster.Cluster) {
		at := c.With(paxos.ClientRole)[0]
		registerWeb(t, at)
		c.Sleep(3 * time.Second)
		testutil.Must(t, at.Consul("GET /v1/kv/web?stale&max_stale=1ns", "").Err())
		c.Isolate(at, c.With(paxos.LearnerRole)[0])
		cut := time.Now()
		c.Sleep(10 * time.Second)
		wantAge := func(line string, r testcluster.Response, header string, unit time.Duration) {
			t.Helper()
			n, _ := strconv.Atoi(r.Header.Get(header))
			if off := time.Duration(n)*unit - time.Since(cut); r.Err() != nil || off < -unit || off > 3*time.Second {
				t.Errorf("%s, %v after the cut: %s is %d; %.80v", line, time.Since(cut), header, n, r)
			}
		}
		testutil.Must(t, findWeb(at))
		for range 2 { // the second read goes over a stream
			c.Within(100*time.Millisecond, "etcd's read", func() error { return rangeWeb(t.Context(), at) })
		}
		for line, body := range staleConsulReads {
			r := at.Consul(line, body)
			wantAge(line, r, "X-Consul-LastContact", time.Millisecond)
			if r.Header.Get("X-Consul-KnownLeader") != "false" {
				t.Errorf("%s: %v", line, r.Header)
			}
		}
		const cached = "GET /v1/health/service/web?stale&cached"
		wantAge(cached, at.Consul(cached, "", "Cache-Control: max-age=5, stale-if-error=600"), "Age", time.Second)
		refused := map[string]testcluster.Response{}
		for _, path := range []string{"/kv/web?", "/kv/w?prefix=true&", "/lease?", "/lock/l?", "/services?"} {
			line := "GET " + path + "consistency="
			for _, how := range []string{"stale", "session", "bounded&max_age=1h"} {
				wantAge(line+how, at.Do(paxos.ClientRole, line+how, ""), client.HeaderAge, time.Millisecond)
			}
			refused[path] = at.Do(paxos.ClientRole, line+"bounded&max_age=5s", "")
		}
		refused["max_stale"] = at.Consul("GET /v1/kv/web?stale&max_stale=5s", "")
		refused["max-age"] = at.Consul(cached, "", "Cache-Control: max-age=5")
		for what, r := range refused {
			if r.Status < http.StatusInternalServerError {
				t.Errorf("%s with a bound of 5 s: %.80v", what, r)
			}
		}
		requireLeader := metadata.AppendToOutgoingContext(t.Context(),
			rpctypes.MetadataRequireLeaderKey, rpctypes.MetadataHasLeader)
		if err := rangeWeb(requireLeader, at); !errors.Is(err, rpctypes.ErrGRPCNoLeader) {
			t.Errorf("a read that requires a leader: %v", err)
		}
	})
}
