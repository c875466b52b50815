package rest

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/sirupsen/logrus"
	"github.com/spf13/pflag"
	"go.uber.org/goleak"

	"paxos/acceptor"
	"paxos/client"
	"paxos/gossip"
	"paxos/internal/base/budget"
	"paxos/internal/base/metrics"
	"paxos/internal/disk/wal"
	"paxos/internal/disk/wal/memfs"
	"paxos/internal/kv"
	"paxos/internal/node"
	"paxos/internal/node/httpio"
	"paxos/internal/node/routes"
	"paxos/internal/node/serve"
	"paxos/internal/node/transport"
	"paxos/internal/rsm"
	"paxos/internal/security/auditlog"
	"paxos/internal/session"
	"paxos/internal/store"
	"paxos/internal/store/catalog"
	"paxos/internal/store/learners"
	"paxos/internal/store/storeconfig"
	"paxos/internal/store/storetest"
	"paxos/learner"
	"paxos/paxos"
	"paxos/proposer"
	"paxos/test/support/testutil"
)

// testTimeout is how long a test waits for something that must happen.
const testTimeout = testutil.Patience

func TestMain(m *testing.M) {
	testutil.SetParallel(6)
	testutil.ReduceGCFrequency() // fewer garbage collections
	goleak.VerifyTestMain(m, goleak.Cleanup(func(code int) { os.Exit(code) }))
}

// addressBook is a transport.Resolver of fixed entries.
type addressBook struct {
	mu        sync.Mutex
	addresses map[paxos.NodeID][]string
	changed   chan struct{}
}

func newAddressBook() *addressBook {
	return &addressBook{addresses: map[paxos.NodeID][]string{}, changed: make(chan struct{})}
}

func (b *addressBook) set(id paxos.NodeID, addresses ...string) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.addresses[id] = addresses
	close(b.changed)
	b.changed = make(chan struct{})
}

func (b *addressBook) Addresses(id paxos.NodeID) []string {
	b.mu.Lock()
	defer b.mu.Unlock()
	return slices.Clone(b.addresses[id])
}

// RoleOf derives the role from the name, for nodes that have an address.
func (b *addressBook) RoleOf(id paxos.NodeID) paxos.RoleName {
	if len(b.Addresses(id)) == 0 {
		return ""
	}
	return roleOf(id)
}

func roleOf(id paxos.NodeID) paxos.RoleName {
	return paxos.RoleName(strings.TrimRight(string(id), "0123456789"))
}

func (b *addressBook) Changed() <-chan struct{} {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.changed
}

// testSeeds are the first members of every test cluster.
var testSeeds = paxos.Seeds{Acceptors: []paxos.NodeID{"acceptor1"}, Learners: []paxos.NodeID{"learner1"}}

func discardLogger() *logrus.Entry {
	log := logrus.New()
	log.SetOutput(io.Discard)
	return logrus.NewEntry(log)
}

type routeKey = routes.Key

// testNode is a node in this process, put together as internal/service does it.
type testNode struct {
	id          paxos.NodeID
	address     string
	url         string
	httpClient  *http.Client
	server      *Server
	routeServer *routes.Server
	routes      []routes.Route
	loop        *node.Loop
	hub         *transport.Hub
	disk        *node.Disk // nil for roles without one
	stop        func()
}

// unlimitedMachine is a store that proposes no maintenance commands, and is never full.
type unlimitedMachine struct{ *kv.Machine }

func (unlimitedMachine) Chores(paxos.LogTime) [][]byte { return nil }
func (unlimitedMachine) Full() bool                    { return false }

