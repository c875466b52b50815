package client_test

import (
	"context"
	"errors"
	"io"
	"maps"
	"net/http"
	"net/http/httptest"
	"net/http/httptrace"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"paxos/client"
	"paxos/internal/base/sleep"
)

// A renewal comes after a sixth to a third of the TTL. That leaves time for two more attempts.
func TestLeasesGrantedTogetherRenewAtDifferentTimes(t *testing.T) {
	const ttl = 30 * time.Second
	first, last := ttl, time.Duration(0)
	for range 1000 {
		after := client.RenewAfter(ttl)
		first, last = min(first, after), max(last, after)
	}
	if first < ttl/6 || last > ttl/3 || last-first < ttl/8 {
		t.Errorf("1000 renewal delays range from %v to %v", first, last)
	}
}

// slowRenewals is a transport to services that renew a lease of 10 s. It maps each address to its delay.
type slowRenewals map[string]time.Duration

// RoundTrip implements http.RoundTripper.
func (s slowRenewals) RoundTrip(r *http.Request) (*http.Response, error) {
	httptrace.ContextClientTrace(r.Context()).WroteHeaders()
	if !sleep.For(r.Context(), s[r.URL.Host]) {
		return nil, r.Context().Err()
	}
	return &http.Response{StatusCode: http.StatusOK, Request: r, ProtoMajor: 1, ProtoMinor: 1,
		Body: io.NopCloser(strings.NewReader(`{"ttl_ms":10000}`))}, nil
}

func TestKeepAliveUntilOutlastsSlowAndHangingServices(t *testing.T) {
	const slow, hangs = 4 * time.Second, time.Hour
	for name, tc := range map[string]struct {
		delays slowRenewals
		want   error
	}{
		"one slow service":    {slowRenewals{"a:1": slow}, nil},
		"three slow services": {slowRenewals{"a:1": slow, "b:1": slow, "c:1": slow}, nil},
		"two of three hang":   {slowRenewals{"a:1": hangs, "b:1": hangs, "c:1": 0}, nil},
		"all hang":            {slowRenewals{"a:1": hangs, "b:1": hangs}, client.ErrUnknown},
	} {
		synctest.Test(t, func(t *testing.T) {
			c, err := client.New(slices.Sorted(maps.Keys(tc.delays)),
				client.WithHTTPClient(&http.Client{Transport: tc.delays}))
			if err != nil {
				t.Fatal(err)
			}
			defer c.Close()
			ctx, cancel := context.WithCancel(t.Context())
			defer time.AfterFunc(time.Minute, cancel).Stop()
			if err := c.KeepAliveUntil(ctx, 1); !errors.Is(err, tc.want) {
				t.Errorf("%s: KeepAliveUntil() = %v, want %v", name, err, tc.want)
			}
		})
	}
}

func TestLeaseKeepsNothingOfABrokenAnswer(t *testing.T) {
	var urls []string
	for _, answer := range []string{`{"keys":["old"],"ttl_ms":`, `{"ttl_ms":1000}`} {
		service := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			_, _ = io.WriteString(w, answer)
		}))
		defer service.Close()
		urls = append(urls, service.URL)
	}
	c, err := client.New(urls)
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	if lease, err := c.Lease(t.Context(), 1); err != nil || len(lease.Keys) > 0 {
		t.Errorf("Lease() = %+v, %v, want the second service's answer alone", lease, err)
	}
}
