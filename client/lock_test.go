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

// places returns the requests to join a queue that f has received.
func (f *fake) places() (list []string) {
	for _, a := range f.asked() {
		if strings.HasPrefix(a, "POST /lock/") {
			list = append(list, a)
		}
	}
	return list
}

func (f *fake) length() int {
	f.Lock()
	defer f.Unlock()
	return len(f.queue)
}

// copied returns a copy of r that can be served later.
func copied(r *http.Request) *http.Request {
	body, _ := io.ReadAll(r.Body)
	r.Body = io.NopCloser(bytes.NewReader(body))
	again := r.Clone(context.Background())
	again.Body = io.NopCloser(bytes.NewReader(body))
	return again
}

// One service still retries the first copy of the request after a second copy has acquired the lock
// and the lock was released.
func TestLateCopyOfARequestDoesNotRetakeTheLock(t *testing.T) {
	f := newFake()
	var lost atomic.Pointer[http.Request]
	f.before = func(w http.ResponseWriter, r *http.Request) bool {
		if r.Method != http.MethodPost || !strings.HasPrefix(r.URL.Path, "/lock/") || !lost.CompareAndSwap(nil, copied(r)) {
			return false
		}
		refusal(w, 504, "unknown")
		return true
	}
	c := connect(t, service(t, f.ServeHTTP))
	lock, err := c.Lock(t.Context(), "l", client.OnLease(7))
	if err != nil {
		t.Fatal(err)
	}
	if err := lock.Unlock(t.Context()); err != nil || f.length() != 0 {
		t.Fatalf("%v, %d in the queue", err, f.length())
	}
	f.ServeHTTP(httptest.NewRecorder(), lost.Load())
	if f.length() != 0 {
		t.Error("the late request took the lock again")
	}
	if len(f.places()) < 2 {
		t.Errorf("the place was asked for by %q", f.places())
	}
}

// Once its place in the lock's queue exists, the Client only reads it.
func TestLockJoinsTheQueueOnceAndWaits(t *testing.T) {
	f := newFake()
	f.queue = []client.Place{{Name: "l", Token: 1, Lease: 99}}
	c := connect(t, ports.Closed(t), service(t, f.ServeHTTP))
	locked := make(chan error, 1)
	go func() {
		lock, err := c.Lock(t.Context(), "l", client.OnLease(7))
		if err == nil && (!lock.Place().Held || lock.Place().Ahead != 0 || lock.Token() != 2) {
			err = errors.New("it is not held")
		}
		locked <- err
	}()
	waited := func() bool { return strings.Contains(strings.Join(f.asked(), "\n"), "GET /lock/l?timeout=") }
	testutil.Until(t, "the place is asked for", waited)
	f.Lock()
	f.queue = f.queue[1:]
	f.Unlock()
	if err := <-locked; err != nil {
		t.Fatal(err)
	}
	if n := len(f.places()); n != 1 || !strings.Contains(strings.Join(f.asked(), "\n"), "token=2") {
		t.Errorf("asked %q", f.asked())
	}
}

func TestLockStopsWaitingWhenItsQueuePlaceIsGone(t *testing.T) {
	f := newFake()
	f.queue = []client.Place{{Name: "l", Token: 1, Lease: 99}}
	c := connect(t, service(t, f.ServeHTTP))
	f.before = func(_ http.ResponseWriter, r *http.Request) bool {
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
		f := newFake()
		f.queue = []client.Place{{Name: "l", Token: 1, Lease: 99}}
		var lost atomic.Pointer[http.Request]
		var inside atomic.Bool
		f.before = func(w http.ResponseWriter, r *http.Request) bool {
			if r.Method != http.MethodPost || !strings.HasPrefix(r.URL.Path, "/lock/") || inside.Load() {
				return false
			}
			lost.Store(copied(r))
			if applied {
				inside.Store(true)
				f.ServeHTTP(httptest.NewRecorder(), r)
				inside.Store(false)
			}
			refusal(w, 504, "unknown")
			return true
		}
		c := connect(t, service(t, f.ServeHTTP))
		ctx, cancel := context.WithTimeout(t.Context(), 300*time.Millisecond)
		_, err := c.Lock(ctx, "l", client.OnLease(7))
		cancel()
		if !errors.Is(err, client.ErrUnknown) && !errors.Is(err, client.ErrUnavailable) {
			t.Errorf("applied %v: %v", applied, err)
		}
		if n := f.length(); n != 1 {
			t.Errorf("applied %v: %d are in the queue", applied, n)
		}
		inside.Store(true)
		f.ServeHTTP(httptest.NewRecorder(), lost.Load())
		if n := f.length(); n != 1 {
			t.Errorf("applied %v: after the last copy came, %d are in the queue", applied, n)
		}
	}
}

// The lease is still alive, so renewals alone would never detect the loss. If the lease has ended
// too, that is reported as the cause.
func TestLockIsLostWhenItsKeyIsDeleted(t *testing.T) {
	client.GuardEvery(t, time.Millisecond)
	t.Run("its lease lives on", func(t *testing.T) { loseKey(t, false, client.ErrConflict, "deleted") })
	t.Run("its lease has ended", func(t *testing.T) { loseKey(t, true, client.ErrNotFound, "no-lease") })
}

func loseKey(t *testing.T, leaseToo bool, want error, words string) {
	f := newFake()
	c := connect(t, service(t, f.ServeHTTP))
	lock, err := c.Lock(t.Context(), "l", client.TTL(time.Minute))
	if err != nil {
		t.Fatal(err)
	}
	testutil.Until(t, "the key is looked at twice", func() bool { return f.looks() >= 2 })
	if lock.Context().Err() != nil {
		t.Fatalf("it is held, and lost: %v", context.Cause(lock.Context()))
	}
	f.Lock()
	f.queue, f.gone = nil, leaseToo
	f.Unlock()
	select {
	case <-lock.Context().Done():
	case <-time.After(testutil.Patience):
		t.Fatal("the lock was lost, but its context did not end")
	}
	if err := context.Cause(lock.Context()); !errors.Is(err, want) || !strings.Contains(err.Error(), words) {
		t.Error(err)
	}
	if err := lock.Unlock(t.Context()); !errors.Is(err, client.ErrConflict) {
		t.Errorf("let go after it was lost: %v", err)
	}
}

// looks returns how often the queue was read.
func (f *fake) looks() (n int) {
	for _, a := range f.asked() {
		if strings.HasPrefix(a, "GET /lock/l") {
			n++
		}
	}
	return n
}
