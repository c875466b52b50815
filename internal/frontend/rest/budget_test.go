package rest

import (
	"net/http"
	"strings"
	"testing"

	"paxos/internal/base/budget"
	"paxos/test/support/testutil"
)

// The test takes the whole budget of file descriptors, so every new connection is beyond the limit.
func TestConnectionsOverTheLimitServeOnlyProbesAndRenewals(t *testing.T) {
	t.Parallel()
	w := newTestCluster(t)
	files := w.client.server.Budget.Files
	limit, _ := files.Room()
	(&budget.Hold{Account: files}).Force(limit)
	fresh := &http.Client{Transport: &http.Transport{DisableKeepAlives: true}}
	for line, want := range map[string]int{"GET /livez": 200, "PUT /kv/a": 503, "GET /kv/a": 503,
		"POST /lease/0000000000000007/keepalive?timeout=30s": 404} {
		method, path, _ := strings.Cut(line, " ")
		request, err := http.NewRequest(method, w.client.url+path, nil)
		testutil.Must(t, err)
		r, err := fresh.Do(request)
		testutil.Must(t, err)
		if _ = r.Body.Close(); r.StatusCode != want {
			t.Errorf("%s: %d, want %d", line, r.StatusCode, want)
		}
	}
}
