//go:build full

package rest

import (
	"fmt"
	"net/http"
	"strings"
	"sync"
	"testing"

	"paxos/test/support/testutil"
)

// The first request holds a lock, and the others wait for it. Then the only acceptor stops. Each waiting request and
// each watch must end with the hint that the node may be cut off.
func TestWatchesAndLockWaitsEndWithoutAQuorum(t *testing.T) {
	t.Parallel()
	w := newTestCluster(t, "--request-timeout=1500ms")
	w.acquire(t, "/lock/l?timeout=10s", `{"ttl":"1h"}`, http.StatusOK)
	next := w.acquire(t, "/lock/l?timeout=1s&queue", `{"ttl":"1h"}`, http.StatusAccepted)
	var waits sync.WaitGroup
	defer waits.Wait()
	wait := func(n *testNode, line, body string, status int) {
		waits.Go(func() {
			got := sendRaw(t, n.address, requestText(line, body))
			if got.status != status || !strings.Contains(got.body, "may be cut off") {
				t.Errorf("%s at %s = %d %s, want %d with the hint", line, n.id, got.status, got.body, status)
			}
		})
	}
	wait(w.client, "POST /lock/l?timeout=15s", `{"ttl":"1h"}`, http.StatusGatewayTimeout)
	testutil.Until(t, "the request waits", func() bool { return w.learner.watches().Count() == 1 })
	last := w.put(t, "k?timeout=10s", "1").Revision
	var watches []*watchStream
	for _, n := range w.readNodes() {
		watches = append(watches, n.watch(t, "prefix=&timeout=10s"))
		wait(n, fmt.Sprintf("GET /lock/l?token=%d&timeout=15s&consistency=stale", next.Token), "",
			http.StatusServiceUnavailable)
	}
	w.acceptor.stop()
	for _, watch := range watches {
		watch.wantUnavailable()
	}
	// The history can still be read, but a watch that has caught up is told to use another node.
	for _, n := range w.readNodes() {
		n.watch(t, "key=k&from=1&timeout=10s").want(fmt.Sprintf("%d:put k=1;", last))
		if status, b := n.get(t, fmt.Sprintf("/watch?key=k&from=%d&timeout=200ms", last+1)); status < 500 {
			t.Errorf("resuming at %s = %d %s, want a 5xx status", n.id, status, b)
		}
	}
}
