package rest

import (
	"bufio"
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding"
	"encoding/json"
	"fmt"
	"hash/crc32"
	"io"
	"net/http"
	"net/http/httptest"
	"net/url"
	"reflect"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"paxos/client"
	"paxos/internal/kv"
	"paxos/internal/security/certs"
	"paxos/internal/security/tlsnet"
	"paxos/internal/store"
	"paxos/internal/store/storeconfig"
	"paxos/paxos"
	"paxos/test/support/authority"
	"paxos/test/support/testutil"
)

// tooLarge64 is 2^64, one more than the largest uint64.
const tooLarge64 = "18446744073709551616"

// allMessages has one message of each kind that is sent between nodes.
var allMessages = []paxos.Message{paxos.Survey{}, paxos.Surveyed{}, paxos.Prepare{}, paxos.Promise{}, paxos.Accept{},
	paxos.Accepted{}, paxos.Nack{},
	paxos.Heartbeat{}, paxos.Heard{}, paxos.Highest{}, paxos.HighestIs{}, paxos.Learn{}, paxos.CatchUp{},
	paxos.Chosen{},
	paxos.Voted{}, paxos.Finish{}, paxos.Propose{}, paxos.Proposed{}, paxos.Refused{}, paxos.Notify{}, paxos.Handover{},
	paxos.Init{}, paxos.Initialised{}, paxos.Form{}, paxos.Formed{}, paxos.Enroll{},
	paxos.Kept{}, paxos.StateIs{}, paxos.SnapshotAsk{}, paxos.SnapshotPart{}, paxos.Begin{},
	paxos.Locate{}, paxos.Route{},
	paxos.Configured{Configuration: &paxos.Configuration{Set: paxos.Set{Read: 1, Write: 1,
		Disks: []paxos.StoreOf{{Acceptor: "acceptor1", Store: 1}}, Learners: []paxos.NodeID{"learner1"}}}}}

func messageOf(kind paxos.Kind) paxos.Message {
	for _, m := range allMessages {
		if m.Kind() == kind {
			return m
		}
	}
	panic("there is no message of this kind")
}

// wrongFields returns invalid JSON values for each field of a message.
func wrongFields(m paxos.Message) map[string][]string {
	wrong := map[string][]string{"to": {"1.5", `"not a node"`}, "from": {"{}", `"a/b"`}, "cluster": {"7", `"zz"`},
		"config": {"[]", `{"number":-1}`}, "message": {`"nonsense"`, "1"}}
	for i := range reflect.TypeOf(m).NumField() {
		f := reflect.TypeOf(m).Field(i)
		name, _, _ := strings.Cut(f.Tag.Get("json"), ",")
		wrong[name] = []string{"1.5", `{"nonsense":1}`, "-1", tooLarge64}
		text := reflect.PointerTo(f.Type).Implements(reflect.TypeFor[encoding.TextUnmarshaler]())
		number := reflect.PointerTo(f.Type).Implements(reflect.TypeFor[json.Unmarshaler]())
		if number {
			wrong[name] = append(wrong[name], `"-1"`, `"`+tooLarge64+`"`, `""`, `"x"`, "true", "1e3", `"1.0"`)
		}
		if text && !number {
			wrong[name] = append(wrong[name], `"x"`, "true")
		}
	}
	return wrong
}

// wantUnavailable checks that the watch ends with the event "unavailable" before the next periodic progress event.
func (w *watchStream) wantUnavailable() {
	w.t.Helper()
	var events string
	for range 3 {
		e, err := w.next()
		testutil.Must(w.t, err)
		if events += string(e.Raw); e.Name == "unavailable" {
			break
		}
	}
	if !strings.Contains(events, "may be cut off") {
		w.t.Fatalf("the watch goes on without a quorum:\n%s", events)
	}
	if e, err := w.next(); err == nil {
		w.t.Errorf("after unavailable: %s", e.Raw)
	}
}

