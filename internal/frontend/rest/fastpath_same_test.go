//go:build full

package rest

import (
	"fmt"
	"net/http"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"paxos/client"
	"paxos/internal/node/routes"
	"paxos/paxos"
)

// edgeCase is a request, and how a node with the fast path answers it.
type edgeCase struct {
	node   paxos.NodeID
	text   string
	status int
	fast   bool // the fast path answers, not gin
}

var longKey = strings.Repeat("k", 4097)

// edgeCases depend on their order.
var edgeCases = []edgeCase{
	{"client1", requestText("PUT /kv/a", "1"), 200, true},
	{"client1", requestText("PUT /kv/a%2Fb%20c/d+e", "a value"), 200, true},
	{"client1", requestText("PUT /kv//a", "\x00\xff\"\\\n<>&"), 200, true},
	{"client1", requestText("PUT /kv/a?timeout=2s", "1", "Idempotency-Key: one"), 200, true},
	{"client1", requestText("PUT /kv/a?timeout=2s", "2", "Idempotency-Key: one"), 422, true},
	{"client1", requestText("PUT /kv/a", "1", "Idempotency-Key: "+longKey), 413, true},
	{"client1", requestText("PUT /kv/a", "1", "Idempotency-Key:"), 400, false},
	{"client1", requestText("PUT /kv/a?timeout=2s&timeout=1s", "1"), 200, false},
	{"client1", requestText("PUT /kv/a?timeout=2h", "1"), 400, false},
	{"client1", requestText("PUT /kv/a?consistency=stale", "1"), 400, false},
	{"client1", requestText("PUT /kv/a?prev", "1"), 200, false},
	{"client1", requestText("PUT /kv/a", "1", `If-Match: "1"`), 412, false},
	{"client1", requestText("PUT /kv/"+longKey, "1"), 413, false},
	{"client1", requestText("PUT /kv/%ff", "1"), 200, true},
	{"client1", requestText("PUT /kv/", "1"), 400, false},
	{"client1", requestText("PUT /kv", "1"), 405, false},
	{"client1", requestText("POST /kv/n", `{"increment":"5"}`), 200, true},
	{"client1", requestText("POST /kv/n", `{"increment": -7}`, "Content-Type: application/json"), 200, true},
	{"client1", requestText("POST /kv/a%2Fb%20c/d+e", `{"increment":"5"}`), 422, true},
	{"client1", requestText("POST /kv/l", `{"append":{"x":[1,"2"]}}`), 200, true},
	{"client1", requestText("POST /kv/s", `{"swap":{"old":"never","new":"b"}}`), 412, true},
	{"client1", requestText("POST /kv/n", `{"increment":"x"}`), 400, false},
	{"client1", requestText("POST /kv/n", `{}`), 400, false},
	{"client1", requestText("POST /send", `{"value":"teste123"}`), 200, true},
	{"client1", requestText("POST /send", `{"value":"a\"\u00e4\\ \ud83d\ude00"}`), 200, true},
	{"client1", requestText("POST /send", ` { "value" : "é" , "key" : "two" } `), 200, true},
	{"client1", requestText("POST /send", `{"value":"a","key":"three"}`, "Idempotency-Key: three"), 200, true},
	{"client1", requestText("POST /send", `{"value":"a","key":"three"}`, "Idempotency-Key: four"), 400, false},
	{"client1", requestText("POST /send", `{"value":"b","key":"three"}`), 422, true},
	{"client1", requestText("POST /send", `{"value":1}`), 400, false},
	{"client1", requestText("POST /send", `{"value":"a"}x`), 400, false},
	{"client1", requestText("POST /send", "{\"value\":\"\xff\"}"), 400, false},
	{"client1", requestText("POST /send?wait=none", `{"value":"a"}`), 202, false},
	{"client1", requestText("POST /send",
		`{"commands":[{"put":{"key":"b","value":"1"}},{"value":"x"},{"delete":{"key":"zz"}},{"increment":{"key":"a/","by":1}}]}`), 200, true},
	{"client1", requestText("POST /kv", `{"commands":[{"put":{"key":"b","value":"1"},"key":"five"}]}`), 200, true},
	{"client1", requestText("POST /kv", `{"commands":[{"put":{"key":"b"}}]}`), 400, false},
	{"client1", requestText("GET /kv/a", ""), 200, true},
	{"client1", requestText("GET /kv/a?consistency=stale&timeout=1s", "", "Accept: application/json"), 200, true},
	{"client1", requestText("GET /kv//a", "", "Accept: application/json"), 200, true},
	{"client1", requestText("GET /kv/none", ""), 404, true},
	{"client1", requestText("GET /kv/a?consistency=whatever", ""), 400, false},
	{"client1", requestText("GET /kv/a", "", `If-None-Match: *`), 304, false},
	{"learner1", requestText("GET /kv/a%2Fb%20c/d+e", ""), 200, true},
	{"learner1", requestText("GET /kv//a", "", "Accept: text/html, application/json;q=0.5"), 200, true},
	{"learner1", requestText("GET /kv//a", "", "Accept: */*"), 200, true},
	{"learner1", requestText("GET /kv/none?consistency=stale", ""), 404, true},
	{"learner1", requestText("GET /kv/a?consistency=session&session_token=0000000000000001", ""), 200, true},
	{"learner1", requestText("GET /kv/a", "", "Paxos-Session-Token: 0000000000000001"), 200, true},
	{"learner1", requestText("GET /kv/a?consistency=session&timeout=20ms", "",
		"Paxos-Session-Token: 00000000ffffffff"), 504, true},
	{"learner1", requestText("GET /kv/a", "", "Paxos-Session-Token: 1"), 400, false},
	{"learner1", requestText("GET /kv/a?consistency=bounded&max_age=1s", ""), 200, false},
	{"learner1", requestText("GET /kv/a?revision=1", ""), 404, false},
	{"learner1", requestText("GET /kv/a?prefix", ""), 200, false},
	{"learner1", requestText("GET /kv/%ff", ""), 200, true},
}

