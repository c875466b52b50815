//go:build full

package rest

import (
	"bytes"
	"context"
	"crypto/tls"
	"fmt"
	"net/http"
	"strings"
	"testing"

	"paxos/internal/node/httpio"
	"paxos/internal/node/routes"
	"paxos/internal/security/certs"
	"paxos/paxos"
	"paxos/test/support/testutil"
)

// These tests walk every route of every role, with thousands of requests. forEachRoute supplies an example request for
// each route, in whose path # stands for a unique text. A route's class says who may call it.

// The store has no users here, so only the certificate check protects the keys.
func TestNoRouteRevealsKeysWithoutACertificate(t *testing.T) {
	w, a := newSecureCluster(t, "--tls-require=certificates", "--request-timeout=10s")
	w.raiseVersion(t)
	g := authCluster{w, a, map[string]*tls.Config{}}
	g.mustRequest(t, "POST /send", `{"value":"`+secretText+`"}`)
	g.mustRequest(t, "PUT /kv/k-"+secretText, secretText)
	_, rows := readAccessTable(t)
	for _, n := range g.all() {
		for _, route := range routesOf(n) {
			want := "403"
			if rows[strings.Replace(route.Method, "HEAD", "GET", 1)+" "+route.Path][0] == "yes" {
				want = "yes"
			}
			for _, caller := range []string{"nobody", "root", "foreign"} {
				if got, answer := g.tryRoute(t, n, route, caller); got != want || strings.Contains(answer, secretText) {
					t.Errorf("%v at %s for %s: want %s, got %.200s", route, n.id, caller, want, answer)
				}
			}
		}
	}
	if status, b := g.client.withTLS(a.Client(a.User(t, "ann"))).get(t, "/kv/k"); status != http.StatusOK {
		t.Errorf("with a certificate: %d %s", status, b)
	}
}

// Users may connect without TLS here.
func TestRoutesAdmitTheCallersOfTheirClass(t *testing.T) {
	w, a := newSecureCluster(t, "--tls-require=nodes", "--pprof")
	learner := a.Node(t, certs.Node{Role: paxos.LearnerRole, ID: "learner1"})
	for caller, c := range map[string]*tls.Config{"nobody": nil, "TLS alone": a.Client(),
		"a user":      a.Client(a.User(t, "alice")),
		"an operator": a.Client(a.Operator(t, "bob")), "a node": a.Client(learner)} {
		trusted := caller == "an operator" || caller == "a node"
		for _, n := range w.all() {
			target := n.withTLS(c)
			for _, route := range n.routes {
				if route.Method == http.MethodHead || strings.Contains(route.Path, "/profile") ||
					strings.Contains(route.Path, "/trace") {
					continue
				}
				class := route.Class
				guarded := class == routes.Peers || class == routes.Operators || class == routes.RootOperators
				if trusted && !guarded { // the request might block
					continue
				}
				r, b := target.call(t, route.Method, samplePath(route.Path)+"?nonsense", nil)
				refused := strings.Contains(string(b), "urn:paxos:needs-certificate")
				allowed := !guarded || caller == "an operator" || trusted && class == routes.Peers
				if refused == allowed || refused && r.StatusCode != http.StatusForbidden {
					t.Errorf("%s asks %s for %s %s (class %d): %d %s",
						caller, n.id, route.Method, route.Path, class, r.StatusCode, b)
				}
			}
		}
	}
}

// TestEveryRouteFollowsRFC9110 checks what RFC 9110 requires of a server, at each route of each role.
func TestEveryRouteFollowsRFC9110(t *testing.T) {
	w := newTestCluster(t)
	w.put(t, "k", "x")
	forEachRoute(t, w, func(n *testNode, method, path string, e routeExample) {
		for _, h := range clientBehaviors {
			want := h.want(method, e)
			r, b := roundTripRaw(t, n.address, method, e.rawRequest(method, n.address, h.headers(n.address)))
			what := fmt.Sprintf("%s %s at %s with %s", method, path, n.id, h.name)
			switch {
			case want == 0 && r.StatusCode >= 500, want != 0 && r.StatusCode != want:
				t.Errorf("%s: %d, want %d: %s", what, r.StatusCode, want, b)
			case method == http.MethodHead && len(b) > 0:
				t.Errorf("%s: a body of %d bytes", what, len(b))
			}
		}
	})
}

// Some clients, such as Python's, read the answer only after they have sent the whole body. A client that waits for 100
// Continue need not send the body.
func TestEveryRouteAnswersAnOversizedBody(t *testing.T) {
	w := newTestCluster(t, "--max-value-bytes", "1000")
	w.put(t, "k", "x")
	large := bytes.Repeat([]byte(" "), httpio.MessageBytes+1<<20)
	forEachRoute(t, w, func(n *testNode, method, path string, e routeExample) {
		if method == http.MethodHead || path == "/watch" || path == "/ui/api/feed" {
			return // HEAD behaves like GET, and the other two answers never end
		}
		want := http.StatusRequestEntityTooLarge
		if e.ignoresBody || !isWrite(method) {
			want = e.status
		}
		what := fmt.Sprintf("%s %s at %s", method, path, n.id)
		head := fmt.Sprintf("%s %s HTTP/1.1\r\nHost: x\r\nContent-Length: %d\r\n", method,
			strings.Replace(e.path, "#", "-large", 1), len(large))
		if r, b := roundTripRaw(t, n.address, method, head+"\r\n", large...); r.StatusCode != want {
			t.Errorf("%s: %d, want %d: %s", what, r.StatusCode, want, b)
		}
		if want != http.StatusRequestEntityTooLarge {
			return
		}
		if r, b := roundTripRaw(t, n.address, method, head+"Expect: 100-continue\r\n\r\n"); r.StatusCode != want {
			t.Errorf("%s, with Expect: 100-continue:  %d, want %d: %s", what, r.StatusCode, want, b)
		}
	})
}

