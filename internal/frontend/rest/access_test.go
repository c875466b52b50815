package rest

import (
	"bufio"
	"cmp"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"os"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"golang.org/x/crypto/bcrypt"

	"paxos/client"
	"paxos/internal/kv"
	"paxos/internal/node/transport"
	"paxos/internal/security/certs"
	"paxos/internal/store"
	"paxos/internal/wire"
	"paxos/paxos"
	"paxos/test/support/authority"
	"paxos/test/support/testutil"
)

const (
	accessPage = "../../../docs/reference/access.md"
	secretText = "classified" // in keys and values that only the reader and root may see
	password   = "open-sesame"
)

// authCluster has TLS and the users of docs/reference/access.md. Requests to its nodes use an operator's
// certificate.
type authCluster struct {
	*testCluster
	authority *authority.Authority
	issued    map[string]*tls.Config // the TLS of each caller that has a certificate
}

func newAuthCluster(t *testing.T, flags ...string) authCluster {
	t.Helper()
	w, a := newSecureCluster(t, append(flags, "--request-timeout=10s")...)
	w.raiseVersion(t)
	g := authCluster{w, a, map[string]*tls.Config{}}
	// The users get a hash that is quick to check. TestUserLifecycle sets passwords over REST.
	hash, err := bcrypt.GenerateFromPassword([]byte(password), bcrypt.MinCost)
	testutil.Must(t, err)
	call := store.Call{Caller: store.Caller{Unaudited: true}}
	for _, name := range []string{"root", "reader", "writer"} {
		_, err := g.client.server.parts.Store.Do(t.Context(), call, kv.AddUser{Name: name, Hash: string(hash)})
		testutil.Must(t, err)
		g.mustRequest(t, "PUT /auth/roles/"+name, "")
		g.mustRequest(t, "PUT /auth/users/"+name+"/roles/"+name, "")
	}
	g.mustRequest(t, "PUT /auth/roles/reader/permissions", `{"prefix":true,"access":"read"}`)
	g.mustRequest(t, "PUT /auth/roles/writer/permissions", `{"key":"k","prefix":true,"access":"write"}`)
	g.mustRequest(t, "POST /auth/enable", "")
	return g
}

// mustRequest sends a request to the client service, and requires status 200.
func (g authCluster) mustRequest(t *testing.T, line, body string, headers ...string) []byte {
	t.Helper()
	method, path, _ := strings.Cut(line, " ")
	r, b := g.client.call(t, method, path, []byte(body), headers...)
	if r.StatusCode != http.StatusOK {
		t.Fatalf("%s: %d %s", line, r.StatusCode, b)
	}
	return b
}

// readAccessTable parses the table in docs/reference/access.md. It returns the names of the callers (the columns), and
// each caller's expected result by route: "yes", "TLS" for a failed handshake, or an HTTP status.
func readAccessTable(t *testing.T) (callers []string, rows map[string][]string) {
	page, err := os.ReadFile(accessPage)
	testutil.Must(t, err)
	rows = map[string][]string{}
	route := regexp.MustCompile("`([A-Z]+ /[^`]*)`")
	for line := range strings.Lines(string(page)) {
		cells := strings.Split(strings.Trim(line, "| \n"), " | ")
		if cells[0] == "routes" {
			callers = cells[1:]
		}
		for _, found := range route.FindAllStringSubmatch(cells[0], -1) {
			rows[found[1]] = cells[1:]
		}
	}
	return callers, rows
}

