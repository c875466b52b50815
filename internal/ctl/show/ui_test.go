//go:build full

package show

import (
	"context"
	"io"
	"net/http"
	"net/http/httptest"
	"net/url"
	"strings"
	"testing"

	"paxos/test/support/testutil"
)

func TestForwardRequiresSecretPathAndSameOrigin(t *testing.T) {
	node := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		_, _ = io.WriteString(w, r.URL.EscapedPath())
	}))
	defer node.Close()
	service, _ := url.Parse(node.URL)
	ctx, cancel := context.WithCancel(t.Context())
	ready, done := make(chan string, 1), make(chan error)
	go func() {
		done <- forward(ctx, func() *url.URL { return service }, node.Client().Transport,
			func(page string) error { ready <- page; return nil })
	}()
	base := strings.TrimSuffix(<-ready, "/ui/")
	for _, c := range []struct {
		url, origin string
		status      int
	}{
		{base + "/kv/a%2Fb", "", http.StatusOK},
		{base + "/kv/a%2Fb", "http://other.test", http.StatusForbidden},
		{base[:strings.LastIndex(base, "/")] + "/kv/a%2Fb", "", http.StatusNotFound},
	} {
		request, _ := http.NewRequest(http.MethodPut, c.url, nil)
		request.Header.Set("Origin", c.origin)
		response, err := node.Client().Do(request)
		testutil.Must(t, err)
		body, err := io.ReadAll(response.Body)
		testutil.Must(t, err, response.Body.Close())
		if response.StatusCode != c.status || (string(body) == "/kv/a%2Fb") != (c.status == http.StatusOK) {
			t.Errorf("PUT %s from origin %q = %s %s, want %d", c.url, c.origin, response.Status, body, c.status)
		}
	}
	cancel()
	testutil.Must(t, <-done)
}
