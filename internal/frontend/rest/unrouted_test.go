package rest

import (
	"net/http"
	"strings"
	"testing"

	"paxos/client"
	"paxos/test/support/testutil"
)

// A node of another role points to a client service before it checks anything else.
func TestOtherRolesReferRequestsToAClientService(t *testing.T) {
	t.Parallel()
	w := newTestCluster(t)
	hint := func(n *testNode, method, path string) string {
		r, b := n.call(t, method, path, nil)
		if r.StatusCode != http.StatusNotFound && r.StatusCode != http.StatusMethodNotAllowed {
			t.Fatalf("%s %s at %s: %d %s", method, path, n.id, r.StatusCode, b)
		}
		return decode[client.Problem](t, r.StatusCode, b, r.StatusCode).Hint
	}
	requests := []struct {
		n            *testNode
		method, path string
	}{
		{w.proposer, "GET", "/kv/greeting"}, {w.proposer, "PUT", "/kv/a/b%2Fc"}, {w.proposer, "POST", "/kv"},
		{w.proposer, "POST", "/send"}, {w.proposer, "GET", "/outcome/a"}, {w.learner, "GET", "/get-responses"},
		{w.acceptor, "GET", "/read"}, {w.acceptor, "POST", "/lock/a"},
		{w.acceptor, "POST", "/lease/0000000000000001/keepalive"},
		{w.learner, "PUT", "/kv/a"}, {w.learner, "DELETE", "/kv/a"}, {w.learner, "POST", "/txn"},
	}
	for _, c := range requests {
		want := "this node has the role " + string(roleOf(c.n.id)) + "; only client services serve " + c.method + " /"
		if got := hint(c.n, c.method, c.path); !strings.HasPrefix(got, want) ||
			strings.Contains(got, "for example at") {
			t.Errorf("%s %s at %s: %s", c.method, c.path, c.n.id, got)
		}
	}
	for _, n := range []*testNode{w.proposer, w.acceptor, w.learner} { // client services take none of these
		for _, request := range []string{"GET /nonsense", "GET /kvx", "PATCH /kv/a", "GET /lease/a/b", "GET /lock/",
			"GET /"} {
			method, path, _ := strings.Cut(request, " ")
			if got := hint(n, method, path); !strings.HasPrefix(got, "it ") {
				t.Errorf("%s at %s: %s", request, n.id, got)
			}
		}
	}
	for _, n := range w.all() {
		_, err := w.client.server.links.Gossip.Join([]string{n.server.links.Gossip.Address()})
		testutil.Must(t, err)
	}
	for _, c := range requests {
		testutil.Until(t, string(c.n.id)+" names the client service", func() bool {
			return strings.Contains(hint(c.n, c.method, c.path), ", for example at "+w.client.address+"; it ")
		})
	}
}