// makeRole returns the node's role, and fills in the parts of p that serve it.
func (n *testNode) makeRole(t testing.TB, s *storeconfig.Settings, p *routes.Role) paxos.Role {
	t.Helper()
	c := s.Seeds()
	switch s.Role {
	case paxos.AcceptorRole:
		disk := memfs.New()
		testutil.Must(t, disk.Mkdir("/data"))
		d, found, err := node.OpenDisk(disk, "/data", s.ID, wal.Options{SegmentBytes: 1 << 20})
		testutil.Must(t, err)
		n.disk, p.Starts = d, d.Starts
		p.Acceptor = acceptor.New(acceptor.Config{Node: s.ID, Seeds: c, FreshCluster: paxos.ClusterID{7},
			FreshStore: 7, PageBytes: 1 << 20}, found.Identity)
		return p.Acceptor
	case paxos.ProposerRole:
		p.Proposer = proposer.New(proposer.Config{Node: s.ID, Seeds: c, Start: 1, Seed: 1, TickMillis: 10,
			ElectionTicks: 20, HeartbeatTicks: 5,
			SurveyTicks: 5, ResendTicks: 20, Window: 4, MaxBatch: 100, MaxBatchBytes: 1 << 20, MaxWaiting: 1000,
			MaxWaitingBytes: 1 << 20})
		return p.Proposer
	case paxos.LearnerRole:
		m := unlimitedMachine{kv.New()}
		c := learner.Config{Node: s.ID, Seeds: c, PullTicks: 10, FinishTicks: 50, BeatTicks: 20, ReportTicks: 100,
			PageBytes: 1 << 20}
		p.Machine, p.Learner = m, learner.New(node.Connect(c, m, p.Rules, func() *rsm.Raise { return nil }), m)
		p.Archives = &node.Archives{Learner: p.Learner}
		return p.Learner
	default:
		p.Session = session.New(session.Config{Node: s.ID, Seeds: c,
			Session: paxos.SessionID(s.ID[len(s.ID)-1] - '0'), Seed: 1, Open: kv.Encode(kv.Open{}), SurveyTicks: 10,
			ResendTicks: 40, RetryTicks: 5, ProbeTicks: 10,
			AbandonTicks: 1000, MaxPending: 1000, MaxBytes: 1 << 20})
		return p.Session
	}
}

