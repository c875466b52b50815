package client_test

import (
	"context"
	"errors"
	"net/http"
	"testing"

	"paxos/client"
	"paxos/test/support/late"
	"paxos/test/support/testutil"
)

// Over HTTP/2 the deadline may pass after a request has arrived, but before the transport reports
// that it was written.
func TestDeadlineWhileSendingMakesTheOutcomeUnknown(t *testing.T) {
	// The server never answers, and its transport reports the write late.
	server := late.New(t)
	c, err := client.New([]string{server.URL}, client.WithHTTPClient(&http.Client{Transport: server.Transport}))
	if err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithTimeout(t.Context(), testutil.Patience)
	defer cancel()
	go func() { <-server.Arrived; cancel() }()
	if _, err := c.Send(ctx, "v"); !errors.Is(err, client.ErrUnknown) {
		t.Errorf("Send() = %v, want ErrUnknown", err)
	}
}