// The client reads only when it has sent its body, and the answer exceeds what the kernel buffers.
func TestLargeAnswerReachesAClientThatIsStillSending(t *testing.T) {
	w, value, body := newTestCluster(t), strings.Repeat("v", 1<<20), make([]byte, 40<<20)
	w.put(t, "k", value)
	forEachRoute(t, w, func(n *testNode, method, path string, _ routeExample) {
		if method != http.MethodGet || !strings.HasPrefix(path, "/kv/") {
			return
		}
		head := fmt.Sprintf("GET /kv/k HTTP/1.1\r\nHost: x\r\nContent-Length: %d\r\n\r\n", len(body))
		if r, b := roundTripRaw(t, n.address, method, head, body...); !strings.Contains(string(b), value) {
			t.Errorf("%s answers %d with %d bytes", n.id, r.StatusCode, len(b))
		}
	})
}

// A node whose loop is stuck, for example on a disk, still answers every request in time, and never with a false
// answer.
func TestStuckLoopIsReportedOnEveryRoute(t *testing.T) {
	t.Parallel()
	book := newAddressBook()
	for _, id := range []paxos.NodeID{"acceptor1", "proposer1", "learner1", "client1"} {
		n := startNode(t, book, id, "--request-timeout", "50ms")
		held, release := make(chan struct{}), make(chan struct{})
		go func() { _ = n.loop.Inspect(context.Background(), func() { close(held); <-release }) }()
		<-held
		for _, route := range n.routes {
			switch route.Path {
			case "/livez", "/metrics", "/gossip/nodes", "/gossip", "/openapi.yaml", "/configured", "/retire",
				"/lower-tls", "/repair", "/slow", "/auth/logout", "/auth/revoke":
				continue // these do not use the loop, or refuse before they reach it
			}
			if route.Method == http.MethodHead || strings.HasPrefix(route.Path, "/ui") {
				continue // HEAD behaves like GET, and the web page only shows a stuck node as unreachable
			}
			if roleOf(id) == paxos.ClientRole && (route.Path == "/auth/login" || route.Method == http.MethodGet &&
				(route.Path == "/read" || strings.HasPrefix(route.Path, "/outcome"))) {
				continue // a learner answers these
			}
			path := samplePath(route.Path)
			body := map[string]string{"/propose": `{"value":"x"}`, "/send": `{"value":"x"}`,
				"/accept": `{"proposals":[{"slot":"1"}]}`, "/kv/k": `{"increment":"1"}`,
				"/kv":       `{"commands":[{"value":"x"}]}`,
				"/quotas/k": `{"bytes":"1024"}`,
				"/archive":  `{"place":"p","next":"1"}`,
				"/revision": `{"above":"1","prefixes_base64":["eg=="]}`,
				"/lease":    `{"ttl":"10s"}`, "/compact": `{"revision":"1"}`, "/auth/users/x": `{"no_password":true}`,
				"/query": queryForK, "/services": `{"name":"web","lease":"00000000000000ab"}`,
				"/recover": `{"step":"join","cluster":"` + strings.Repeat("ab", 16) +
					`","store":"0000000000000001"}`,
				"/auth/users/x/password":    `{"no_password":true}`,
				"/auth/roles/x/permissions": `{"key":"k","access":"read"}`}[path]
			if body == "" && route.Method == http.MethodPost {
				body = "{}"
			}
			path += map[string]string{"DELETE /auth/roles/x/permissions": "?prefix", "/watch": "?prefix",
				"/kv": "?prefix", "DELETE /lock/x": "?token=1",
				"DELETE /election/x": "?token=1",
				"PUT /election/x":    "?token=1"}[strings.TrimPrefix(route.Method+" "+path, "GET ")]
			r, b := n.call(t, route.Method, path, []byte(body))
			status := http.StatusServiceUnavailable // also for reads at a client service, which knows no learner
			if roleOf(id) == paxos.ClientRole && route.Method != http.MethodGet && !isMessage(route.Path) {
				status = http.StatusGatewayTimeout // the command may have been taken
			}
			if path == "/outcome" {
				status = http.StatusBadRequest
			}
			// If a learner's loop ran once before it was blocked, the learner knows the users and can answer without
			// it.
			knowsUsers := path == "/auth/login" && r.StatusCode == http.StatusOK &&
				strings.TrimSpace(string(b)) == `{"enabled":false}`
			if !knowsUsers {
				wantProblem(t, fmt.Sprintf("%s %s at %s", route.Method, path, id), r, b, status)
			}
		}
		if status, b := n.get(t, "/livez"); status != http.StatusOK {
			t.Errorf("/livez = %d %s, want 200 while the loop is only briefly stuck", status, b)
		}
		close(release)
		// On a busy machine, even a free loop can miss a timeout of 50 ms.
		testutil.Until(t, "/health recovers", func() bool {
			status, _ := n.get(t, "/health")
			return status == http.StatusOK
		})
	}
}