// credentialsOf returns the TLS configuration and the Authorization header that a caller uses for a path at a node.
// caller is a column of the access table, such as "wrong" for a wrong password, or "foreign" for a node of another
// cluster.
func (g authCluster) credentialsOf(t *testing.T, caller string, n *testNode, path string) (*tls.Config, string) {
	a := g.authority
	issueOnce := func(name *url.URL, c x509.Certificate) *tls.Config {
		key := caller + name.String()
		if c.URIs = []*url.URL{name}; g.issued[key] == nil {
			g.issued[key] = a.Client(a.Issue(t, c))
		}
		return g.issued[key]
	}
	switch caller {
	case "nobody":
		return a.Client(), ""
	case "wrong":
		return a.Client(), client.Basic("guest", "wrong")
	case "expired":
		return issueOnce(certs.OperatorURI(authority.Cluster, "ann"),
			x509.Certificate{NotBefore: time.Now().Add(-time.Hour), NotAfter: time.Now().Add(-time.Minute)}), ""
	case "foreign":
		return issueOnce(certs.Node{Role: paxos.ProposerRole, ID: "proposer1"}.URI("other"), x509.Certificate{}), ""
	case "operator":
		return issueOnce(certs.OperatorURI(authority.Cluster, "ann"), x509.Certificate{}), ""
	case "node":
		role := paxos.AcceptorRole
		for _, kind := range acceptedKinds[roleOf(n.id)] {
			if path == "/"+kind.String() && transport.RoleSends(role, kind) {
				role = paxos.ClientRole
			}
		}
		node := certs.Node{Role: role, ID: paxos.NodeID(role) + "2"}
		return issueOnce(node.URI(authority.Cluster), x509.Certificate{}), ""
	}
	return a.Client(), client.Basic(caller, password)
}

// routesOf returns the routes of a node as they are registered, its index page, and its upgrades to streams, which have
// the made-up method STREAM.
func routesOf(n *testNode) []routeKey {
	routes := []routeKey{{Method: "GET", Path: "/"}, {Method: "STREAM", Path: "/:message"}}
	for _, route := range n.routes {
		routes = append(routes, route.Key)
	}
	if s := n.server.streams; s != nil {
		routes = append(routes, routeKey{Method: "STREAM", Path: s.Path})
	}
	return slices.DeleteFunc(routes, func(r routeKey) bool { // a profile takes a second: one is enough
		return r.Path == "/debug/pprof/profile" && (r.Method == http.MethodHead || n.id != "acceptor1")
	})
}

// accessRequest builds a request for a route. outcome is the path of the outcome of one of root's commands.
func accessRequest(t *testing.T, n *testNode, route routeKey, outcome string) *http.Request {
	e, _ := exampleOf(n, route.Method, route.Path)
	path := cmp.Or(map[string]string{
		"/kv/*key":                "/kv/k",
		"/outcome":                "/outcome?key=roots",
		"/outcome/:key":           "/outcome/roots",
		"/outcome/:key/:sequence": outcome,
		"/quotas/*key":            "/quotas/none/",
		"/view-logs":              "/view-logs?limit=10000",
		"/:message":               streamPath(n.id),
		"/debug/pprof/:profile":   "/debug/pprof/threadcreate",
		"/debug/pprof/profile":    "/debug/pprof/profile?seconds=1",
		"/debug/pprof/trace":      "/debug/pprof/trace?seconds=0.001",
	}[route.Path], strings.ReplaceAll(e.path, "#", rand.Text()), route.Path)
	if route == (routeKey{Method: "PUT", Path: "/quotas/*key"}) {
		e.body = `{"bytes":"1024"}` // the example is invalid, and would be refused before the rights are checked
	}
	if route.Path == "/auth/revoke" { // likewise
		e.body = `{"certificate":"` + base64.StdEncoding.EncodeToString(authority.New(t).User(t, "x").Leaf.Raw) + `"}`
	}
	r, err := http.NewRequest(route.Method, n.url+path, strings.NewReader(e.body))
	testutil.Must(t, err)
	if route.Path == "/" {
		r.Header.Set("Accept", "text/html")
	}
	if route.Method == "STREAM" {
		if r.Method = http.MethodPost; route.Path == "/kv" {
			r.Method = http.MethodGet
		}
		protocols := map[string]string{"/kv": wire.ReadsProtocol, "/send": wire.Protocol,
			"/:message": transport.Protocol}
		r.Header.Set("Connection", "Upgrade")
		r.Header.Set("Upgrade", protocols[route.Path])
		r.Header.Set(transport.HeaderFrom, "proposer1")
		r.Header.Set(transport.HeaderReads, fmt.Sprint(paxos.Reads)) // the newest cluster version that is readable
		r.Header.Set(transport.HeaderTo, string(n.id))
		r.Header.Set(transport.HeaderConfig, testSeeds.Stamp().String())
	}
	return r
}

