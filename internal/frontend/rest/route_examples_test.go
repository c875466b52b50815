package rest

import (
	"bufio"
	"fmt"
	"io"
	"maps"
	"net"
	"net/http"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"paxos/paxos"
	"paxos/test/support/testutil"
)

// routeExample is a request that a route always answers in the same way. Each # is replaced by a new number.
type routeExample struct {
	path, body       string
	status           int
	ignoresBody      bool // the route ignores the body
	hasPreconditions bool // preconditions apply to the key that the route reads or writes
}

// routeExamples has a request for each route, by "METHOD /path" as in the router. The example for GET also serves HEAD.
// A GET needs none if it answers its samplePath with 200.
var routeExamples = map[string]routeExample{
	"GET /view-logs":                 {path: "/view-logs?limit=1", status: 200},
	"POST /gossip":                   {path: "/gossip", body: `{"join":[]}`, status: 400},
	"GET /slots":                     {path: "/slots?limit=1", status: 200},
	"GET /labels":                    {path: "/labels?limit=1", status: 200},
	"GET /ui/api/values":             {path: "/ui/api/values?limit=16", status: 200},
	"POST /ui/api/hand/:id/:message": {path: "/ui/api/hand/none/hold", status: 404, ignoresBody: true},
	// for=0s is invalid on purpose: holding the only proposer out of elections would stop writes.
	"POST /hold":                {path: "/hold?for=0s", status: 400, ignoresBody: true},
	"DELETE /hold":              {path: "/hold", status: 200, ignoresBody: true},
	"GET /ui":                   {path: "/ui", status: 302},
	"GET /ui/static/*file":      {path: "/ui/static/main.js", status: 200},
	"GET /ui/api/log":           {path: "/ui/api/log?limit=1", status: 200},
	"GET /ui/api/slots/:slot":   {path: "/ui/api/slots/1", status: 200},
	"GET /ui/api/nodes/:id":     {path: "/ui/api/nodes/none", status: 404},
	"POST /ui/api/scenes/:name": {path: "/ui/api/scenes/none", status: 404, ignoresBody: true},
	"POST /ui/api/next":         {path: "/ui/api/next", status: 204, ignoresBody: true},
	// Faults can be injected only into a local cluster, which this is not.
	"POST /ui/api/faults":   {path: "/ui/api/faults", status: 403, ignoresBody: true},
	"DELETE /ui/api/faults": {path: "/ui/api/faults", status: 403, ignoresBody: true},
	"GET /kv":               {path: "/kv?prefix", status: 200},
	"GET /kv/*key":          {path: "/kv/k", status: 200, hasPreconditions: true},
	"GET /read":             {path: "/read?limit=1", status: 200},
	"POST /services": {path: "/services", body: `{"name":"web","lease":"00000000000000ab"}`,
		status: 404},
	"GET /lease/:id":  {path: "/lease/00000000000000ab", status: 404},
	"GET /watch":      {path: "/watch?prefix", status: 200},
	"GET /get-values": {path: "/get-values?limit=1", status: 200},
	"GET /chosen":     {path: "/chosen?limit=1", status: 200},
	// A learner that is already a member refuses to install a snapshot.
	"PUT /snapshot":                  {path: "/snapshot", body: "x", status: 409, ignoresBody: true},
	"GET /outcome":                   {path: "/outcome?session=0000000000000001&sequence=1", status: 200},
	"POST /query":                    {path: "/query", body: queryForK, status: 200},
	"GET /get-responses":             {path: "/get-responses?limit=1", status: 200},
	"DELETE /outcome/:key":           {path: "/outcome/burnt#", status: 200, ignoresBody: true},
	"DELETE /outcome/:key/:sequence": {path: "/outcome/00000000000000ab/1", status: 200, ignoresBody: true},
	"POST /send":                     {path: "/send", body: `{"value":"x"}`, status: 200},
	"PUT /kv/*key":                   {path: "/kv/k", body: "x", status: 200, hasPreconditions: true},
	"DELETE /kv/*key":                {path: "/kv/none", status: 200, ignoresBody: true, hasPreconditions: true},
	"POST /kv/*key":                  {path: "/kv/n", body: `{"increment":"1"}`, status: 200, hasPreconditions: true},
	"POST /kv":                       {path: "/kv", body: `{"commands":[{"value":"x"}]}`, status: 200},
	"POST /txn":                      {path: "/txn", body: `{"then":[{"range":{"key":"k"}}]}`, status: 200},
	"POST /lower-tls":                {path: "/lower-tls", status: 200, ignoresBody: true},
	"PUT /archive":                   {path: "/archive", body: `{"place":"p","next":"1"}`, status: 200},
	"POST /version":                  {path: "/version", status: 409, ignoresBody: true},
	"POST /members":                  {path: "/members", body: `{"acceptors":["a"],"learners":["l"]}`, status: 409},
	"POST /retire":                   {path: "/retire", status: 409, ignoresBody: true}, // it is the only proposer
	"POST /witness":                  {path: "/witness", body: `{}`, status: 409},       // it names no cluster
	"GET /recover":                   {path: "/recover", status: 409},
	"PUT /recover":                   {path: "/recover", body: "x", status: 409, ignoresBody: true},
	"PUT /repair":                    {path: "/repair", body: "x", status: 404},
	"POST /repair":                   {path: "/repair", body: "x", status: 400},
	"POST /recover":                  {path: "/recover", body: `{"step":"none"}`, status: 400},
	"POST /revision": {path: "/revision", body: `{"above":"1","prefixes_base64":["eg=="]}`,
		status: 409},
	"PUT /quotas/*key":          {path: "/quotas/none/", body: `{"bytes":"0"}`, status: 400},
	"DELETE /quotas/*key":       {path: "/quotas/", status: 400, ignoresBody: true},
	"GET /revision":             {path: "/revision?back=1", status: 200},
	"POST /compact":             {path: "/compact", body: `{"revision":"9000000"}`, status: 400},
	"POST /lease":               {path: "/lease", body: `{"ttl":"60s"}`, status: 200},
	"POST /lease/:id/keepalive": {path: "/lease/00000000000000ab/keepalive", status: 404, ignoresBody: true},
	"DELETE /lease/:id":         {path: "/lease/00000000000000ab", status: 404, ignoresBody: true},
	"GET /auth/users/:name":     {path: "/auth/users/none", status: 404},
	"GET /auth/roles/:name":     {path: "/auth/roles/none", status: 404},
	// These need a newer version than that of the cluster.
	"POST /auth/login":                     {path: "/auth/login", status: 200, ignoresBody: true},
	"POST /auth/logout":                    {path: "/auth/logout", status: 400, ignoresBody: true},
	"POST /auth/revoke":                    {path: "/auth/revoke", body: `{"certificate":""}`, status: 400},
	"POST /auth/enable":                    {path: "/auth/enable", status: 409, ignoresBody: true},
	"POST /auth/disable":                   {path: "/auth/disable", status: 409, ignoresBody: true},
	"PUT /auth/users/:name":                {path: "/auth/users/u", body: `{"no_password":true}`, status: 409},
	"DELETE /auth/users/:name":             {path: "/auth/users/u", status: 409, ignoresBody: true},
	"PUT /auth/users/:name/password":       {path: "/auth/users/u/password", body: `{"no_password":true}`, status: 409},
	"PUT /auth/users/:name/roles/:role":    {path: "/auth/users/u/roles/r", status: 409, ignoresBody: true},
	"DELETE /auth/users/:name/roles/:role": {path: "/auth/users/u/roles/r", status: 409, ignoresBody: true},
	"PUT /auth/roles/:name":                {path: "/auth/roles/r", status: 409, ignoresBody: true},
	"DELETE /auth/roles/:name":             {path: "/auth/roles/r", status: 409, ignoresBody: true},
	"PUT /auth/roles/:name/permissions": {path: "/auth/roles/r/permissions", body: `{"prefix":true,"access":"read"}`,
		status: 409},
	"DELETE /auth/roles/:name/permissions": {path: "/auth/roles/r/permissions?prefix", status: 409, ignoresBody: true},
	"POST /lock/:name":                     {path: "/lock/l#", body: `{"ttl":"60s"}`, status: 200},
	"DELETE /lock/:name":                   {path: "/lock/free?token=1", status: 409, ignoresBody: true},
	"POST /election/:name":                 {path: "/election/e#", body: `{"ttl":"60s"}`, status: 200},
	"PUT /election/:name":                  {path: "/election/free?token=1", body: "x", status: 409},
	"DELETE /election/:name":               {path: "/election/free?token=1", status: 409, ignoresBody: true},
}

