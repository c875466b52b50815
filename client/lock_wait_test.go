package client_test

import (
	"context"
	"errors"
	"io"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"paxos/client"
	"paxos/paxos"
)

// isJoinRequest reports whether r asks for a place in the queue of a lock or an election.
func isJoinRequest(r *http.Request) bool {
	return r.Method == http.MethodPost && (strings.HasPrefix(r.URL.Path, "/lock/") || strings.HasPrefix(r.URL.Path, "/election/"))
}

// A lock's idempotency keys begin with paxos.CallKeyPrefix, so the cluster forgets them after minutes. Keys that users
// choose are remembered for a day, and their number is limited.
func TestLockKeyDoesNotCountAgainstUsersIdempotencyKeys(t *testing.T) {
	f := newFakeService()
	var keyed, joins atomic.Int32
	f.intercept = func(_ http.ResponseWriter, r *http.Request) bool {
		if key := r.Header.Get("Idempotency-Key"); key != "" {
			if keyed.Add(1); !strings.HasPrefix(key, paxos.CallKeyPrefix) {
				t.Errorf("%s %s has the idempotency key %q, want the prefix", r.Method, r.URL, key)
			}
		}
		if isJoinRequest(r) {
			joins.Add(1)
		}
		return false
	}
	c := connect(t, startService(t, f.ServeHTTP))
	lock, err := c.Lock(t.Context(), "l")
	if err != nil {
		t.Fatal(err)
	}
	if err := lock.Unlock(t.Context()); err != nil || joins.Load() != 1 || keyed.Load() < 3 {
		t.Errorf("Unlock() = %v; %d joins, %d keyed requests; want 1 and at least 3", err, joins.Load(), keyed.Load())
	}
}

func TestLockFailsAtOnceOnAFullStore(t *testing.T) {
	for _, kind := range []string{"too-many-keys", "disk-full"} {
		f := newFakeService()
		f.intercept = func(w http.ResponseWriter, r *http.Request) bool {
			if isJoinRequest(r) {
				writeProblem(w, http.StatusInsufficientStorage, kind)
			}
			return isJoinRequest(r)
		}
		c := connect(t, startService(t, f.ServeHTTP))
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		_, err := c.Lock(ctx, "l")
		if ctx.Err() != nil || !errors.Is(err, client.ErrUnavailable) || !strings.Contains(err.Error(), "because "+kind) {
			t.Errorf("%s: %v", kind, err)
		}
		cancel()
	}
}

// The answer to the join request is lost. But the Client then revokes its lease, which removes any place in the queue.
func TestAbandonedLockCallReportsThatNoLockIsHeld(t *testing.T) {
	f := newFakeService()
	ctx, interrupt := context.WithCancel(t.Context())
	f.intercept = func(_ http.ResponseWriter, r *http.Request) bool {
		if isJoinRequest(r) {
			_, _ = io.Copy(io.Discard, r.Body) // otherwise the server does not notice that the connection closed
			interrupt()
			<-r.Context().Done()
		}
		return isJoinRequest(r)
	}
	c := connect(t, startService(t, f.ServeHTTP))
	_, err := c.Lock(ctx, "l")
	if errors.Is(err, client.ErrUnknown) || !errors.Is(err, client.ErrUnavailable) || !errors.Is(err, context.Canceled) {
		t.Error(err)
	}
	if requests := f.requestLog(); !strings.HasPrefix(requests[len(requests)-1], "DELETE /lease/") {
		t.Errorf("requests = %q, want a revocation of the lease last", requests)
	}
}

// An overloaded service sends Retry-After.
func TestWatchReconnectsAfterRetryAfter(t *testing.T) {
	t.Parallel()
	f := newFakeService()
	var refusedAt atomic.Int64
	ctx, cancel := context.WithTimeout(t.Context(), 30*time.Second)
	defer cancel()
	f.intercept = func(w http.ResponseWriter, r *http.Request) bool {
		if r.URL.Path != "/watch" {
			return false
		}
		if first := refusedAt.Load(); first != 0 {
			if early := time.Second - time.Since(time.Unix(0, first)); early > 0 {
				t.Errorf("the watch reconnected %v too early", early)
			}
			cancel()
		}
		refusedAt.Store(time.Now().UnixNano())
		w.Header().Set("Retry-After", "1")
		writeProblem(w, http.StatusServiceUnavailable, "overloaded")
		return true
	}
	c := connect(t, startService(t, f.ServeHTTP))
	for _, err := range c.Watch(ctx, client.Prefix("")) {
		if !errors.Is(ctx.Err(), context.Canceled) {
			t.Error(err)
		}
	}
}