// accessResult sends a request, and returns the result in the form of a cell of the access table, and the answer.
func accessResult(t *testing.T, c *tls.Config, r *http.Request) (cell, answer string) {
	conn, err := tls.Dial("tcp", r.URL.Host, cheapHandshake(c))
	testutil.Must(t, err) // with TLS 1.3, a client learns only later that its certificate was refused
	defer func() { _ = conn.Close() }()
	testutil.Must(t, conn.SetDeadline(time.Now().Add(testTimeout)))
	_ = r.Write(conn) // if the write fails, the answer explains why
	response, err := http.ReadResponse(bufio.NewReader(conn), r)
	if err != nil && strings.Contains(err.Error(), "tls: expired certificate") {
		return "TLS", ""
	}
	testutil.Must(t, err)
	var body []byte
	if !strings.HasPrefix(response.Header.Get("Content-Type"), "text/event-stream") {
		body, err = io.ReadAll(response.Body)
		testutil.Must(t, err)
	}
	switch status := response.StatusCode; {
	case status == http.StatusTooManyRequests:
		cell = "401"
	case status == http.StatusUnauthorized, status == http.StatusForbidden, status >= http.StatusInternalServerError:
		cell = strconv.Itoa(status)
	default:
		cell = "yes"
	}
	return cell, fmt.Sprintf("%s %s %v", response.Status, body, response.Header)
}

// tryRoute requests a route at a node as the given caller, and undoes any change that the request made.
func (g authCluster) tryRoute(t *testing.T, n *testNode, route routeKey, caller string) (cell, answer string) {
	var put client.Written
	if route.Path == "/kv/*key" || route.Path == "/outcome/:key/:sequence" {
		testutil.Must(t, json.Unmarshal(g.mustRequest(t, "PUT /kv/k", secretText), &put))
	}
	r := accessRequest(t, n, route, put.Outcome)
	config, authorization := g.credentialsOf(t, caller, n, route.Path)
	if authorization != "" {
		r.Header.Set("Authorization", authorization)
	}
	if strings.HasPrefix(route.Path, "/debug/pprof/") {
		profiling.Lock()
		defer profiling.Unlock()
	}
	cell, answer = accessResult(t, config, r)
	if route.Path == "/auth/disable" && cell == "yes" {
		g.mustRequest(t, "POST /auth/enable", "")
		g.mustRequest(t, "GET /auth", "")
	}
	return cell, answer
}

func TestAnonymousWritesStayOutOfTheLog(t *testing.T) {
	g := newAuthCluster(t)
	anonymous := g.client.withTLS(g.authority.Client())
	for i := range 3 {
		r, b := anonymous.call(t, http.MethodPut, "/kv/k", nil)
		wantProblem(t, "a put", r, b, http.StatusUnauthorized)
		if i > 0 && strings.Contains(string(b), `"outcome"`) { // the first put reveals that users are enabled
			t.Errorf("anonymous put %d was submitted to the log: %s", i, b)
		}
	}
}

// The certificate of this cluster's client service is an operator's too.
func TestCallerCannotUseTheClientServicesCertificate(t *testing.T) {
	g := newAuthCluster(t)
	for _, path := range []string{"/kv/k", "/kv?prefix", "/watch?prefix"} {
		r, b := g.client.withTLS(g.authority.Client()).call(t, http.MethodGet, path, nil)
		wantProblem(t, path, r, b, http.StatusUnauthorized)
	}
}

func TestALearnerLimitsWrongPasswords(t *testing.T) {
	g := newAuthCluster(t)
	guesser := g.learner.withTLS(g.authority.Client())
	testutil.Until(t, "a login with a wrong password is rate-limited", func() bool {
		r, _ := guesser.call(t, http.MethodPost, "/auth/login", nil, "Authorization", client.Basic("root", "wrong"))
		return r.StatusCode == http.StatusTooManyRequests
	})
	testutil.Until(t, "a read with a wrong password is rate-limited", func() bool {
		r, _ := guesser.call(t, http.MethodGet, "/kv/k", nil, "Authorization", client.Basic("root", "wrong"))
		return r.StatusCode == http.StatusTooManyRequests && r.Header.Get("Retry-After") != ""
	})
	g.mustRequest(t, "GET /auth", "", "Authorization", client.Basic("root", password)) // through the client service
}