// exampleOf returns the example of a route. For a Paxos message, it builds one that is addressed to another node, and
// so changes nothing.
func exampleOf(n *testNode, method, path string) (routeExample, bool) {
	if method == http.MethodPost {
		for _, kind := range acceptedKinds[roleOf(n.id)] {
			if path == "/"+kind.String() {
				body := `{"to":"other"}`
				switch kind {
				case paxos.KindPropose:
					body = `{"to":"other","commands":[{"session":"0000000000000001","sequence":"1","body":"AQE="}]}`
				case paxos.KindConfigured:
					body = `{"to":"other","configuration":` + forgedConfiguration + `}`
				case paxos.KindAccept:
					body = `{"to":"other","proposals":[{"slot":"1"}]}`
				}
				return routeExample{path: path, body: body, status: http.StatusMisdirectedRequest}, true
			}
		}
	}
	if method == http.MethodHead {
		method = http.MethodGet
	}
	e, ok := routeExamples[method+" "+path]
	if !ok && method == http.MethodGet {
		return routeExample{path: samplePath(path), status: http.StatusOK}, true
	}
	return e, ok
}

// clientBehavior is a set of headers that HTTP clients may send, with the status that RFC 9110 requires. The numbers in
// the names are sections of that RFC.
type clientBehavior struct {
	name    string
	headers func(address string) []string
	// want returns the expected status, or 0 if any status below 500 will do.
	want func(method string, e routeExample) int
}