var asGuest = "Authorization: " + client.Basic("guest", "secret")

// edgeCasesWithUsers need a raised version. The first request of a user goes to gin, which checks the password.
var edgeCasesWithUsers = []edgeCase{
	{"client1", requestText("PUT /auth/users/root", `{"password":"secret"}`), 200, false},
	{"client1", requestText("PUT /auth/users/root/roles/root", ""), 200, false},
	{"client1", requestText("PUT /auth/users/guest", `{"password":"secret"}`), 200, false},
	{"client1", requestText("POST /auth/enable", ""), 200, false},
	{"client1", requestText("GET /kv/a", "", asGuest), 403, false},
	{"client1", requestText("GET /kv/a", "", asGuest), 403, true},
	{"learner1", requestText("GET /kv/a", "", asGuest), 403, false},
	{"learner1", requestText("GET /kv/a", "", asGuest), 403, true},
	{"client1", requestText("PUT /kv/a", "1", asGuest), 403, true},
	{"client1", requestText("POST /kv/n", `{"increment":"5"}`, asGuest), 403, true},
	{"client1", requestText("POST /send", `{"value":"a"}`, asGuest), 403, true},
	{"client1", requestText("POST /kv", `{"commands":[{"value":"a"}]}`, asGuest), 200, true},
}

// edgeCasesWithoutQuorum are for a cluster whose acceptor is gone. A write would fail with 503 or 504, depending on the
// state of the election; FuzzBothEdges compares the writes that fail for want of a cluster.
var edgeCasesWithoutQuorum = []edgeCase{
	{"learner1", requestText("GET /kv/a?timeout=2s", ""), 503, true},
}

// TestBothEdgesGiveTheSameAnswers sends the same requests to two clusters, of which one has --fast-path=false.
func TestBothEdgesGiveTheSameAnswers(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		prepare func(*testCluster, *testing.T)
		cases   []edgeCase
	}{
		"keys":      {func(*testCluster, *testing.T) {}, edgeCases},
		"users":     {(*testCluster).raise, edgeCasesWithUsers},
		"no quorum": {(*testCluster).loseQuorum, edgeCasesWithoutQuorum},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			on := newTestCluster(t, "--request-timeout=10s")
			off := newTestCluster(t, "--request-timeout=10s", "--fast-path=false")
			on.openReads(t)
			c.prepare(on, t)
			c.prepare(off, t)
			compareEdges(t, on, off, c.cases)
		})
	}
}

// loseQuorum stops the acceptor after the other nodes have used it.
func (w *testCluster) loseQuorum(t *testing.T) {
	w.put(t, "a", "1")
	w.learner.get(t, "/kv/a")
	w.acceptor.stop()
}

func TestEdgeCasesCoverEveryFastRoute(t *testing.T) {
	t.Parallel()
	for _, n := range newTestCluster(t).all() {
		for route := range n.server.fastRoutes() {
			covers := func(c edgeCase) bool { return c.node == n.id && c.fast && c.reaches(route) }
			if !slices.ContainsFunc(edgeCases, covers) {
				t.Errorf("no case for %v on the fast path of %s", route, n.id)
			}
		}
	}
}

// reaches reports whether the request is one for the route.
func (c edgeCase) reaches(route routeKey) bool {
	words := strings.Fields(c.text)
	path, _, _ := strings.Cut(words[1], "?")
	return words[0] == route.Method && routes.Matches(route.Path, path)
}

func compareEdges(t *testing.T, on, off *testCluster, cases []edgeCase) {
	t.Helper()
	for _, c := range cases {
		i := slices.IndexFunc(on.all(), func(n *testNode) bool { return n.id == c.node })
		got, want := on.all()[i].ask(t, c.text), off.all()[i].ask(t, c.text)
		if got.status != c.status || got.fast != c.fast {
			t.Errorf("%.200q: status %d, fast path %v; want %d, %v: %s", c.text, got.status, got.fast, c.status,
				c.fast, got.text)
		}
		if want.fast {
			t.Errorf("%.200q: the fast path answered although it is off", c.text)
		}
		if diff := cmp.Diff(want.timeless(), got.timeless()); diff != "" {
			t.Errorf("%.200q (-gin +fast path):\n%s", c.text, diff)
		}
	}
}

// timeDependent matches the values in which two clusters may differ: times, positions in the log, and lengths that
// include them. Function ask checks a length against its body.
var timeDependent = regexp.MustCompile(
	`(Date: )[^\r]+|((?:Content-Length|Paxos-Age-Ms|Paxos-Applied|Paxos-Session-Token): ` +
		`|"(?:age_ms|slot|position|sequence|applied_watermark|session_token)":"?` +
		`|/outcome/[0-9a-f]{16}/|slots? )[0-9a-f]+`)

// timeless returns the whole answer, with a mark in the place of each value that depends on time.
func (r rawResponse) timeless() string {
	var b strings.Builder
	fmt.Fprintln(&b, r.status, http.StatusText(r.status))
	_ = r.header.Write(&b) // a Builder never fails
	b.WriteString(r.text)
	return timeDependent.ReplaceAllString(b.String(), "$1$2…")
}
