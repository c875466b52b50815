package cli

import (
	"io"
	"net/http"
	"net/http/httptest"
	"testing"

	"paxos/internal/wire/nodeclient"
)

func TestRefusedByProxyKnowsAProxysOwnHealthPage(t *testing.T) {
	for _, page := range []string{"OK", "<html></html>", `"up"`} {
		proxy := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			_, _ = io.WriteString(w, page)
		}))
		defer proxy.Close()
		c := &nodeclient.Client{HTTP: proxy.Client()}
		if _, err := c.Health(t.Context(), proxy.URL+"/paxos"); !refusedByProxy(err, "paxos") {
			t.Errorf("the page %s does not count as a proxy's: %v", page, err)
		}
	}
}
