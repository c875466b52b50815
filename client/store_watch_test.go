package client_test

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"paxos/client"
	"paxos/test/support/ports"
	"paxos/test/support/testutil"
)

// The caller must not notice a service that ends each stream after a few events, or dies in the middle of one.
func TestWatchResumesWithoutGapOrDuplicate(t *testing.T) {
	var streams atomic.Int32
	broken := func(w http.ResponseWriter, r *http.Request) {
		var from int
		if _, err := fmt.Sscan(r.URL.Query().Get("from"), &from); err != nil {
			t.Error(err)
		}
		change := func(revision int) {
			fmt.Fprintf(w, "event: change\nid: %d\ndata: {\"revision\":\"%d\",\ndata: \"events\":[{\"type\":\"put\",\"key\":\"k\"}]}\n\n", revision, revision)
		}
		switch n := streams.Add(1); {
		case n%5 == 1:
			writeProblem(w, 503, "no-learner")
			return
		case n%5 == 2:
			fmt.Fprint(w, ": a comment\n\n")
			change(from - 1) // a duplicate
		}
		change(from)
		fmt.Fprintf(w, "event: progress\nid: %d\ndata: {\"revision\":\"%d\"}\n\n", from+1, from+1)
		change(from + 2)
		fmt.Fprintf(w, "event: change\nid: %d\ndata: {\"rev", from+3)
		_ = http.NewResponseController(w).Flush()
		panic(http.ErrAbortHandler)
	}
	c := connect(t, ports.Closed(t), startService(t, broken), startService(t, broken))
	seen := map[uint64]int{}
	last, progress := uint64(0), 0
	for ch, err := range c.Watch(t.Context(), client.Prefix("k"), client.WatchFrom(uint64(10)), client.OnProgress(func(client.Progress) { progress++ })) {
		if err != nil {
			t.Fatal(err)
		}
		r := uint64(ch.Revision)
		if seen[r]++; seen[r] > 1 || r <= last || len(ch.Events) != 1 {
			t.Fatalf("revision %d after %d is repeated, out of order or incomplete: %+v", r, last, ch)
		}
		if last = r; r >= 30 {
			break
		}
	}
	// The service sends nothing for every third revision.
	if len(seen) < 14 || progress < 6 {
		t.Errorf("got %d revisions and %d progress reports, want at least 14 and 6", len(seen), progress)
	}
}

func TestWatchEndsWithTheRightError(t *testing.T) {
	watchError := func(c *client.Client, ctx context.Context, span client.KeySpan) (err error) {
		for _, err = range c.Watch(ctx, span) {
		}
		return err
	}
	resync := connect(t, startService(t, func(w http.ResponseWriter, _ *http.Request) {
		fmt.Fprint(w, "event: resync\ndata: {\"revision\":\"40\",\"compacted\":\"40\",\"hint\":\"read\"}\n\n")
	}))
	var behind *client.Behind
	if err := watchError(resync, t.Context(), client.One("k")); !errors.Is(err, client.ErrCompacted) ||
		!errors.As(err, &behind) || behind.Revision != 40 || !strings.Contains(err.Error(), "revision + 1") {
		t.Errorf("a watch that fell behind a compaction: %v", err)
	}
	for kind, want := range map[string]error{"compacted": client.ErrCompacted, "bad-request": client.ErrBadRequest} {
		status := map[string]int{"compacted": 410, "bad-request": 400}[kind]
		if err := watchError(connect(t, startService(t, func(w http.ResponseWriter, _ *http.Request) {
			writeProblem(w, status, kind)
		})), t.Context(), client.One("k")); !errors.Is(err, want) {
			t.Errorf("%s: %v", kind, err)
		}
	}
	ctx, cancel := context.WithTimeout(t.Context(), 50*time.Millisecond)
	defer cancel()
	if err := watchError(connect(t, ports.Closed(t)), ctx, client.One("k")); !errors.Is(err, context.DeadlineExceeded) {
		t.Errorf("unreachable service: %v", err)
	}
	ctx, cancel = context.WithTimeout(t.Context(), 50*time.Millisecond)
	defer cancel()
	if err := watchError(connect(t, startService(t, newFakeService().ServeHTTP)), ctx, client.One("k")); !errors.Is(err,
		context.DeadlineExceeded) {
		t.Errorf("nothing changes: %v", err)
	}
	err := watchError(connect(t, ports.Closed(t)), t.Context(), client.One(""))
	if !errors.Is(err, client.ErrBadRequest) {
		t.Errorf("no key: %v", err)
	}
}

