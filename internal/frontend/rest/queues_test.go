//go:build full

package rest

import (
	"context"
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	"paxos/client"
	"paxos/internal/kv"
	"paxos/test/support/testutil"
)

func TestATimeToLiveMayBeANumberOfSeconds(t *testing.T) {
	t.Parallel()
	w := newTestCluster(t)
	status, b := w.client.post(t, "/lease", `{"ttl":60}`)
	if l := decode[client.Leased](t, status, b, http.StatusOK); l.TTL != 60000 {
		t.Errorf("lease = %s, want a TTL of 60000 ms", b)
	}
}

func TestPutWithTTLHasOneLease(t *testing.T) {
	t.Parallel()
	w := newTestCluster(t)
	for _, query := range []string{"ttl=", "ttl=soon", "ttl=-1s", "ttl=0", "ttl=999ms", "ttl=1h&keep_lease"} {
		r, b := w.client.call(t, http.MethodPut, "/kv/k?"+query, nil)
		if r.StatusCode != http.StatusBadRequest || !strings.Contains(string(b), "ttl") {
			t.Errorf("%s: %d %s", query, r.StatusCode, b)
		}
	}
	c, err := client.New([]string{w.client.address})
	testutil.Must(t, err)
	defer c.Close()
	first, err := c.Put(t.Context(), "k", "v", client.WithTTL(time.Hour), client.Key("once"))
	testutil.Must(t, err)
	again, err := c.Put(t.Context(), "k", "v", client.WithTTL(time.Hour), client.Key("once"))
	if err != nil || *again.Key.Lease != *first.Key.Lease {
		t.Fatalf("the retry returns %+v, %v", again, err)
	}
	w.put(t, "k?ttl=60", "v")
	all, err := c.Leases(t.Context())
	if err != nil || len(all.Leases) != 1 {
		t.Fatalf("the leases are %+v, %v", all, err)
	}
	if l, err := c.Lease(t.Context(), all.Leases[0]); err != nil || l.TTL != 60000 {
		t.Errorf("the lease is %+v, %v", l, err)
	}
}

func TestLeaseEndDeletesItsKeys(t *testing.T) {
	t.Parallel()
	w := newTestCluster(t)
	status, b := w.client.post(t, "/lease", `{"ttl":"30s"}`)
	l := decode[client.Leased](t, status, b, http.StatusOK)
	if l.ID == 0 || l.TTL != 30000 || l.Remaining != 30000 || l.Slot == 0 || l.SessionToken == "" {
		t.Fatalf("lease = %s, want a new lease of 30 s", b)
	}
	status, b = w.client.post(t, "/lease", `{"ttl_ms":"5000","lease":"00000000000000ff"}`)
	if own := decode[client.Leased](t, status, b, http.StatusOK); own.ID != 0xff || own.TTL != 5000 {
		t.Errorf("a lease of a given id: %s", b)
	}
	r, b := w.client.call(t, http.MethodPost, "/lease", []byte(`{"ttl":"2s","lease":"00000000000000ff"}`))
	wantProblem(t, "the same id", r, b, http.StatusConflict, "urn:paxos:lease-exists")
	r, b = w.client.call(t, http.MethodPut, "/kv/held?lease="+l.ID.String(), []byte("x"))
	if got := decode[client.Written](t, r.StatusCode, b, http.StatusOK); got.Key.Lease == nil ||
		*got.Key.Lease != l.ID {
		t.Errorf("a key with a lease: %s", b)
	}
	w.put(t, "held?keep_lease", "y")
	for _, n := range w.readNodes() {
		if r, _ := n.call(t, http.MethodGet, "/kv/held", nil); r.Header.Get(client.HeaderLease) != l.ID.String() {
			t.Errorf("at %s the key's lease is %q", n.id, r.Header.Get(client.HeaderLease))
		}
		status, b := n.get(t, "/lease")
		if all := decode[client.Leases](t, status, b, http.StatusOK); len(all.Leases) != 2 ||
			all.Consistency != "linearizable" {
			t.Errorf("leases at %s: %s", n.id, b)
		}
		status, b = n.get(t, "/lease/"+l.ID.String())
		got := decode[client.Lease](t, status, b, http.StatusOK)
		if got.ID != l.ID || got.TTL != 30000 || got.Remaining <= 0 || got.Remaining > 30000 || len(got.Keys) != 1 ||
			got.Keys[0] != "held" {
			t.Errorf("the lease at %s: %s", n.id, b)
		}
	}
	status, b = w.client.post(t, "/lease/"+l.ID.String()+"/keepalive", "")
	if again := decode[client.Leased](t, status, b, http.StatusOK); again.ID != l.ID || again.TTL != 30000 {
		t.Errorf("kept alive: %s", b)
	}
	r, b = w.client.call(t, http.MethodDelete, "/lease/"+l.ID.String(), nil)
	if gone := decode[client.Leased](t, r.StatusCode, b, http.StatusOK); gone.ID != l.ID || gone.Remaining != 0 {
		t.Errorf("revoked: %s", b)
	}
	if status, _ := w.client.get(t, "/kv/held"); status != http.StatusNotFound {
		t.Errorf("the key is still there: %d", status)
	}
	for method, path := range map[string]string{"POST": "/lease/" + l.ID.String() + "/keepalive", "DELETE": "/lease/" +
		l.ID.String(), "GET": "/lease/" + l.ID.String()} {
		r, b = w.client.call(t, method, path, nil)
		wantProblem(t, method+" of a lease that has ended", r, b, http.StatusNotFound, "urn:paxos:no-lease")
	}
}

