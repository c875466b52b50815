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

func isJoinRequest(r *http.Request) bool {
	return r.Method == http.MethodPost && (strings.HasPrefix(r.URL.Path, "/lock/") || strings.HasPrefix(r.URL.Path, "/election/"))
}

// A lock's idempotency key has the call prefix. Other keys are remembered for a day, and their number is limited.
func TestLockKeyDoesNotCountAgainstUsersIdempotencyKeys(t *testing.T) {
	f := newFakeService()
	var keyed, asked atomic.Int32
	f.intercept = func(_ http.ResponseWriter, r *http.Request) bool {
		if key := r.Header.Get("Idempotency-Key"); key != "" {
			if keyed.Add(1); !strings.HasPrefix(key, paxos.CallKeyPrefix) {
				t.Errorf("%s %s has the key %q", r.Method, r.URL, key)
			}
		}
		if isJoinRequest(r) {
			asked.Add(1)
		}
		return false
	}
	c := connect(t, startService(t, f.ServeHTTP))
	lock, err := c.Lock(t.Context(), "l")
	if err != nil {
		t.Fatal(err)
	}
	if err := lock.Unlock(t.Context()); err != nil || asked.Load() != 1 || keyed.Load() < 3 {
		t.Errorf("%v; %d requests for a place, %d with a key", err, asked.Load(), keyed.Load())
	}
}

// A full store is reported at once.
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

// The answer is lost, but revoking the lease has removed the place.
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
	if asked := f.requestLog(); !strings.HasPrefix(asked[len(asked)-1], "DELETE /lease/") {
		t.Errorf("asked %q", asked)
	}
}

// A service without room sends Retry-After.
func TestWatchReconnectsAfterRetryAfter(t *testing.T) {
	t.Parallel()
	f := newFakeService()
	var refused atomic.Int64
	ctx, cancel := context.WithTimeout(t.Context(), 30*time.Second)
	defer cancel()
	f.intercept = func(w http.ResponseWriter, r *http.Request) bool {
		if r.URL.Path != "/watch" {
			return false
		}
		if first := refused.Load(); first != 0 {
			if early := time.Second - time.Since(time.Unix(0, first)); early > 0 {
				t.Errorf("the watch reconnected %v too early", early)
			}
			cancel()
		}
		refused.Store(time.Now().UnixNano())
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
