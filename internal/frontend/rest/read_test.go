//go:build full

package rest

import (
	"fmt"
	"net/http"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"paxos/internal/kv"
	"paxos/internal/store"
	"paxos/paxos"
	"paxos/test/support/testutil"
)

// replyWith returns a fake learner that answers a query with a status. For a success, the key's value is "200".
func replyWith(status int) fakeHandler {
	return func(w http.ResponseWriter, _ *http.Request, _ time.Duration) {
		if w.WriteHeader(status); status != http.StatusOK {
			_, _ = fmt.Fprintf(w, `{"type":"urn:paxos:test","status":%d}`, status)
			return
		}
		found := store.Answer{Applied: 8, Responses: []kv.Response{{KVs: []kv.KeyValue{{Key: "k", Value: "200"}}}}}
		_, _ = w.Write(found.Append(nil))
	}
}

// replyLate is like replyWith, but answers only at the end of the request's timeout.
func replyLate(status int) fakeHandler {
	return func(w http.ResponseWriter, r *http.Request, timeout time.Duration) {
		timer := time.NewTimer(timeout)
		defer timer.Stop()
		select {
		case <-timer.C:
			replyWith(status)(w, r, timeout)
		case <-r.Context().Done():
		}
	}
}

func disconnect(http.ResponseWriter, *http.Request, time.Duration) { panic(http.ErrAbortHandler) }

// The client service asks its two fake learners in turn, and the nth request gets the nth handler. 504 means that a
// learner is behind, and 503 that it is stuck or stopping.
func TestReadWaitsForItsTimeout(t *testing.T) {
	t.Parallel()
	const timeout = 2 * time.Second // a busy machine may use up a part of this
	for name, c := range map[string]struct {
		handlers []fakeHandler
		status   int
		requests int
		waits    bool // the read takes the whole timeout
	}{
		"the first is behind, the second not":  {[]fakeHandler{replyLate(504), replyWith(200)}, 200, 2, false},
		"the first is stuck, the second not":   {[]fakeHandler{replyWith(503), replyWith(200)}, 200, 2, false},
		"the first hangs, the second does not": {[]fakeHandler{hang, replyWith(200)}, 200, 2, false},
		"the first hangs up, the second waits": {[]fakeHandler{disconnect, replyLate(200)}, 200, 2, true},
		"both are behind":                      {[]fakeHandler{replyLate(504), replyLate(504)}, 504, 2, true},
		"the first is behind, the second is gone": {[]fakeHandler{replyLate(504), disconnect, replyLate(200)}, 200,
			3, true},
		"it stays behind, and the second is gone": {[]fakeHandler{replyLate(504), disconnect, replyLate(504)}, 504,
			3, true},
		"a bad query is not retried":                 {[]fakeHandler{replyWith(400)}, 400, 1, false},
		"the first is stuck, the second is stopping": {[]fakeHandler{replyWith(500), replyWith(503)}, 503, 2, false},
		"both hang up": {[]fakeHandler{disconnect}, 503, 2, false},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			f := newFakeLearners(t, c.handlers...)
			began := time.Now()
			status, b := f.client.get(t, "/read?slot=7&timeout="+timeout.String())
			took := time.Since(began)
			f.mu.Lock()
			defer f.mu.Unlock()
			if status != c.status || len(f.timeouts) != c.requests || f.timeouts[0] > timeout/2 ||
				f.learners[0] == f.learners[min(1, c.requests-1)] && c.requests > 1 {
				t.Errorf("%d %s; the learners %v were asked, with the timeouts %v", status, b, f.learners, f.timeouts)
			}
			if c.waits && took < timeout*9/10 {
				t.Errorf("the read gave up after %v", took)
			}
		})
	}
}

func TestWaitsForASlotDoNotBlockOtherReads(t *testing.T) {
	t.Parallel()
	const query = "?timeout=30s&consistency=session&session_token=0000000000000007"
	for name, path := range map[string]string{"slot": "/read?slot=7&timeout=30s", "leases": "/lease" + query,
		"lease": "/lease/00000000000000a1" + query} {
		t.Run(name, func(t *testing.T) { checkWaitsDoNotBlockReads(t, path) })
	}
}

func checkWaitsDoNotBlockReads(t *testing.T, path string) {
	const waits = 40 // more than the ordinary queries that a client service sends at once
	var arrived atomic.Int32
	applied := make(chan struct{})
	f := newFakeLearners(t, func(w http.ResponseWriter, r *http.Request, timeout time.Duration) {
		if r.URL.Query().Has("session_token") {
			arrived.Add(1)
			<-applied
		}
		replyWith(200)(w, r, timeout)
	})
	var readers sync.WaitGroup
	defer readers.Wait()
	defer close(applied)
	for range waits {
		readers.Go(func() { f.client.get(t, path) })
	}
	testutil.Until(t, "all waits reach a learner", func() bool { return arrived.Load() >= waits })
	if status, b := f.client.get(t, "/kv/k?prefix"); status != http.StatusOK {
		t.Errorf("a range beside the waits: %d %s", status, b)
	}
}

func TestHeadOfAnEmptyValueHasALength(t *testing.T) {
	t.Parallel()
	w := newTestCluster(t)
	w.put(t, "empty", "")
	if r, _ := w.client.call(t, http.MethodHead, "/kv/empty", nil); r.Header.Get("Content-Length") != "0" {
		t.Errorf("HEAD = %d %v, want Content-Length 0", r.StatusCode, r.Header)
	}
}

// valuesBytes is about the size of a page of values (see package reads).
const valuesBytes = 8 << 20

func TestTruncatedAnswerIsFetchedFromAnotherLearner(t *testing.T) {
	t.Parallel()
	truncated := func(size int) fakeHandler {
		return func(w http.ResponseWriter, _ *http.Request, _ time.Duration) {
			w.Header().Set("Content-Length", fmt.Sprint(size))
			_, _ = w.Write(make([]byte, size-1))
			panic(http.ErrAbortHandler)
		}
	}
	for _, size := range []int{100, 1 << 20, 4 << 20} {
		f := newFakeLearners(t, truncated(size), replyWith(200))
		if status, b := f.client.get(t, "/kv/k?timeout=20s"); status != http.StatusOK || string(b) != "200" {
			t.Errorf("after an answer of %d bytes: %d, %d bytes", size, status, len(b))
		}
	}
}

// applyValue appends a value to the log of values in a learner's state, as if the learner had learned it. Call it only
// in the loop.
func applyValue(t testing.TB, learner *testNode, slot paxos.Slot, value string) {
	t.Helper()
	applyValueTo(t, learner.server.parts.Reader.Machine, slot, value)
}

func applyValueTo(t testing.TB, m *kv.Machine, slot paxos.Slot, value string) {
	t.Helper()
	c := appendCommand(value)
	opened := paxos.Command{Session: c.Session, Sequence: 2, Body: kv.Encode(kv.Open{})}
	if _, err := m.Apply(paxos.Entry{Slot: slot, Value: paxos.Value{Commands: []paxos.Command{opened,
		c}}}); err != nil {
		t.Error(err)
	}
}
