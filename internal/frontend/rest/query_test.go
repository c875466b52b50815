//go:build full

package rest

import (
	"net/http"
	"strings"
	"testing"

	"paxos/client"
	"paxos/internal/kv"
	"paxos/internal/store"
	"paxos/test/support/testutil"
)

// POST /query is the binary route by which a client service reads at a learner.
func TestBadQueriesAreRefused(t *testing.T) {
	t.Parallel()
	w := newTestCluster(t, "--request-timeout=10s")
	put := store.Query{Kind: store.QueryRead, Txn: kv.Flat{Txn: kv.Txn{Then: []kv.Op{{Put: &kv.Put{Key: "k"}}}}}}
	future := store.RangeQuery(&kv.Range{Span: kv.Span{Key: "k"}, Revision: 99})
	for name, c := range map[string]struct {
		path, body string
		status     int
		wantText   string
	}{
		"no body":           {"/query", "", 400, "malformed query"},
		"JSON":              {"/query", `{"key":"k"}`, 400, "GET /kv"},
		"an unknown kind":   {"/query", "\x7f" + queryForK[1:], 400, "kind"},
		"more at the end":   {"/query", queryForK + "x", 400, "malformed query"},
		"a parameter":       {"/query?limit=1", queryForK, 400, "limit"},
		"no consistency":    {"/query?consistency=some", queryForK, 400, "consistency"},
		"a write":           {"/query", string(put.Append(nil)), 403, "only the log changes keys"},
		"a future revision": {"/query", string(future.Append(nil)), 400, "future"},
	} {
		r, b := w.learner.call(t, http.MethodPost, c.path, []byte(c.body))
		wantProblem(t, name, r, b, c.status, c.wantText)
	}
	for n := range len(queryForK) {
		r, b := w.learner.call(t, http.MethodPost, "/query", []byte(queryForK[:n]))
		wantProblem(t, "a part of a query", r, b, http.StatusBadRequest)
	}
	if status, b := w.learner.get(t, "/kv/k"); status != http.StatusNotFound {
		t.Errorf("a query has written: %d %s", status, b)
	}
}

// The user reader may read all keys, and writer may only write k. Each case has the status that each of them gets.
func TestQueryNeedsTheRightsToItsKeys(t *testing.T) {
	g := newAuthCluster(t)
	g.mustRequest(t, "PUT /kv/k", secretText)
	learner, k := g.learner.withTLS(g.authority.Client()), kv.Span{Key: "k"}
	for name, c := range map[string]struct {
		q              *store.Query
		reader, writer int
	}{
		"a key":          {store.RangeQuery(&kv.Range{Span: k}), 200, 403},
		"its annotation": {store.RangeQuery(&kv.Range{Span: kv.Lasting.Span(k)}), 200, 403},
		"its history":    {&store.Query{Kind: store.QueryHistory, Span: k, Revision: 1}, 200, 403},
		"all history":    {&store.Query{Kind: store.QueryFeed, Revision: 1}, 200, 200},
		"a checksum":     {&store.Query{Kind: store.QueryHash}, 403, 403},
		"all users":      {&store.Query{Kind: store.QueryUsers}, 403, 403},
		"all roles":      {&store.Query{Kind: store.QueryRoles}, 403, 403},
		"a user":         {&store.Query{Kind: store.QueryUser, Name: "writer"}, 403, 200},
		"a role":         {&store.Query{Kind: store.QueryRole, Name: "reader"}, 200, 403},
	} {
		r, b := learner.call(t, http.MethodPost, "/query", c.q.Append(nil))
		wantProblem(t, name+" for nobody", r, b, http.StatusUnauthorized)
		for user, want := range map[string]int{"root": 200, "reader": c.reader, "writer": c.writer} {
			r, b := learner.call(t, http.MethodPost, "/query", c.q.Append(nil),
				"Authorization", client.Basic(user, password))
			if r.StatusCode != want || user == "writer" && strings.Contains(string(b), secretText) {
				t.Errorf("%s for %s: want %d, got %d %q", name, user, want, r.StatusCode, b)
			}
		}
	}
}

func TestSortAndFilterAreAllowedOnlyInQueries(t *testing.T) {
	t.Parallel()
	w := newTestCluster(t, "--request-timeout=10s")
	w.raiseVersion(t)
	for _, r := range []kv.Range{{Sort: kv.Sort{Descending: true}}, {Filter: kv.Filter{MinMod: 2}}} {
		r.Span = kv.Prefix("")
		_, streamed := w.client.server.parts.Store.CheckStreamed(store.Call{Timeout: testTimeout},
			kv.Encode(kv.Txn{Then: []kv.Op{{Range: &r}}}))
		if streamed == nil || !strings.Contains(streamed.Error(), "a sort or a filter") {
			t.Errorf("a command with the range %+v got %v, want a refusal", r, streamed)
		}
		_, err := w.client.server.parts.Learners.Query(t.Context(), store.Read{}, store.RangeQuery(&r))
		testutil.Must(t, err)
	}
}
