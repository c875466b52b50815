package rest

import (
	"net/http"
	"testing"
)

// If --request-timeout exceeds the longest timeout that a caller may ask for, the service uses that longest timeout.
func TestLongRequestTimeoutIsCappedNotRefused(t *testing.T) {
	t.Parallel()
	w := newTestCluster(t, "--request-timeout", "3m")
	w.put(t, "a", "1")
	for _, request := range []string{
		requestText("GET /kv/a", ""), requestText("GET /kv/a?prefix", ""), requestText("GET /lease", ""),
		requestText("POST /kv", `{"commands":[{"put":{"key":"b","value":"1"}}]}`),
	} {
		if got := sendRaw(t, w.client.address, request); got.status != http.StatusOK {
			t.Errorf("%q: %d %s", request, got.status, got.body)
		}
	}
}
