package rest

import (
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"

	"paxos/internal/node/routes"
	"paxos/paxos"
)

// Earlier releases sent these Allow headers. Gin lists methods in the order in which each got its first route.
func TestAllowKeepsItsOrder(t *testing.T) {
	t.Parallel()
	book := newAddressBook()
	acceptor, client := startNode(t, book, "acceptor1"), startNode(t, book, "client1", "--pprof")
	for _, c := range []struct {
		node       *testNode
		path, want string
	}{
		{acceptor, "/highest", "GET, HEAD, POST"},
		{client, "/kv/a", "GET, HEAD, POST, DELETE, PUT"},
		{client, "/election/a", "GET, HEAD, POST, DELETE, PUT"},
		{client, "/auth/users//roles/a", "DELETE, PUT"},
		{client, "/debug/pprof/cmdline", "GET, HEAD"},
	} {
		r, b := c.node.call(t, http.MethodPatch, c.path, nil)
		wantProblem(t, c.path, r, b, http.StatusMethodNotAllowed, "it takes "+c.want+`"`)
		if got := r.Header.Get("Allow"); got != c.want {
			t.Errorf("%s allows %q, want %q", c.path, got, c.want)
		}
	}
}

func TestAllowListsTheMethodsThatHaveARoute(t *testing.T) {
	t.Parallel()
	for _, id := range []paxos.NodeID{"acceptor1", "proposer1", "learner1", "client1"} {
		r := startNode(t, newAddressBook(), id, "--pprof").routeServer.Router
		for _, route := range r.Routes {
			path := samplePath(route.Path)
			w := httptest.NewRecorder()
			r.Engine.ServeHTTP(w, httptest.NewRequest(http.MethodPatch, path, nil))
			allow := w.Header().Get("Allow")
			for _, method := range []string{"GET", "HEAD", "POST", "PUT", "DELETE"} {
				want := slices.ContainsFunc(r.Routes, func(k routes.Route) bool { return k.Matches(method, path) })
				if strings.Contains(allow, method) != want {
					t.Errorf("%s at %s allows %q; it has a route for %s: %v", path, id, allow, method, want)
				}
			}
		}
	}
}
