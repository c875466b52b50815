package cli

import (
	"io"
	"net/http"
	"net/http/httptest"
	"testing"

	"paxos/client"
	"paxos/test/support/testutil"
)

func TestRefusedByProxyKnowsAProxysOwnHealthPage(t *testing.T) {
	for _, page := range []string{"OK", "<html></html>", `"up"`} {
		proxy := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			_, _ = io.WriteString(w, page)
		}))
		defer proxy.Close()
		c, err := client.New([]string{proxy.URL + "/paxos"})
		testutil.Must(t, err)
		defer c.Close()
		if _, err := c.Health(t.Context(), proxy.URL+"/paxos"); !refusedByProxy(err, "paxos") {
			t.Errorf("the page %s does not count as a proxy's: %v", page, err)
		}
	}
}