// A token identifies one tenure of a lock or election. The leader needs it to proclaim (change its value), and a write
// with If-Fence needs it to apply.
func TestProclaimAndFenceNeedTheCurrentToken(t *testing.T) {
	t.Parallel()
	w := newTestCluster(t)
	leads := w.acquire(t, "/election/e", `{"value":"a"}`, http.StatusOK)
	r, b := w.client.call(t, http.MethodPut, fmt.Sprintf("/election/e?token=%d", leads.Token), []byte("b"))
	if got := decode[client.Placed](t, r.StatusCode, b, http.StatusOK); !got.Held || got.Value != "b" ||
		got.Token != leads.Token {
		t.Errorf("proclaimed: %s", b)
	}
	r, b = w.client.call(t, http.MethodPut, "/election/e?token=1", []byte("b"))
	wantProblem(t, "not the leader", r, b, http.StatusConflict, "urn:paxos:not-held")
	lock := w.acquire(t, "/lock/x:y,z", "", http.StatusOK)
	fence := fmt.Sprintf("x:y%%2Cz:%d", lock.Token)
	w.put(t, "k", "1", "If-Fence", fence)
	r, b = w.client.call(t, http.MethodDelete, fmt.Sprintf("/lock/x:y,z?token=%d", lock.Token), nil)
	if r.StatusCode != http.StatusOK {
		t.Fatalf("%d %s", r.StatusCode, b)
	}
	for _, c := range [][]string{{"PUT", "/kv/k", "2"}, {"DELETE", "/kv/k", ""}, {"POST", "/kv/k", `{"increment":"1"}`},
		{"POST", "/txn", `{"then":[{"delete":{"key":"k"}}]}`}} {
		r, b = w.client.call(t, c[0], c[1], []byte(c[2]), "If-Fence", fence)
		wantProblem(t, c[0]+" by the former holder", r, b, http.StatusPreconditionFailed, "urn:paxos:fenced")
	}
	if _, b := w.client.get(t, "/kv/k"); string(b) != "1" {
		t.Errorf("the value is %s", b)
	}
}

// A waiter has a place in the lock's queue. An abandoned place would block all places behind it until its lease ends.
// With ?queue, the caller asks to keep its place.
func TestDisconnectedWaiterLeavesTheQueue(t *testing.T) {
	t.Parallel()
	w := newTestCluster(t)
	w.acquire(t, "/lock/l", `{"ttl":"1h"}`, http.StatusOK)
	length := func() (n int) {
		testutil.Must(t, w.learner.loop.Inspect(t.Context(),
			func() { n = len(w.learner.server.parts.Reader.Machine.Queue(kv.Locks, "l")) }))
		return n
	}
	wait := func(path string) context.CancelFunc {
		ctx, cancel := context.WithCancel(t.Context())
		r, err := http.NewRequestWithContext(ctx, http.MethodPost, "http://"+w.client.address+path, nil)
		testutil.Must(t, err)
		go func() {
			if response, err := httpClient.Do(r); err == nil {
				_ = response.Body.Close()
			}
		}()
		return cancel
	}
	disconnect := wait("/lock/l?timeout=30s")
	testutil.Until(t, "the request waits", func() bool { return length() == 2 })
	disconnect()
	testutil.Until(t, "the waiter has left", func() bool { return length() == 1 })
	disconnect = wait("/lock/l?timeout=30s&queue")
	testutil.Until(t, "another waits", func() bool { return length() == 2 })
	disconnect()
	w.put(t, "k", "x")
	if n := length(); n != 2 {
		t.Errorf("queue length = %d, want 2: a waiter with ?queue keeps its place", n)
	}
}