// startNode starts a node and adds it to the address book.
func startNode(t testing.TB, book *addressBook, id paxos.NodeID, flags ...string) *testNode {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	testutil.Must(t, err)
	address := l.Addr().String()
	set := pflag.NewFlagSet("", pflag.ContinueOnError)
	s := storeconfig.Flags(set, roleOf(id))
	flags = slices.Concat([]string{"--id", string(id), "--listen", address, "--gossip-listen", "127.0.0.1:0",
		"--acceptors", "acceptor1", "--learners", "learner1", "--tick", "10ms"}, flags)
	if s.HasDisk() {
		flags = append(flags, "--data", "/data")
	}
	testutil.Must(t, set.Parse(flags))
	testutil.Must(t, s.Check())
	n := &testNode{id: id, address: address, url: "http://" + address, httpClient: httpClient,
		hub: transport.NewHub(id, s.Seeds().Stamp(), book, discardLogger())}
	metricSet := metrics.New(string(id), string(s.Role))
	lifetime, end := context.WithCancel(context.Background())
	endpoint := &httpio.Endpoint{Log: discardLogger(), PartTimeout: testTimeout,
		Node: &serve.Node{Settings: s.Settings, Started: time.Now(), Life: lifetime,
			Budget: budget.New(budget.Limits{}, true)},
		Measures: httpio.Measures{Requests: metricSet.Requests("requests", "Requests.", "seconds", "Their time.")}}
	p := Parts{Shared: &store.Shared{Node: endpoint.Node, Settings: s, Tokens: storetest.Tokens,
		Version: func() paxos.Number { return paxos.Reads }}} // the newest cluster version
	role := routes.Role{Rules: store.Rules(store.LimitsOf(s)),
		AwaitPoll: func(ctx context.Context, _ bool) { <-ctx.Done() },
		RaiseVersion: func(context.Context) (client.ClusterVersion, error) {
			return client.ClusterVersion{Version: 1, Next: 2, Missing: []paxos.NodeID{"acceptor1"}}, nil
		}}
	if s.TLS.On() {
		n.installCertificate(t, s)
	}
	if s.AuditLog != "" {
		out, err := auditlog.Open(s.AuditLog)
		testutil.Must(t, err)
		p.Shared.Audit = auditlog.New(out, id, func(err error) { t.Error(err) })
		t.Cleanup(func() { testutil.Must(t, p.Shared.Audit.Close()) })
	}
	links := routes.Links{Hub: n.hub}
	links.Gossip, err = gossip.Start(gossip.Options{Node: id, Role: s.Role, Bind: "127.0.0.1:0", REST: address,
		Label: "test", Fast: true})
	testutil.Must(t, err)
	opts := node.Options{Role: n.makeRole(t, s, &role), Network: n.hub, Tick: s.Tick, Now: time.Now,
		Admit: serve.Admit(s.Settings, role.Rules, func() *paxos.Configuration { return n.loop.Configuration() })}
	if n.disk != nil {
		opts.Store = n.disk
	}
	n.loop = node.New(opts)
	endpoint.Loop, endpoint.Learner = n.loop, role.Learner
	switch s.Role {
	case paxos.LearnerRole:
		p.Reader = store.NewReader(p.Shared, role.Machine.(unlimitedMachine).Machine)
		p.Logins = store.NewLoginCache(p.Shared, p.Reader)
	case paxos.ClientRole:
		p.Learners = learners.New(p.Shared, n.hub, n.hub.Dialer, nil)
		p.Store = store.New(p.Shared, p.Learners, p.Learners)
		p.Logins, p.Store.Applied = p.Store.Logins, role.Session.Applied
		p.Catalog = catalog.New(catalog.Options{Settings: s, Address: func() string { return address },
			Store: p.Store})
	}
	n.server = New(endpoint, role, links, p)
	n.routeServer = routes.New(endpoint, role, links, routes.Port{Frontend: n.server, EndLife: end, Version: "test",
		Metrics: metricSet.Handler(), Guard: httpio.NewGuard(s.Settings),
		Faults: &httpio.Faults{Log: discardLogger()}})
	n.routes = n.routeServer.Router.Routes
	n.hub.Handle(n.routeServer.Take)
	n.serve(t, l, p)
	book.set(id, address)
	return n
}

// serve runs the node's HTTP server and loop until the test ends, or n.stop is called.
func (n *testNode) serve(t testing.TB, l net.Listener, p Parts) {
	ctx, cancel := context.WithCancel(context.Background())
	ended := make(chan error, 2)
	go func() { ended <- n.routeServer.Serve(l) }()
	go func() { ended <- n.loop.Run(ctx) }()
	n.stop = sync.OnceFunc(func() {
		shutdownCtx, cancelShutdown := context.WithTimeout(context.Background(), 300*time.Millisecond)
		defer cancelShutdown()
		n.routeServer.Shutdown(shutdownCtx, cancel)
		if p.Learners != nil {
			p.Learners.Close()
		}
		n.hub.Close()
		for range 2 {
			if err := <-ended; err != nil {
				t.Errorf("%s: %v", n.id, err)
			}
		}
		gossipCtx, cancelGossip := context.WithTimeout(context.Background(), 3*time.Second)
		defer cancelGossip()
		_ = n.server.links.Gossip.Stop(gossipCtx)
		if n.disk != nil {
			testutil.Must(t, n.disk.Close())
		}
	})
	t.Cleanup(n.stop)
}

// testCluster has one node of each role. It is initialised and has a leader.
type testCluster struct {
	acceptor, proposer, learner, client *testNode
	book                                *addressBook
}