func TestALockIsKeptAndItsLossIsNoticed(t *testing.T) {
	t.Parallel()
	f := newFakeService()
	c := connect(t, startService(t, f.ServeHTTP))
	lock, err := c.Lock(t.Context(), "l", client.TTL(time.Second), client.Owner("me"))
	if err != nil {
		t.Fatal(err)
	}
	if lock.Token() != 2 || lock.Place().Lease != 7 || lock.Context().Err() != nil {
		t.Errorf("place = %+v, want a held lock with token 2 and lease 7", lock.Place())
	}
	testutil.Until(t, "three renewals", func() bool { f.Lock(); defer f.Unlock(); return f.renewals >= 3 })
	f.Lock()
	f.leaseEnded = true
	f.Unlock()
	select {
	case <-lock.Context().Done():
		if cause := context.Cause(lock.Context()); !errors.Is(cause, client.ErrNotFound) {
			t.Error(cause)
		}
	case <-time.After(testutil.Patience):
		t.Fatal("the loss of the lease was not noticed")
	}
	if err := lock.Unlock(t.Context()); !errors.Is(err, client.ErrConflict) {
		t.Error(err)
	}
}

// handlerTransport answers requests without a socket, so it works in simulated time.
type handlerTransport struct{ http.Handler }

// RoundTrip implements http.RoundTripper.
func (h handlerTransport) RoundTrip(r *http.Request) (*http.Response, error) {
	w := httptest.NewRecorder()
	if r = r.Clone(r.Context()); r.Body == nil {
		r.Body = http.NoBody
	}
	if r.Header.Get("Upgrade") != "" {
		writeProblem(w, 400, "bad-request") // like a release without streams
	} else {
		h.ServeHTTP(w, r)
	}
	return w.Result(), nil
}

func TestALockThatCannotBeRenewedIsLostBeforeItsLeaseEnds(t *testing.T) {
	synctest.Test(t, testALockThatCannotBeRenewedIsLostBeforeItsLeaseEnds)
}

func testALockThatCannotBeRenewedIsLostBeforeItsLeaseEnds(t *testing.T) {
	f := newFakeService()
	c, err := client.New([]string{"a:1"}, client.WithHTTPClient(&http.Client{Transport: handlerTransport{f}}))
	testutil.Must(t, err)
	defer c.Close()
	begun := time.Now()
	lock, err := c.Lock(t.Context(), "l", client.TTL(time.Second))
	testutil.Must(t, err)
	f.Lock()
	f.intercept = func(w http.ResponseWriter, r *http.Request) bool { writeProblem(w, 503, "not-applied"); return true }
	f.Unlock()
	<-lock.Context().Done()
	if took := time.Since(begun); took > time.Second || took < 300*time.Millisecond {
		t.Errorf("the loss was noticed after %v, want within the TTL of 1 s", took)
	}
}

func TestLockHeldByAnotherClient(t *testing.T) {
	f := newFakeService()
	f.queue = []client.Place{{Name: "l", Token: 1, Lease: 99, Value: "somebody"}}
	c := connect(t, startService(t, f.ServeHTTP))
	if _, err := c.TryLock(t.Context(), "l"); !errors.Is(err, client.ErrConflict) || !strings.Contains(err.Error(), "somebody") {
		t.Error(err)
	}
	ctx, cancel := context.WithTimeout(t.Context(), 200*time.Millisecond)
	defer cancel()
	_, err := c.Lock(ctx, "l")
	requests := f.requestLog()
	if !errors.Is(err, client.ErrConflict) || !errors.Is(err, context.DeadlineExceeded) ||
		!strings.HasPrefix(requests[len(requests)-1], "DELETE /lease/0000000000000007") {
		t.Errorf("Lock() = %v with the requests %q; want a conflict, and the lease revoked", err, requests)
	}
	locked := make(chan error, 1)
	go func() {
		lock, err := c.Lock(t.Context(), "l")
		if err == nil {
			err = lock.Unlock(t.Context())
		}
		locked <- err
	}()
	f.Lock()
	f.queue = nil
	f.Unlock()
	if err := <-locked; err != nil {
		t.Error(err)
	}
}

func TestLeadersAreObserved(t *testing.T) {
	f := newFakeService()
	c := connect(t, startService(t, f.ServeHTTP))
	e := c.Election("e")
	var got []string
	for place, err := range e.Observe(t.Context()) {
		if err != nil {
			t.Fatal(err)
		}
		got = append(got, place.Value)
		if len(got) == 3 {
			break
		}
		f.Lock()
		f.queue = []client.Place{{Name: "e", Key: "elections/e/1", Token: 5, Lease: 1, Value: fmt.Sprint("v", len(got))}}
		f.put("elections/e/2", "a new candidate does not change the leader")
		f.put("elections/e/1", "v")
		f.Unlock()
	}
	if strings.Join(got, ",") != ",v1,v2" {
		t.Errorf("observed the leaders %q, want none, v1 and v2", got)
	}
	reads := 0
	for _, a := range f.requestLog() {
		if strings.HasPrefix(a, "GET /election/e") {
			reads++
		}
	}
	if reads > 4 { // one more than the leaders: without a leader, any new candidate may be first
		t.Errorf("the queue was read %d times for %d leaders", reads, len(got))
	}
}
