// Package edgetest provides tests with the dependencies (edge.Parts) of the etcd or Consul front end. They are backed
// by a store in memory (storetest) instead of a cluster.
package edgetest

import (
	"context"
	"log"
	"net"
	"net/http"
	"net/netip"
	"sync/atomic"
	"testing"
	"time"

	"paxos/client/api"
	"paxos/internal/base/metrics"
	"paxos/internal/base/network"
	"paxos/internal/frontend/edge"
	"paxos/internal/store"
	"paxos/internal/store/catalog"
	"paxos/internal/store/storetest"
	"paxos/paxos"
)

// StateLimit is what Parts.Limits returns as the limit on the state. Nothing enforces it.
const StateLimit = 1 << 30

// ClientService is a client service whose cluster is one state machine.
type ClientService struct {
	*edge.Parts
	Reader *store.Reader
	// CurrentStatus holds the status that Parts.Status returns. Tests may replace it.
	CurrentStatus atomic.Pointer[edge.Status]
}

// New returns a node with an empty store. The node stops when the test ends.
func New(t testing.TB) *ClientService {
	s, reader := storetest.New(t)
	n := &ClientService{Reader: reader}
	n.CurrentStatus.Store(&edge.Status{
		Cluster:   paxos.ClusterID{1},
		Leader:    "127.0.0.1:3001",
		Ballot:    1,
		Proposers: []edge.Proposer{{ID: "proposer1", Address: "127.0.0.1:3001"}},
		Members:   []edge.Member{{ID: s.Settings.ID, URL: "http://127.0.0.1:2379"}},
	})
	n.Parts = &edge.Parts{
		Settings: s.Settings,
		Store:    s,
		Status:   n.CurrentStatus.Load,
		Refuse:   func(*http.Request) error { return nil },
		Metrics:  metrics.NewUnlabelled().Handler(),
		Limits:   func(context.Context) (api.Limits, error) { return api.Limits{StateBytes: StateLimit}, nil },
		Log:      log.New(failingWriter{t}, "", 0),
	}
	n.HandshakeFailed = func(error) {}
	n.Catalog = catalog.New(catalog.Options{
		Network:  network.New(network.OS()),
		Settings: n.Settings,
		Store:    n.Store,
		IsOwn:    func(netip.AddrPort) bool { return false },
		Address:  func() string { return "127.0.0.1:16001" },
		Log:      storetest.Log{TB: t},
	})
	return n
}

// failingWriter fails the test with whatever is written to it.
type failingWriter struct{ t testing.TB }

func (f failingWriter) Write(b []byte) (int, error) {
	f.t.Errorf("%s", b)
	return len(b), nil
}

// Serve runs s on a free local port until the test ends, and returns the address.
func Serve(t testing.TB, s edge.FrontEnd) string {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		s.Serve(l)
	}()
	t.Cleanup(func() {
		ctx, cancel := context.WithTimeout(context.Background(), time.Second)
		defer cancel()
		s.Shutdown(ctx)
		<-ended
	})
	return l.Addr().String()
}
