package rest

import (
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	"paxos/client"
	"paxos/internal/base/budget"
	"paxos/internal/store"
	"paxos/test/support/testutil"
)

// watches returns the counter of the watches and lock waits that are open at a node.
func (n *testNode) watches() *store.WatchLimit {
	if n.server.parts.Reader != nil {
		return n.server.parts.Reader.Watches
	}
	return n.server.parts.Learners.Watches
}

// Each node's budget has room for two watches or waits for a lock. A third is refused.
func TestTooManyWatchesAreRefused(t *testing.T) {
	w := newTestCluster(t)
	for _, n := range w.readNodes() {
		n.watches().Budget = &budget.Budget{Open: budget.NewAccount(budget.Sizes{Size: 2 * store.WatchBytes}),
			Loan: budget.NewAccount(budget.Sizes{})}
	}
	for _, n := range w.readNodes() {
		list := []*watchStream{n.watch(t, "prefix=elsewhere/1/"), n.watch(t, "prefix=elsewhere/2/")}
		for _, path := range []string{"/watch?prefix=&timeout=300ms", "/lock/l?token=7&timeout=300ms"} {
			r, b := n.call(t, http.MethodGet, path, nil)
			wantProblem(t, path+" at "+string(n.id), r, b, http.StatusServiceUnavailable, "urn:paxos:overloaded",
				"watch or wait at another node")
			if r.Header.Get("Retry-After") == "" {
				t.Errorf("%s at %s does not say when to ask again", path, n.id)
			}
		}
		wantReconnectEvent(t, n, "urn:paxos:overloaded")
		if status, b := n.get(t, "/lock/l"); status != http.StatusOK {
			t.Errorf("a read that does not wait: %d %s", status, b)
		}
		for _, watch := range list {
			watch.stop()
		}
		testutil.Until(t, "all watches are closed",
			func() bool { return w.learner.watches().Count()+w.client.watches().Count() == 0 })
	}
	w.learner.stop()
	w.book.set("learner1")
	wantReconnectEvent(t, w.client, "urn:paxos:no-learner")
}

// wantReconnectEvent checks for the stream with which storeio.FailWatch asks a browser to reconnect.
func wantReconnectEvent(t *testing.T, n *testNode, why string) {
	t.Helper()
	r, b := n.call(t, http.MethodGet, "/watch?prefix=&timeout=200ms", nil, "Accept", "text/event-stream")
	if r.StatusCode != http.StatusOK || !strings.HasPrefix(string(b), "retry: 2000\nevent: unavailable\n") ||
		!strings.Contains(string(b), why) {
		t.Errorf("a browser at %s: %d %s", n.id, r.StatusCode, b)
	}
}

func TestAWaitForALockEndsWithItsNode(t *testing.T) {
	t.Parallel()
	w := newTestCluster(t)
	w.acquire(t, "/lock/l", `{"ttl":"1h"}`, http.StatusOK)
	next := w.acquire(t, "/lock/l?timeout=500ms&queue", `{"ttl":"1h"}`, http.StatusAccepted)
	ended := make(chan time.Duration, 1)
	go func() {
		begun := time.Now()
		status, b := w.learner.get(t, fmt.Sprintf("/lock/l?token=%d&timeout=50s", next.Token))
		if q := decode[client.Queue](t, status, b, http.StatusOK); len(q.Queue) != 1 {
			t.Errorf("queue = %+v, want one waiter", q)
		}
		ended <- time.Since(begun)
	}()
	testutil.Until(t, "the request waits", func() bool { return w.learner.watches().Count() == 1 })
	w.learner.stop()
	if took := <-ended; took >= 50*time.Second {
		t.Errorf("the wait outlived its node: it took %v", took)
	}
}