// newTwoLearners returns a cluster with two learners, and the learner that its client service prefers.
func newTwoLearners(t *testing.T, flags ...string) (w *testCluster, first *testNode) {
	flags = append(flags, "--learners", "learner2")
	w = newTestCluster(t, flags...)
	second := w.startLearner(t, "learner2", flags...)
	w.put(t, "a", "1")
	// A client service picks its preferred learner by a hash of its own id.
	if crc32.ChecksumIEEE([]byte(w.client.id))%2 == 1 {
		return w, second
	}
	return w, w.learner
}

// decode checks the status of an answer, and parses its JSON body.
func decode[T any](t testing.TB, status int, b []byte, want int) (v T) {
	t.Helper()
	if status != want {
		t.Fatalf("the answer is %d %s, not %d", status, b, want)
	}
	testutil.Must(t, json.Unmarshal(b, &v))
	return v
}

func putBody(key string) []byte {
	return kv.Encode(kv.Txn{Then: []kv.Op{{Put: &kv.Put{Key: key, Value: "v"}}}})
}

// queryForK is the body of a query for the key k.
var queryForK = string(store.RangeQuery(&kv.Range{Span: kv.Span{Key: "k"}}).Append(nil))

// acquire posts a request for a lock or an election, checks the status, and returns the place.
func (w *testCluster) acquire(t testing.TB, path, body string, status int) client.Placed {
	t.Helper()
	got, b := w.client.post(t, path, body)
	return decode[client.Placed](t, got, b, status)
}

// fakeLearners is a client service with two fake learners, whose behaviour depends on the order in which they are
// asked.
type fakeLearners struct {
	client   *testNode
	mu       sync.Mutex
	timeouts []time.Duration // the timeout of each request
	learners []string        // the learner of each request
}

// fakeHandler handles a request at a fake learner; timeout is the request's.
type fakeHandler func(w http.ResponseWriter, r *http.Request, timeout time.Duration)

func hang(_ http.ResponseWriter, r *http.Request, _ time.Duration) { <-r.Context().Done() }

// newFakeLearners starts a client service and its fake learners. The n-th request is handled by handlers[n], and later
// requests by the last handler.
func newFakeLearners(t testing.TB, handlers ...fakeHandler) *fakeLearners {
	t.Helper()
	book := newAddressBook()
	f := &fakeLearners{client: startNode(t, book, "client1", "--learners", "learner2")}
	for _, id := range []paxos.NodeID{"learner1", "learner2"} {
		server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if r.Header.Get("Upgrade") != "" {
				w.WriteHeader(http.StatusUpgradeRequired)
				return
			}
			if r.URL.Path == "/kv/~" { // the client service's health probe
				return
			}
			_, _ = io.Copy(io.Discard, r.Body) // until then, the server does not notice that the client has left
			timeout, err := time.ParseDuration(r.URL.Query().Get("timeout"))
			testutil.Must(t, err)
			f.mu.Lock()
			handler := handlers[min(len(f.timeouts), len(handlers)-1)]
			f.timeouts, f.learners = append(f.timeouts, timeout), append(f.learners, string(id))
			f.mu.Unlock()
			handler(w, r, timeout)
		}))
		t.Cleanup(server.Close)
		book.set(id, strings.TrimPrefix(server.URL, "http://"))
	}
	return f
}

// installCertificate installs a node's certificate, as internal/service does. The test's requests use the same
// certificate.
func (n *testNode) installCertificate(t testing.TB, s *storeconfig.Settings) {
	t.Helper()
	identity, err := tlsnet.Open(s.TLS.Files, s.Owner(), func(err error) { t.Error(err) })
	testutil.Must(t, err)
	n.hub.Dialer = tlsnet.Dialer{Identity: identity, Policy: tlsnet.NewPolicy(s.TLS.Require)}
	own, err := tls.LoadX509KeyPair(s.TLS.Certificate, s.TLS.Key)
	testutil.Must(t, err)
	n.url, n.httpClient = "https://"+n.address,
		newTLSClient(&tls.Config{Certificates: []tls.Certificate{own}, InsecureSkipVerify: true})
}

