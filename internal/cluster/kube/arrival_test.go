package kube

import (
	"context"
	"errors"
	"net/http"
	"net/url"
	"testing"
	"time"

	"paxos/client"
	"paxos/test/support/late"
	"paxos/test/support/testutil"
)

// Over HTTP/2, a whole request can arrive before the transport calls httptrace's WroteHeaders. The server of package
// late delays that call, and the context ends in between. The write's outcome must then be unknown.
func TestWriteCancelledBeforeWroteHeadersIsUnknown(t *testing.T) {
	server := late.New(t)
	base, _ := url.Parse(server.URL)
	ctx, cancel := context.WithTimeout(t.Context(), testutil.Patience)
	defer cancel()
	go func() { <-server.Arrived; cancel() }()
	c := &Cluster{Namespace: "paxos", base: base, transport: server.Transport}
	_, err := newClientVia(t, c, "client1:6000").Send(ctx, "v")
	if e := (*Error)(nil); !errors.Is(err, client.ErrUnknown) || !errors.As(err, &e) || e.Kind != Lost {
		t.Errorf("Send = %v, want ErrUnknown of kind Lost", err)
	}
}

// The requests that list pods go only to the API server, so they must not make a write's outcome unknown.
func TestListingPodsDoesNotCountAsSendingAWrite(t *testing.T) {
	s := newAPIServer(t)
	c := s.open()
	c.listedAt = time.Now().Add(-time.Hour)
	_, err := newClientVia(t, c, "10.244.0.99:6000").Send(t.Context(), "v")
	if !errors.Is(err, client.ErrUnavailable) || s.podListings != 2 {
		t.Errorf("Send = %v after %d listings, want ErrUnavailable after 2", err, s.podListings)
	}
}

// A pod that refuses connections may be starting. Only a 404 of the API server means that it is gone.
func TestPodStaysCachedUntilItIsNotFound(t *testing.T) {
	s := newAPIServer(t)
	n := s.startNode("acceptor1-x:4000", func(http.ResponseWriter, *http.Request) {})
	c := s.open()
	n.Close()
	probe := func() string {
		r, _ := http.NewRequestWithContext(t.Context(), http.MethodGet, "http://10.244.0.7:4000/livez", nil)
		_, err := c.RoundTrip(r)
		if e := (*Error)(nil); !errors.As(err, &e) || e.Kind != NodeDown {
			t.Fatal(err)
		}
		return err.Error()
	}
	if one, two := probe(), probe(); one != two || s.podListings != 2 {
		t.Errorf("errors = %q and %q after %d listings, want the same error twice after 2", one, two, s.podListings)
	}
	// The pod is deleted, and a new pod gets its address. The failed request makes podAt find the new pod at once.
	s.mu.Lock()
	delete(s.nodes, "acceptor1-x:4000")
	s.pods = []map[string]any{podOf("acceptor1-y", "acceptor1", "acceptor", "10.244.0.7")}
	s.mu.Unlock()
	c.listedAt = time.Now()
	probe()
	if name, err := c.podAt(t.Context(), "10.244.0.7"); name != "acceptor1-y" || err != nil {
		t.Errorf("podAt = %q, %v; want acceptor1-y", name, err)
	}
}

func TestWaitForAnotherListingEndsWithTheContext(t *testing.T) {
	c := newAPIServer(t).open()
	c.listedAt = time.Now().Add(-time.Hour)
	if err := c.lockListing(t.Context()); err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	for name, list := range map[string]func() error{
		"LoadNodes": func() error { return c.LoadNodes(ctx) },
		"podAt":     func() error { _, err := c.podAt(ctx, "10.244.0.99"); return err },
	} {
		done := make(chan error, 1)
		go func() { done <- list() }()
		select {
		case err := <-done:
			if e := (*Error)(nil); !errors.As(err, &e) || e.Kind != Unreachable || !errors.Is(err, context.Canceled) {
				t.Errorf("%s: %v", name, err)
			}
		case <-time.After(testutil.Patience):
			t.Errorf("%s is still waiting", name)
		}
	}
}
