package client_test

import (
	"bytes"
	"context"
	"errors"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"paxos/client"
	"paxos/test/support/ports"
	"paxos/test/support/testutil"
)

// A lock is a queue of places, each with a token and a lease. The first place holds the lock. The Client joins the
// queue with a POST, and then polls its place with GETs. In these tests the Client has lease 7, and a rival has lease
// 99.

// joinRequests returns the requests to join a queue that f has received.
func (f *fakeService) joinRequests() (list []string) {
	for _, a := range f.requestLog() {
		if strings.HasPrefix(a, "POST /lock/") {
			list = append(list, a)
		}
	}
	return list
}

func (f *fakeService) queueLength() int {
	f.Lock()
	defer f.Unlock()
	return len(f.queue)
}

// cloneRequest returns a copy of r that can be served later.
func cloneRequest(r *http.Request) *http.Request {
	body, _ := io.ReadAll(r.Body)
	r.Body = io.NopCloser(bytes.NewReader(body))
	again := r.Clone(context.Background())
	again.Body = io.NopCloser(bytes.NewReader(body))
	return again
}

// One service still retries the first copy of the request after a second copy has acquired the lock
// and the lock was released.
func TestLateCopyOfARequestDoesNotRetakeTheLock(t *testing.T) {
	f := newFakeService()
	var lost atomic.Pointer[http.Request]
	f.intercept = func(w http.ResponseWriter, r *http.Request) bool {
		if r.Method != http.MethodPost || !strings.HasPrefix(r.URL.Path, "/lock/") ||
			!lost.CompareAndSwap(nil, cloneRequest(r)) {
			return false
		}
		writeProblem(w, 504, "unknown")
		return true
	}
	c := connect(t, startService(t, f.ServeHTTP))
	lock, err := c.Lock(t.Context(), "l", client.OnLease(7))
	if err != nil {
		t.Fatal(err)
	}
	if err := lock.Unlock(t.Context()); err != nil || f.queueLength() != 0 {
		t.Fatalf("Unlock() = %v with %d places left, want nil and 0", err, f.queueLength())
	}
	f.ServeHTTP(httptest.NewRecorder(), lost.Load())
	if f.queueLength() != 0 {
		t.Error("the late request took the lock again")
	}
	if len(f.joinRequests()) < 2 {
		t.Errorf("want at least two join requests, got %q", f.joinRequests())
	}
}

// Once its place in the lock's queue exists, the Client only reads it.
func TestLockJoinsTheQueueOnceAndWaits(t *testing.T) {
	f := newFakeService()
	f.queue = []client.Place{{Name: "l", Token: 1, Lease: 99}}
	c := connect(t, ports.Closed(t), startService(t, f.ServeHTTP))
	locked := make(chan error, 1)
	go func() {
		lock, err := c.Lock(t.Context(), "l", client.OnLease(7))
		if err == nil && (!lock.Place().Held || lock.Place().Ahead != 0 || lock.Token() != 2) {
			err = errors.New("the lock is not held with token 2")
		}
		locked <- err
	}()
	waited := func() bool { return strings.Contains(strings.Join(f.requestLog(), "\n"), "GET /lock/l?timeout=") }
	testutil.Until(t, "the client polls its place", waited)
	f.Lock()
	f.queue = f.queue[1:]
	f.Unlock()
	if err := <-locked; err != nil {
		t.Fatal(err)
	}
	if n := len(f.joinRequests()); n != 1 || !strings.Contains(strings.Join(f.requestLog(), "\n"), "token=2") {
		t.Errorf("requests = %q, want one join, and polls for token 2", f.requestLog())
	}
}

func TestLockStopsWaitingWhenItsQueuePlaceIsGone(t *testing.T) {
	f := newFakeService()
	f.queue = []client.Place{{Name: "l", Token: 1, Lease: 99}}
	c := connect(t, startService(t, f.ServeHTTP))
	f.intercept = func(_ http.ResponseWriter, r *http.Request) bool {
		if f.Lock(); r.Method == http.MethodGet && len(f.queue) == 2 {
			f.queue = f.queue[:1]
		}
		f.Unlock()
		return false
	}
	if _, err := c.Lock(t.Context(), "l", client.OnLease(7)); !errors.Is(err, client.ErrConflict) || !strings.Contains(err.Error(), "is gone") {
		t.Error(err)
	}
}