func newTestCluster(t testing.TB, flags ...string) *testCluster {
	t.Helper()
	b := newAddressBook()
	w := &testCluster{book: b, acceptor: startNode(t, b, "acceptor1", flags...),
		proposer: startNode(t, b, "proposer1", flags...),
		learner:  startNode(t, b, "learner1", flags...), client: startNode(t, b, "client1", flags...)}
	status, body := w.acceptor.post(t, "/init?force&timeout="+testTimeout.String(), "")
	if status != http.StatusOK {
		t.Fatalf("/init says %d: %s", status, body)
	}
	for _, n := range w.all() {
		testutil.Must(t, n.loop.Submit(context.Background(), paxos.Envelope{To: n.id, Message: paxos.Directory{
			Proposers: []paxos.NodeID{"proposer1"}, Clients: []paxos.NodeID{"client1"}, Leader: "proposer1"}}))
	}
	testutil.Until(t, "proposer1 leads", func() bool {
		var l client.Leader
		_, body := w.proposer.get(t, "/leader")
		return json.Unmarshal(body, &l) == nil && l.Leading
	})
	return w
}

func (w *testCluster) all() []*testNode {
	return []*testNode{w.acceptor, w.proposer, w.learner, w.client}
}

var httpClient = &http.Client{Timeout: testTimeout,
	Transport: &http.Transport{DisableKeepAlives: true, ExpectContinueTimeout: testTimeout}}

// call sends a request. headers alternates between names and values.
func (n *testNode) call(t testing.TB, method, path string, body []byte, headers ...string) (*http.Response, []byte) {
	t.Helper()
	r, err := http.NewRequest(method, n.url+path, bytes.NewReader(body))
	testutil.Must(t, err)
	for i := 0; i+1 < len(headers); i += 2 {
		r.Header.Set(headers[i], headers[i+1])
	}
	response, err := n.httpClient.Do(r)
	if err != nil {
		t.Fatalf("%s %s at %s: %v", method, path, n.id, err)
	}
	defer func() { _ = response.Body.Close() }()
	b, err := io.ReadAll(response.Body)
	testutil.Must(t, err)
	return response, b
}

func (n *testNode) get(t testing.TB, path string) (int, []byte) {
	t.Helper()
	r, b := n.call(t, http.MethodGet, path, nil)
	return r.StatusCode, b
}

func (n *testNode) post(t testing.TB, path, body string) (int, []byte) {
	t.Helper()
	r, b := n.call(t, http.MethodPost, path, []byte(body), "Content-Type", "application/json")
	return r.StatusCode, b
}

// wantProblem checks that the answer is a complete problem+json with this status, and contains each wantText.
func wantProblem(t testing.TB, what string, r *http.Response, b []byte, status int, wantText ...string) {
	t.Helper()
	fail := func(why string) { t.Errorf("%s: %s: %d %s", what, why, r.StatusCode, b) }
	if r.StatusCode != status {
		fail(fmt.Sprintf("the status is not %d", status))
		return
	}
	if kind := r.Header.Get("Content-Type"); kind != "application/problem+json" {
		fail("the content type is " + kind)
	}
	var p client.Problem
	if err := paxos.StrictJSON(b, &p); err != nil {
		fail(err.Error())
	}
	if !strings.HasPrefix(p.Type, "urn:paxos:") || p.Title != http.StatusText(status) || p.Status != status ||
		p.Detail == "" {
		fail("the problem lacks a field")
	}
	if strings.Contains(p.Detail, "\n") || strings.Contains(p.Detail, "Go ") ||
		strings.Contains(p.Detail, "goroutine") {
		fail("the detail has a line break or Go internals")
	}
	for _, w := range wantText {
		if !strings.Contains(string(b), w) {
			fail(fmt.Sprintf("the answer lacks %q", w))
		}
	}
}

// wantHealthy checks that a node still answers.
func (n *testNode) wantHealthy(t testing.TB) {
	t.Helper()
	if status, b := n.get(t, "/health"); status != http.StatusOK {
		t.Errorf("%s: /health says %d %s", n.id, status, b)
	}
}
