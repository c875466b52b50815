// Package memory stands in for an etcd cluster in third-party tests. It runs several of our etcd front ends over one
// store in memory.
//
// It is not a cluster: nothing is replicated, and a member that stops loses only its connections and watchers. While no
// majority of the members runs, they report no leader and refuse linearizable reads, but accept writes.
package memory

import (
	"cmp"
	"context"
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"paxos/internal/base/metrics"
	"paxos/internal/frontend/edge"
	"paxos/internal/frontend/edge/edgetest"
	"paxos/internal/frontend/etcd"
	"paxos/internal/node/serve"
	"paxos/internal/store"
	"paxos/paxos"
	"paxos/test/support/ports"
	"paxos/test/support/testutil"
)

// Cluster is a group of members that share one store.
type Cluster struct {
	Members []*Member

	t             testing.TB
	node          *edgetest.ClientService
	progressEvery time.Duration
}

// Member is one front end. It keeps its address when it restarts.
type Member struct {
	Address string

	cluster *Cluster
	id      paxos.NodeID
	running atomic.Bool

	mu     sync.Mutex
	server *etcd.Server
	served chan struct{} // closed when server has ended
}

// New starts size members over an empty store. They stop when the test ends. progressEvery is the interval of progress
// notifications to watchers; 0 means the default.
func New(t testing.TB, size int, progressEvery time.Duration) *Cluster {
	c := &Cluster{t: t, node: edgetest.New(t), progressEvery: progressEvery}
	for i := range size {
		id := paxos.NodeID(fmt.Sprint("client", i+1))
		c.Members = append(c.Members, &Member{Address: ports.Free(t), cluster: c, id: id})
	}
	t.Cleanup(c.Stop)
	for _, m := range c.Members {
		testutil.Must(t, m.Start())
	}
	return c
}

// Stop stops all members.
func (c *Cluster) Stop() {
	for _, m := range c.Members {
		m.Stop()
	}
}

// Leader returns the index of the first running member, which is reported as the leader while a majority runs.
func (c *Cluster) Leader() int {
	return slices.IndexFunc(c.Members, func(m *Member) bool { return m.running.Load() })
}

// status returns what the front ends report: the running members, and no leader unless they are a majority.
func (c *Cluster) status() *edge.Status {
	status := *c.node.Status()
	status.Members = nil
	for _, m := range c.Members {
		if m.running.Load() {
			status.Members = append(status.Members, edge.Member{ID: m.id, URL: m.URL()})
		}
	}
	if len(status.Members) <= len(c.Members)/2 {
		status.Leader = ""
	}
	return &status
}

// Query implements store.Querier.
func (c *Cluster) Query(ctx context.Context, r store.Read, q *store.Query) (store.Answer, error) {
	if r.Consistency != store.Session && c.status().Leader == "" {
		return store.Answer{}, &serve.Error{Code: serve.NoQuorum, Detail: "no majority of the members runs"}
	}
	return c.node.Store.Query(ctx, r, q)
}

// URL is the member's endpoint.
func (m *Member) URL() string { return "http://" + m.Address }

// Start starts the member, unless it is running.
func (m *Member) Start() error {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.running.Load() {
		return nil
	}
	c := m.cluster
	parts, settings, first := *c.node.Parts, *c.node.Settings, c.node.Store
	nodeSettings := *settings.Settings
	nodeSettings.ID, settings.Settings = m.id, &nodeSettings
	registry := metrics.New(string(m.id), string(paxos.ClientRole))
	parts.Settings, parts.Store = &settings, store.New(first.Shared, c, first.Reads)
	parts.Store.Logins = first.Logins
	parts.Status, parts.Metrics = c.status, registry.Handler()
	parts.Requests = registry.Requests(requestsMetric, "Requests.", "seconds", "Their time.")
	server, err := etcd.New(&parts)
	if err != nil {
		return err
	}
	server.ProgressEvery = cmp.Or(c.progressEvery, server.ProgressEvery)
	l, err := net.Listen("tcp", m.Address)
	if err != nil {
		return err
	}
	served := make(chan struct{})
	m.server, m.served = server, served
	m.running.Store(true)
	go func() {
		defer close(served)
		server.Serve(l)
	}()
	return nil
}

// Stop stops the member, if it is running.
func (m *Member) Stop() {
	m.mu.Lock()
	defer m.mu.Unlock()
	if !m.running.Swap(false) {
		return
	}
	ctx, cancel := context.WithTimeout(context.Background(), 100*time.Millisecond)
	defer cancel()
	m.server.Shutdown(ctx)
	<-m.served
}

// Watchers returns how many watchers are open at the member.
func (m *Member) Watchers() int {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.server.Store.Watching()
}

const requestsMetric = "requests"

// Calls returns how many calls the member has answered since its start. It sums the lines of the request metric that
// contain all the given words.
func (m *Member) Calls(words ...string) (sum int) {
	m.mu.Lock()
	defer m.mu.Unlock()
	page := httptest.NewRecorder()
	m.server.Metrics.ServeHTTP(page, httptest.NewRequest(http.MethodGet, "/metrics", nil))
	for line := range strings.Lines(page.Body.String()) {
		lacks := func(word string) bool { return !strings.Contains(line, word) }
		if strings.HasPrefix(line, requestsMetric+"{") && !slices.ContainsFunc(words, lacks) {
			n, err := strconv.Atoi(strings.TrimSpace(line[strings.LastIndex(line, " "):]))
			testutil.Must(m.cluster.t, err)
			sum += n
		}
	}
	return sum
}