// cheapHandshake returns c with the fastest key exchange. It is for tests that connect anew for each request.
func cheapHandshake(c *tls.Config) *tls.Config {
	if c = c.Clone(); c != nil {
		c.CurvePreferences = []tls.CurveID{tls.CurveP256}
	}
	return c
}

func newTLSClient(c *tls.Config) *http.Client {
	return &http.Client{Transport: &http.Transport{DisableKeepAlives: true, TLSClientConfig: cheapHandshake(c)},
		Timeout: testTimeout}
}

// newSecureCluster returns a cluster whose nodes share a certificate, which is also an operator's.
func newSecureCluster(t testing.TB, flags ...string) (*testCluster, *authority.Authority) {
	t.Helper()
	a, dir := authority.New(t), t.TempDir()
	names := []*url.URL{certs.OperatorURI(authority.Cluster, "test")}
	for _, id := range []paxos.NodeID{"acceptor1", "proposer1", "learner1", "client1"} {
		names = append(names, certs.Node{Role: roleOf(id), ID: id}.URI(authority.Cluster))
	}
	a.Write(t, dir, a.Issue(t, x509.Certificate{URIs: names}))
	return newTestCluster(t, append(authority.Flags(dir), flags...)...), a
}

// withTLS returns a view of the node whose requests use another TLS configuration.
func (n *testNode) withTLS(c *tls.Config) *testNode {
	other := *n
	if other.httpClient = newTLSClient(c); c == nil {
		other.url = "http://" + n.address
	}
	return &other
}

// raiseVersion raises a cluster to the first version that has users.
func (w *testCluster) raiseVersion(t *testing.T) { w.raiseVersionTo(t, paxos.FirstVersion+1) }

// raiseVersionTo raises the cluster to its next version.
func (w *testCluster) raiseVersionTo(t *testing.T, next paxos.Number) {
	t.Helper()
	raise := paxos.Command{Sequence: paxos.Sequence(next), Body: kv.Encode(kv.Raise{Version: next})}
	learner := paxos.Header{Node: "learner1", Cluster: paxos.ClusterID{7}, Config: testSeeds.Stamp()}
	var sent time.Time
	testutil.Until(t, "the state has the version", func() bool {
		if time.Since(sent) > 5*time.Second { // a proposer that has lost its lead on a busy host drops the command
			sent = time.Now()
			testutil.Must(t, w.proposer.routeServer.Take(learner.Envelope("proposer1",
				paxos.Propose{Commands: []paxos.Command{raise}})))
		}
		version := make(chan paxos.Number, 1)
		testutil.Must(t, w.learner.loop.Inspect(context.Background(),
			func() { version <- w.learner.server.parts.Reader.Machine.Version() }))
		return <-version >= next
	})
	for _, n := range w.all() {
		n.hub.Raise(next)
	}
}

// watchStream is a watch that a test has opened.
type watchStream struct {
	t        testing.TB
	lines    *bufio.Reader
	response *http.Response
	stop     func()
}

// watch opens a watch at a node; it must answer 200.
func (n *testNode) watch(t testing.TB, query string, headers ...string) *watchStream {
	t.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), 3*testTimeout)
	r, err := http.NewRequestWithContext(ctx, http.MethodGet, n.url+"/watch?"+query, nil)
	testutil.Must(t, err)
	for i := 0; i+1 < len(headers); i += 2 {
		r.Header.Set(headers[i], headers[i+1])
	}
	response, err := (&http.Client{Transport: n.httpClient.Transport}).Do(r)
	testutil.Must(t, err)
	w := &watchStream{t, bufio.NewReader(response.Body), response, func() { cancel(); _ = response.Body.Close() }}
	t.Cleanup(w.stop)
	if kind := response.Header.Get("Content-Type"); response.StatusCode != http.StatusOK ||
		kind != "text/event-stream" {
		t.Fatalf("/watch?%s at %s: %d as %s", query, n.id, response.StatusCode, kind)
	}
	return w
}

