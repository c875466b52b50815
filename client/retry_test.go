package client

import (
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"sync/atomic"
	"testing"
	"time"
)

// The first attempt may have been applied before the permission was revoked.
func TestDenialAfterAnUnknownAttemptStaysUnknown(t *testing.T) {
	for _, denial := range []string{"permission-denied", "unauthenticated", "needs-certificate"} {
		var sawRequest atomic.Bool
		server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			kind, status := "unknown", http.StatusGatewayTimeout
			if sawRequest.Swap(true) {
				kind, status = denial, http.StatusForbidden
			}
			w.Header().Set("Content-Type", "application/problem+json")
			w.WriteHeader(status)
			fmt.Fprintf(w, `{"type":"urn:paxos:%s"}`, kind)
		}))
		defer server.Close()
		for _, addresses := range [][]string{{server.URL}, {server.URL, server.URL}} {
			sawRequest.Store(false)
			c, err := New(addresses, WithHTTPClient(&http.Client{Timeout: time.Minute}))
			if err != nil {
				t.Fatal(err)
			}
			for _, want := range []error{ErrUnknown, ErrDenied} {
				if _, err := c.Put(t.Context(), "k", "v"); !errors.Is(err, want) {
					t.Errorf("%s at %d addresses: want %q, got %v", denial, len(addresses), want, err)
				}
			}
		}
	}
}