func headerLines(text ...string) func(string) []string { return func(string) []string { return text } }

func isWrite(method string) bool { return method != http.MethodGet && method != http.MethodHead }

// usualStatus expects the example's usual status, because the header is ignored.
func usualStatus(_ string, e routeExample) int { return e.status }

// statusForWrites expects the given status for a write, and the example's usual status for a read.
func statusForWrites(status int) func(string, routeExample) int {
	return func(method string, e routeExample) int {
		if isWrite(method) {
			return status
		}
		return e.status
	}
}

var clientBehaviors = []clientBehavior{
	{"nothing", headerLines(), usualStatus},
	{"a foreign Upgrade (7.8)", headerLines("Connection: Upgrade, HTTP2-Settings", "Upgrade: h2c",
		"HTTP2-Settings: AAMAAABkAAQAoAAAAAIAAAAA"), usualStatus},
	{"an Upgrade to TLS (7.8)", headerLines("Connection: Upgrade", "Upgrade: TLS/1.2"), usualStatus},
	{"a Range (14.2)", headerLines("Range: bytes=0-0"), usualStatus},
	{"a part of a value (14.5)", headerLines("Content-Range: bytes 5-9/10"), func(method string, e routeExample) int {
		if method == http.MethodPut {
			return http.StatusBadRequest
		}
		return e.status
	}},
	{"an unknown coding (15.5.16)", headerLines("Content-Encoding: br"), func(_ string, e routeExample) int {
		if e.body != "" {
			return http.StatusUnsupportedMediaType
		}
		return e.status
	}},
	{"no coding", headerLines("Content-Encoding: identity"), usualStatus},
	{"a character set, which changes no byte", headerLines("Content-Encoding: UTF-8"), usualStatus},
	{"an unknown expectation (10.1.1)", headerLines("Expect: tea"),
		func(string, routeExample) int { return http.StatusExpectationFailed }},
	{"If-None-Match with foreign tags (13.1.2)", headerLines(`If-None-Match: "7-gzip", "x"`),
		func(method string, e routeExample) int {
			if isWrite(method) && !e.hasPreconditions {
				return 0
			}
			return e.status
		}},
	{"If-Match with a foreign tag (13.1.1)", headerLines(`If-Match: "7-gzip"`),
		func(method string, e routeExample) int {
			switch {
			case e.hasPreconditions:
				return http.StatusPreconditionFailed
			case isWrite(method):
				return 0
			}
			return e.status
		}},
	{"JSON refused (12.4.2)", headerLines("Accept: application/json;q=0, */*"), usualStatus},
	{"a web page of this node", func(address string) []string { return []string{"Origin: http://" + address} },
		usualStatus},
	{"a page of another site", headerLines("Origin: http://site.example"), statusForWrites(http.StatusForbidden)},
	{"a page of another site, in a new browser", headerLines("Sec-Fetch-Site: cross-site"),
		statusForWrites(http.StatusForbidden)},
	{"a page of another port", headerLines("Sec-Fetch-Site: same-site", "Origin: http://127.0.0.1:1"),
		statusForWrites(http.StatusForbidden)},
	{"a page that uses DNS rebinding (7.4)", headerLines("Host: site.example:6001",
		"Origin: http://site.example:6001"),
		func(string, routeExample) int { return http.StatusMisdirectedRequest }},
	{"a name of this machine", headerLines("Host: client1:6000"), usualStatus},
}

