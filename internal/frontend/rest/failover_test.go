//go:build full

package rest

import (
	"context"
	"fmt"
	"net/http"
	"reflect"
	"strings"
	"sync/atomic"
	"testing"

	"paxos/client"
	"paxos/test/support/testutil"
)

// awaitReadsAt returns when the client service reads at the learner.
func (w *testCluster) awaitReadsAt(t *testing.T, learner *testNode) {
	t.Helper()
	testutil.Until(t, "reads go to "+string(learner.id), func() bool {
		r, _ := w.client.call(t, http.MethodGet, "/kv/a", nil)
		return r.StatusCode == http.StatusOK && r.Header.Get(client.HeaderLearner) == string(learner.id)
	})
}

func TestFrozenLearnerIsAskedOnlyOnce(t *testing.T) {
	t.Parallel()
	w, first := newTwoLearners(t, "--request-timeout=10s")
	frozen, thaw := context.WithCancel(t.Context())
	defer thaw()
	var requests atomic.Int32
	w.book.set(first.id, startProxy(t, first, func(r *http.Request) (int, string) {
		if r.URL.Path != "/kv/~" && r.Header.Get("Upgrade") == "" { // not a health probe or a stream
			requests.Add(1)
		}
		<-frozen.Done()
		return 0, ""
	}))
	if status, b := w.client.get(t, "/kv/a?timeout=5s"); status != http.StatusOK {
		t.Fatalf("the first read: %d %s", status, b)
	}
	for _, path := range []string{"/kv/a", "/kv/a?consistency=stale", "/kv/a?prefix", "/lease", "/lock/l?token=1"} {
		if status, b := w.client.get(t, path); status != http.StatusOK || requests.Load() != 1 {
			t.Fatalf("%s: %d %s; the frozen learner got %d requests", path, status, b, requests.Load())
		}
	}
	if w.client.watch(t, "key=a"); requests.Load() != 1 {
		t.Error("the frozen learner got a watch")
	}
	thaw()
	w.awaitReadsAt(t, first)
}

// The learner's loop is blocked. Its HTTP server keeps running, so the connections stay open.
func TestWatchAndLockWaitFailOverFromStuckLearner(t *testing.T) {
	t.Parallel()
	w, first := newTwoLearners(t)
	holder := w.acquire(t, "/lock/l?timeout=10s", `{"ttl":"1h"}`, http.StatusOK)
	w.awaitReadsAt(t, first)
	watch := w.client.watch(t, "key=b&timeout=10s")
	acquired := make(chan rawResponse, 1)
	go func() {
		acquired <- sendRaw(t, w.client.address, requestText("POST /lock/l?timeout=60s", `{"ttl":"1h"}`))
	}()
	testutil.Until(t, "the watch and the wait are at learners", func() bool {
		_, b := first.get(t, "/lock/l")
		return strings.Contains(string(b), `"ahead":1`) && first.server.parts.Reader.Watches.Count() > 0
	})
	first.blockLoop(t)
	r, b := w.client.call(t, http.MethodDelete, fmt.Sprintf("/lock/l?token=%d&timeout=10s", holder.Token), nil)
	decode[client.Placed](t, r.StatusCode, b, http.StatusOK)
	watch.want(fmt.Sprintf("%d:put b=2;", w.put(t, "b?timeout=10s", "2").Revision))
	if got := <-acquired; got.status != http.StatusOK {
		t.Errorf("the lock: %d %s", got.status, got.body)
	}
}

func TestKeyIsReadOverTheStream(t *testing.T) {
	t.Parallel()
	w := newTestCluster(t, "--request-timeout=10s")
	w.put(t, "a", "1")
	w.awaitReadStream(t)
	for _, path := range []string{"/kv/a", "/kv/none", "/kv?start=a"} {
		before := w.learner.streamedQueries(t)
		streamed, got := w.client.call(t, http.MethodGet, path, nil)
		if w.learner.streamedQueries(t) == before {
			t.Errorf("%s did not go over the stream", path)
		}
		requested, want := w.client.call(t, http.MethodGet, path, nil, "If-None-Match", `"999"`) // needs a request
		for _, r := range []*http.Response{streamed, requested} {
			for _, varies := range []string{"Date", client.HeaderAge, client.HeaderApplied, client.HeaderToken} {
				r.Header.Del(varies)
			}
		}
		if streamed.StatusCode != requested.StatusCode || string(got) != string(want) ||
			!reflect.DeepEqual(streamed.Header, requested.Header) {
			t.Errorf("%s over the stream: %v %s; by a request: %v %s",
				path, streamed.Header, got, requested.Header, want)
		}
	}
}
