//go:build full

package rest

import (
	"fmt"
	"net/http"
	"strings"
	"testing"

	"paxos/client"
	"paxos/internal/kv"
	"paxos/test/support/testutil"
)

// Each contender for a lock or election has a place in its queue. The order does not depend on the ids of the leases,
// although the places are stored under these ids.
func TestAQueueKeepsTheOrderOfArrival(t *testing.T) {
	w := newTestCluster(t)
	leases := []string{"00000000000000ff", "0000000000000001", "0000000000000010", "000000000000000f"}
	for _, root := range []string{"/lock/", "/election/"} {
		var tokens []uint64
		for i, lease := range leases {
			if root == "/lock/" {
				status, b := w.client.post(t, "/lease", fmt.Sprintf(`{"ttl":"1h","lease":%q}`, lease))
				decode[client.Leased](t, status, b, http.StatusOK)
			}
			status := http.StatusAccepted
			if i == 0 {
				status = http.StatusOK
			}
			got := w.acquire(t, root+"l?queue&timeout=500ms", fmt.Sprintf(`{"lease":%q}`, lease), status)
			if got.Ahead != i {
				t.Errorf("%s: %s came as number %d, and %d are ahead", root, lease, i, got.Ahead)
			}
			tokens = append(tokens, uint64(got.Token))
		}
		for i, lease := range leases {
			for _, n := range w.readNodes() {
				status, b := n.get(t, root+"l")
				if q := decode[client.Queue](t, status, b, http.StatusOK); q.Holder == nil ||
					q.Holder.Lease.String() != lease || len(q.Queue) != len(leases)-1-i {
					t.Errorf("%s: want the holder %s at %s, got %s", root, lease, n.id, b)
				}
			}
			r, b := w.client.call(t, http.MethodDelete, fmt.Sprintf("%sl?token=%d", root, tokens[i]), nil)
			decode[client.Placed](t, r.StatusCode, b, http.StatusOK)
		}
	}
}

func TestLockHasOneHolderAtATime(t *testing.T) {
	w := newTestCluster(t)
	for root, q := range map[string]kv.Queue{"/lock/": kv.Locks, "/election/": kv.Elections} {
		first := w.acquire(t, root+"a%20b", `{"ttl":"20s","value":"me"}`, http.StatusOK)
		if !first.Held || first.Token == 0 || first.Lease == 0 || first.Value != "me" || first.Name != "a b" ||
			first.Ahead != 0 {
			t.Fatalf("first place = %+v, want the holder", first)
		}
		r, b := w.client.call(t, http.MethodPost, root+"a%20b?timeout=500ms", nil)
		wantProblem(t, "a second contender", r, b, http.StatusConflict, "urn:paxos:not-held", "1 are ahead",
			"the request left the queue")
		waiter := w.acquire(t, root+"a%20b?timeout=500ms&queue", `{"value":"you"}`, http.StatusAccepted)
		if waiter.Held || waiter.Ahead != 1 || waiter.Token <= first.Token {
			t.Errorf("a contender with ?queue got %+v, want the second place", waiter)
		}
		for _, n := range w.readNodes() {
			status, b := n.get(t, root+"a%20b")
			got := decode[client.Queue](t, status, b, http.StatusOK)
			if got.Name != "a b" || got.Holder == nil || got.Holder.Token != first.Token || len(got.Queue) != 1 ||
				got.Queue[0].Token != waiter.Token || !got.Holder.Held {
				t.Errorf("the queue at %s: %s", n.id, b)
			}
			if status, b := n.get(t, root+"free"); status != http.StatusOK ||
				!strings.Contains(string(b), `"holder":null,"queue":[]`) {
				t.Errorf("an unused queue at %s = %d %s, want it empty", n.id, status, b)
			}
		}
		queues := make(chan client.Queue, 2)
		for _, n := range w.readNodes() {
			go func() {
				status, b := n.get(t, fmt.Sprintf("%sa%%20b?token=%d&timeout=20s", root, waiter.Token))
				queues <- decode[client.Queue](t, status, b, http.StatusOK)
			}()
		}
		thirdResult := make(chan client.Placed, 1)
		go func() { thirdResult <- w.acquire(t, root+"a%20b?timeout=20s", `{"value":"third"}`, http.StatusOK) }()
		testutil.Until(t, "three are in the queue", func() bool {
			var queue []kv.Place
			testutil.Must(t, w.learner.loop.Inspect(t.Context(),
				func() { queue = w.learner.server.parts.Reader.Machine.Queue(q, "a b") }))
			return len(queue) == 3
		})
		r, b = w.client.call(t, http.MethodDelete, fmt.Sprintf("%sa%%20b?token=%d", root, first.Token), nil)
		if out := decode[client.Placed](t, r.StatusCode, b, http.StatusOK); out.Held || out.Token != first.Token {
			t.Errorf("released: %s", b)
		}
		for range 2 {
			if q := <-queues; q.Holder == nil || q.Holder.Token != waiter.Token {
				t.Errorf("a waiter got %+v", q)
			}
		}
		r, _ = w.client.call(t, http.MethodDelete, fmt.Sprintf("%sa%%20b?token=%d", root, waiter.Token), nil)
		if third := <-thirdResult; r.StatusCode != http.StatusOK || !third.Held || third.Value != "third" ||
			third.Ahead != 0 {
			t.Errorf("the third contender got %+v, want to hold the lock", third)
		}
		r, b = w.client.call(t, http.MethodDelete, fmt.Sprintf("%sa%%20b?token=%d", root, first.Token), nil)
		wantProblem(t, "released again", r, b, http.StatusConflict, "urn:paxos:not-held")
	}
}