var exampleCounter atomic.Int64

// rawRequest returns the request as it is sent.
func (e routeExample) rawRequest(method, address string, headers []string) string {
	b := fmt.Sprintf("%s %s HTTP/1.1\r\n", method, strings.Replace(e.path, "#", fmt.Sprint(exampleCounter.Add(1)), 1))
	if !slices.ContainsFunc(headers, func(h string) bool { return strings.HasPrefix(h, "Host:") }) {
		b += "Host: " + address + "\r\n"
	}
	for _, h := range headers {
		b += h + "\r\n"
	}
	if isWrite(method) {
		b += fmt.Sprintf("Content-Length: %d\r\n", len(e.body))
		return b + "\r\n" + e.body
	}
	return b + "\r\n"
}

// roundTripRaw sends a raw request and reads the answer. After a HEAD, it checks that no body follows.
func roundTripRaw(t *testing.T, address, method, text string, body ...byte) (*http.Response, []byte) {
	t.Helper()
	conn, err := net.Dial("tcp", address)
	testutil.Must(t, err)
	defer func() { _ = conn.Close() }()
	testutil.Must(t, conn.SetDeadline(time.Now().Add(testTimeout)))
	if _, err = (&net.Buffers{[]byte(text), body}).WriteTo(conn); err != nil {
		t.Errorf("%.100q: the server did not read the request: %v", text, err)
	}
	in := bufio.NewReader(conn)
	r, err := http.ReadResponse(in, &http.Request{Method: method})
	if err != nil {
		t.Errorf("%.100q: %v", text, err)
		return &http.Response{}, nil
	}
	if method == http.MethodHead {
		testutil.Must(t, conn.(*net.TCPConn).CloseWrite())
		rest, err := io.ReadAll(in)
		testutil.Must(t, err)
		return r, rest
	}
	if r.Header.Get("Content-Type") == "text/event-stream" {
		return r, nil // the body never ends
	}
	b, err := io.ReadAll(r.Body)
	testutil.Must(t, err)
	return r, b
}

// forEachRoute calls try for each route of each role, in a fixed order.
func forEachRoute(t *testing.T, w *testCluster, try func(n *testNode, method, path string, e routeExample)) {
	used := map[string]bool{}
	for _, n := range w.all() {
		for _, route := range n.routes {
			e, ok := exampleOf(n, route.Method, route.Path)
			if !ok {
				t.Errorf("%s %s of a %s has no example", route.Method, route.Path, roleOf(n.id))
				continue
			}
			used[route.Method+" "+route.Path] = true
			try(n, route.Method, route.Path, e)
		}
	}
	for _, name := range slices.Sorted(maps.Keys(routeExamples)) {
		if !used[name] {
			t.Errorf("there is no route %s", name)
		}
	}
}

// A route that reads a body must send 100 Continue to a client that waits for it (RFC 9110, section 10.1.1).
func TestEveryRouteHandlesExpectContinue(t *testing.T) {
	t.Parallel()
	w := newTestCluster(t)
	w.put(t, "k", "x")
	forEachRoute(t, w, func(n *testNode, method, path string, e routeExample) {
		if e.body == "" || !isWrite(method) {
			return
		}
		conn, err := net.Dial("tcp", n.address)
		testutil.Must(t, err)
		defer func() { _ = conn.Close() }()
		testutil.Must(t, conn.SetDeadline(time.Now().Add(testTimeout)))
		request := e.rawRequest(method, "x", []string{"Expect: 100-continue"})
		_, err = io.WriteString(conn, strings.TrimSuffix(request, e.body))
		testutil.Must(t, err)
		in := bufio.NewReader(conn)
		r, err := http.ReadResponse(in, nil)
		testutil.Must(t, err)
		if r.StatusCode == http.StatusContinue {
			_, err = io.WriteString(conn, e.body)
			testutil.Must(t, err)
			r, err = http.ReadResponse(in, nil)
			testutil.Must(t, err)
		}
		if r.StatusCode != e.status {
			t.Errorf("%s %s at %s: %d, want %d", method, path, n.id, r.StatusCode, e.status)
		}
	})
}