// sentEvent is a server-sent event.
type sentEvent struct {
	Name string
	ID   uint64 // 0 if it has none
	Raw  []byte
}

func (w *watchStream) next() (e sentEvent, err error) {
	for line := ""; err == nil && line != "\n"; {
		line, err = w.lines.ReadString('\n')
		e.Raw = append(e.Raw, line...)
		switch name, value, _ := strings.Cut(strings.TrimSpace(line), ": "); {
		case name == "event":
			e.Name = value
		case name == "id" && err == nil:
			e.ID, err = strconv.ParseUint(value, 10, 64)
		}
	}
	return e, err
}

// want checks that these changes come next. Each has the form "revision:put key=value …".
func (w *watchStream) want(list ...string) {
	w.t.Helper()
	for _, want := range list {
		got := ""
		for got == "" {
			e, err := w.next()
			if err != nil {
				w.t.Fatalf("want the event %s, got the error %v", want, err)
			}
			got = formatEvent(w.t, e)
		}
		if got != want {
			w.t.Fatalf("got the event %s, want %s", got, want)
		}
	}
}

// formatEvent returns a short form of an event, or "" for progress. An event "present" carries the initial keys of a
// watch, and "resync" says that the watcher has missed compacted changes.
func formatEvent(t testing.TB, e sentEvent) string {
	t.Helper()
	_, data, _ := strings.Cut(string(e.Raw), "data: ")
	switch e.Name {
	case "change":
		var c client.Changes
		testutil.Must(t, json.Unmarshal([]byte(data), &c))
		if uint64(c.Revision) != e.ID {
			t.Errorf("the id of %s is %d", data, e.ID)
		}
		text := fmt.Sprintf("%d:", c.Revision)
		for _, e := range c.Events {
			text += e.Type + " " + e.Key
			if e.Type == "put" {
				text += "=" + e.Text()
			}
			if e.Prev != nil {
				text += " was " + e.Prev.Text()
			}
			text += ";"
		}
		return text
	case "progress":
		var p client.Progress
		testutil.Must(t, json.Unmarshal([]byte(data), &p))
		if uint64(p.Revision) != e.ID || p.Learner == "" {
			t.Errorf("a progress event has a wrong id or no learner: %s", e.Raw)
		}
		return ""
	case "present":
		var c client.Changes
		testutil.Must(t, json.Unmarshal([]byte(data), &c))
		text := fmt.Sprintf("%s %d:", c.Present, c.Revision)
		for _, e := range c.Events {
			text += fmt.Sprintf("%s %s=%s of %d;", e.Type, e.Key, e.Text(), e.Mod)
		}
		return text
	case "resync":
		var r client.Resync
		testutil.Must(t, json.Unmarshal([]byte(data), &r))
		return fmt.Sprintf("resync %d %d", r.Revision, r.Compacted)
	}
	t.Errorf("an unknown event: %s", e.Raw)
	return "?"
}

// startLearner starts or restarts a learner, and waits until it answers.
func (w *testCluster) startLearner(t testing.TB, id paxos.NodeID, flags ...string) *testNode {
	t.Helper()
	n := startNode(t, w.book, id, flags...)
	testutil.Must(t, n.loop.Submit(t.Context(), paxos.Envelope{To: id, Message: paxos.Directory{
		Proposers: []paxos.NodeID{"proposer1"}, Clients: []paxos.NodeID{"client1"}, Leader: "proposer1"}}))
	testutil.Until(t, string(id)+" answers", func() bool {
		status, _ := n.get(t, "/kv/?prefix&count_only")
		return status == http.StatusOK
	})
	return n
}
