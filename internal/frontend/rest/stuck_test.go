package rest

import (
	"cmp"
	"context"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"

	"paxos/internal/node"
	"paxos/internal/node/serve"
	"paxos/internal/store/storeio"
	"paxos/paxos"
	"paxos/test/support/testutil"
)

// Stuck returns the error for a request that the node's loop did not handle in time.
func TestStuckErrorDoesNotBlameTheDiskWhileTheLoopRuns(t *testing.T) {
	n := startNode(t, newAddressBook(), "learner1")
	testutil.Until(t, "the error says that the node is busy", func() bool {
		e := n.server.Stuck(context.DeadlineExceeded)
		return strings.Contains(e.Detail, "is busy") && !strings.Contains(e.Hint, "disk")
	})
}

// isMessage reports whether a path is the route of a Paxos message that a client service accepts.
func isMessage(path string) bool {
	return slices.ContainsFunc(acceptedKinds[paxos.ClientRole],
		func(k paxos.Kind) bool { return "/"+k.String() == path })
}

// samplePath returns a route's path with sample values for its parameters.
func samplePath(path string) string {
	samples := map[string]string{":key": "0000000000000001", ":id": "0000000000000001", ":sequence": "1", "*key": "k"}
	return routeParameter.ReplaceAllStringFunc(path, func(name string) string { return cmp.Or(samples[name], "x") })
}

// A command that the loop has received may still take effect, so its outcome must be reported as unknown. See
// docs/design/protocol.md, Exactly once.
func TestStoppingNodeDoesNotReportNotApplied(t *testing.T) {
	t.Parallel()
	n := startNode(t, newAddressBook(), "client1")
	for _, err := range []error{node.ErrStopped, context.DeadlineExceeded, context.Canceled} {
		if p := storeio.Problem(n.server.LoopError(err, paxos.KindPropose)); p.Status != http.StatusGatewayTimeout ||
			p.Type != "urn:paxos:unknown" {
			t.Errorf("%v: a command that the loop received is reported as %+v", err, p)
		}
	}
	if p := storeio.Problem(n.server.LoopError(node.ErrStopped,
		paxos.KindPrepare)); p.Status != http.StatusServiceUnavailable {
		t.Errorf("a Prepare to a stopping node got: %+v", p)
	}
	if p := storeio.Problem(n.server.LoopError(fmt.Errorf("%w: %w", serve.ErrIdle, context.DeadlineExceeded),
		paxos.KindPropose)); p.Status != http.StatusServiceUnavailable {
		t.Errorf("a command that the loop never received got %+v, want 503", p)
	}
	status := make(chan string, 1)
	go func() {
		r, err := httpClient.Post("http://"+n.address+"/send?timeout=20s", "application/json",
			strings.NewReader(`{"value":"x"}`))
		if err != nil {
			status <- err.Error()
			return
		}
		status <- r.Status
		_ = r.Body.Close()
	}()
	testutil.Until(t, "the send is taken", func() bool { return n.loop.Counts().Steps.Load() > 0 })
	n.stop()
	// The caller gets an answer, not just a closed connection.
	if got := <-status; !strings.HasPrefix(got, "504 ") {
		t.Errorf("a send in flight when the node stops got %s, want 504", got)
	}
}

func TestNodeWithoutClusterReportsNotInitialised(t *testing.T) {
	t.Parallel()
	n := startNode(t, newAddressBook(), "proposer1")
	r, b := n.call(t, http.MethodPost, "/propose", []byte(`{"value":"x"}`))
	wantProblem(t, "a proposal", r, b, http.StatusServiceUnavailable, "not-initialised",
		"proposer1 does not know yet which cluster it belongs to")
	if r.Header.Get("Retry-After") == "" {
		t.Error("the answer has no Retry-After")
	}
	r, b = n.call(t, http.MethodPost, "/handover", []byte(`{"cluster":"000102030405060708090a0b0c0d0e0f"}`))
	wantProblem(t, "another cluster's message", r, b, http.StatusConflict, "wrong-cluster",
		"belongs to cluster (none yet), not 0001")
}