// A broken connection does not prove that the caller gave up. The caller may have retried at another client service,
// and been told that it holds the lock.
func TestRetryWithTheSameKeyKeepsItsPlace(t *testing.T) {
	t.Parallel()
	w := newTestCluster(t)
	first := w.acquire(t, "/lock/l", `{"ttl":"1h"}`, http.StatusOK)
	queue := func() (places []kv.Place) {
		testutil.Must(t, w.learner.loop.Inspect(t.Context(),
			func() { places = w.learner.server.parts.Reader.Machine.Queue(kv.Locks, "l") }))
		return places
	}
	ctx, disconnect := context.WithCancel(t.Context())
	r, err := http.NewRequestWithContext(ctx, http.MethodPost, "http://"+w.client.address+"/lock/l?timeout=30s", nil)
	testutil.Must(t, err)
	r.Header.Set("Idempotency-Key", "mine")
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		if response, err := httpClient.Do(r); err == nil {
			_ = response.Body.Close()
		}
	}()
	testutil.Until(t, "the request waits", func() bool { return len(queue()) == 2 })
	token := queue()[1].Token
	disconnect()
	<-ended
	testutil.Until(t, "the wait has ended at the learner",
		func() bool { return w.learner.server.parts.Reader.Watches.Count() == 0 })
	for range 3 { // an abandoned place would be released by then
		w.put(t, "k", "x")
	}
	w.client.call(t, http.MethodDelete, fmt.Sprintf("/lock/l?token=%d", first.Token), nil)
	answer, b := w.client.call(t, http.MethodPost, "/lock/l", nil, "Idempotency-Key", "mine")
	if again := decode[client.Placed](t, answer.StatusCode, b, http.StatusOK); !again.Held ||
		uint64(again.Token) != uint64(token) {
		t.Errorf("the place with token %d was not kept; the retry got %s", token, b)
	}
}

// The waiter's place in the queue is removed, and its request gets an error.
func TestWaiterLosesItsPlaceWhenItsLeaseEnds(t *testing.T) {
	t.Parallel()
	w := newTestCluster(t)
	w.acquire(t, "/lock/l", `{"ttl":"1h"}`, http.StatusOK)
	status, b := w.client.post(t, "/lease", `{"ttl":"1h"}`)
	l := decode[client.Leased](t, status, b, http.StatusOK)
	answers := make(chan []byte, 1)
	go func() {
		_, b := w.client.post(t, "/lock/l?timeout=50s", fmt.Sprintf(`{"lease":%q}`, l.ID))
		answers <- b
	}()
	testutil.Until(t, "the request waits", func() bool {
		var n int
		testutil.Must(t, w.learner.loop.Inspect(t.Context(),
			func() { n = len(w.learner.server.parts.Reader.Machine.Queue(kv.Locks, "l")) }))
		return n == 2
	})
	began := time.Now()
	r, b := w.client.call(t, http.MethodDelete, "/lease/"+l.ID.String(), nil)
	if r.StatusCode != http.StatusOK {
		t.Fatalf("%d %s", r.StatusCode, b)
	}
	if b := <-answers; !strings.Contains(string(b), "urn:paxos:not-held") ||
		!strings.Contains(string(b), "its lease has ended") || time.Since(began) > 40*time.Second {
		t.Errorf("after %v the waiter got %s, want a prompt not-held", time.Since(began), b)
	}
	r, b = w.client.call(t, http.MethodPost, "/lock/l", []byte(fmt.Sprintf(`{"lease":%q}`, l.ID)))
	wantProblem(t, "a lease that has ended", r, b, http.StatusNotFound, "urn:paxos:no-lease")
}
