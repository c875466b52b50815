package consul

import (
	"context"
	"io"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/hashicorp/consul/api"

	"paxos/internal/frontend/edge/edgetest"
	"paxos/internal/kv"
	"paxos/internal/store"
	"paxos/test/support/testutil"
)

// testTimeout bounds every wait of a test.
const testTimeout = testutil.Patience

// testNode is a front end over an in-memory store, with Consul's own client connected to it.
type testNode struct {
	*edgetest.ClientService
	t       *testing.T
	server  *Server
	address string
	client  *api.Client
	kv      *api.KV
	source  store.Querier
	// afterRead is called once, after the next read and before its caller has the answer.
	afterRead atomic.Pointer[func() error]
	// onQuery, unless it is nil, is called before each query.
	onQuery atomic.Pointer[func(store.Read, *store.Query)]
}

func newNode(t *testing.T) *testNode {
	n := &testNode{ClientService: edgetest.New(t), t: t}
	n.source, n.Store.Querier = n.Store.Querier, n
	n.server = New(n.Parts)
	n.server.MinTTL = 500 * time.Millisecond
	n.address = edgetest.Serve(t, n.server)
	n.client = n.clientWith(api.Config{})
	n.kv = n.client.KV()
	return n
}

// Query implements store.Querier.
func (n *testNode) Query(ctx context.Context, read store.Read, q *store.Query) (store.Answer, error) {
	if observe := n.onQuery.Load(); observe != nil {
		(*observe)(read, q)
	}
	a, err := n.source.Query(ctx, read, q)
	if q.Kind == store.QueryRead {
		if after := n.afterRead.Swap(nil); after != nil {
			err = (*after)()
		}
	}
	return a, err
}

// countQueries returns how many of the queries during a call of do are selected.
func (n *testNode) countQueries(selects func(store.Read, *store.Query) bool, do func()) int {
	var count atomic.Int32
	n.onQuery.Store(new(func(read store.Read, q *store.Query) {
		if selects(read, q) {
			count.Add(1)
		}
	}))
	defer n.onQuery.Store(nil)
	do()
	return int(count.Load())
}

func (n *testNode) clientWith(c api.Config) *api.Client {
	c.Address = n.address
	client, err := api.NewClient(&c)
	n.must(err)
	return client
}

func (n *testNode) must(err error) {
	n.t.Helper()
	if err != nil {
		n.t.Fatal(err)
	}
}

// wantTrue checks that a write returned true and no error.
func (n *testNode) wantTrue(done bool, _ *api.WriteMeta, err error) {
	n.t.Helper()
	if !done || err != nil {
		n.t.Fatalf("got %v, %v; want true", done, err)
	}
}

// wantFalse checks that a write returned false and no error.
func (n *testNode) wantFalse(done bool, _ *api.WriteMeta, err error) {
	n.t.Helper()
	if done || err != nil {
		n.t.Fatalf("got %v, %v; want false", done, err)
	}
}

// call sends a request. header alternates between names and values.
func (n *testNode) call(method, path, body string, header ...string) (*http.Response, string) {
	n.t.Helper()
	r, err := http.NewRequest(method, "http://"+n.address+path, strings.NewReader(body))
	n.must(err)
	for i := 0; i < len(header); i += 2 {
		r.Header.Set(header[i], header[i+1])
	}
	response, err := (&http.Client{Timeout: testTimeout}).Do(r)
	n.must(err)
	defer response.Body.Close()
	b, err := io.ReadAll(response.Body)
	n.must(err)
	return response, string(b)
}

// expect sends a request, and checks the answer's status and that its body contains a text.
func (n *testNode) expect(status int, text, method, path, body string, header ...string) {
	n.t.Helper()
	if response, got := n.call(method, path, body, header...); response.StatusCode != status ||
		!strings.Contains(got, text) {
		n.t.Errorf("%s %.80s: got %d %.300s; want %d %s", method, path, response.StatusCode, got, status, text)
	}
}

func (n *testNode) put(key, value string) {
	n.t.Helper()
	_, err := n.kv.Put(&api.KVPair{Key: key, Value: []byte(value)}, nil)
	n.must(err)
}

func (n *testNode) get(key string) *api.KVPair {
	n.t.Helper()
	pair, _, err := n.kv.Get(key, nil)
	n.must(err)
	return pair
}

func (n *testNode) createSession(options api.SessionEntry) string {
	n.t.Helper()
	id, _, err := n.client.Session().Create(&options, nil)
	n.must(err)
	return id
}

// submit submits a command directly to the store, as another API would.
func (n *testNode) submit(command any) kv.Result {
	n.t.Helper()
	result, err := n.Store.DoWithRetries(n.t.Context(), store.Caller{}, command)
	n.must(err)
	return result
}

func (n *testNode) write(ops ...kv.Op) kv.Result { return n.submit(kv.Flat{Txn: kv.Txn{Then: ops}}) }

func (n *testNode) countAnnotations(kind kv.Annotation) int {
	return n.write(rangeOp(kind.Span(kv.Prefix("")))).Responses[0].Count
}

func (n *testNode) waitUntil(what string, holds func() bool) {
	n.t.Helper()
	for end := time.Now().Add(testTimeout); !holds(); time.Sleep(5 * time.Millisecond) {
		if time.Now().After(end) {
			n.t.Fatalf("timed out waiting until %s", what)
		}
	}
}

// startBlockingRead starts a blocking read, and returns once the read is waiting. The returned function waits for the
// answer.
func (n *testNode) startBlockingRead(read func(*api.QueryOptions) (*api.QueryMeta, error),
	index uint64) (wait func() uint64) {
	n.t.Helper()
	var meta *api.QueryMeta
	done := make(chan error, 1)
	go func() {
		var err error
		meta, err = read((&api.QueryOptions{WaitIndex: index}).WithContext(n.t.Context()))
		done <- err
	}()
	n.waitUntil("the read waits", func() bool { return n.Store.Watching() > 0 })
	return func() uint64 {
		n.t.Helper()
		select {
		case err := <-done:
			n.must(err)
		case <-time.After(testTimeout):
			n.t.Fatal("the blocking read is not answered")
		}
		return meta.LastIndex
	}
}