// The answer with the token is lost. The request may have been applied, or may arrive later.
func TestAbandonedLockCallLeavesTheQueue(t *testing.T) {
	t.Parallel()
	for _, applied := range []bool{true, false} {
		f := newFakeService()
		f.queue = []client.Place{{Name: "l", Token: 1, Lease: 99}}
		var lost atomic.Pointer[http.Request]
		var passThrough atomic.Bool
		f.intercept = func(w http.ResponseWriter, r *http.Request) bool {
			if r.Method != http.MethodPost || !strings.HasPrefix(r.URL.Path, "/lock/") || passThrough.Load() {
				return false
			}
			lost.Store(cloneRequest(r))
			if applied {
				passThrough.Store(true)
				f.ServeHTTP(httptest.NewRecorder(), r)
				passThrough.Store(false)
			}
			writeProblem(w, 504, "unknown")
			return true
		}
		c := connect(t, startService(t, f.ServeHTTP))
		ctx, cancel := context.WithTimeout(t.Context(), 300*time.Millisecond)
		_, err := c.Lock(ctx, "l", client.OnLease(7))
		cancel()
		if !errors.Is(err, client.ErrUnknown) && !errors.Is(err, client.ErrUnavailable) {
			t.Errorf("applied %v: Lock() = %v, want ErrUnknown or ErrUnavailable", applied, err)
		}
		if n := f.queueLength(); n != 1 {
			t.Errorf("applied %v: the queue has %d places, want only the rival's", applied, n)
		}
		passThrough.Store(true)
		f.ServeHTTP(httptest.NewRecorder(), lost.Load())
		if n := f.queueLength(); n != 1 {
			t.Errorf("applied %v: after the late request the queue has %d places, want 1", applied, n)
		}
	}
}

// The lease is still alive, so renewals alone would never detect the loss. If the lease has ended
// too, that is reported as the cause.
func TestLockIsLostWhenItsKeyIsDeleted(t *testing.T) {
	client.SetMonitorInterval(t, time.Millisecond)
	t.Run("its lease lives on", func(t *testing.T) { testKeyDeletion(t, false, client.ErrConflict, "deleted") })
	t.Run("its lease has ended", func(t *testing.T) { testKeyDeletion(t, true, client.ErrNotFound, "no-lease") })
}

func testKeyDeletion(t *testing.T, leaseEnded bool, want error, wantText string) {
	f := newFakeService()
	c := connect(t, startService(t, f.ServeHTTP))
	lock, err := c.Lock(t.Context(), "l", client.TTL(time.Minute))
	if err != nil {
		t.Fatal(err)
	}
	testutil.Until(t, "the queue is read twice", func() bool { return f.queueReads() >= 2 })
	if lock.Context().Err() != nil {
		t.Fatalf("the lock is still held, but its context ended: %v", context.Cause(lock.Context()))
	}
	f.Lock()
	f.queue, f.leaseEnded = nil, leaseEnded
	f.Unlock()
	select {
	case <-lock.Context().Done():
	case <-time.After(testutil.Patience):
		t.Fatal("the lock was lost, but its context did not end")
	}
	if err := context.Cause(lock.Context()); !errors.Is(err, want) || !strings.Contains(err.Error(), wantText) {
		t.Error(err)
	}
	if err := lock.Unlock(t.Context()); !errors.Is(err, client.ErrConflict) {
		t.Errorf("Unlock of a lost lock: %v", err)
	}
}

// queueReads returns how often the queue was read.
func (f *fakeService) queueReads() (n int) {
	for _, a := range f.requestLog() {
		if strings.HasPrefix(a, "GET /lock/l") {
			n++
		}
	}
	return n
}
