//go:build full

package rest

import (
	"fmt"
	"net/http"
	"testing"

	"paxos/client"
	"paxos/test/support/testutil"
)

// A request for a lock or an election gets a place in a queue, with a token. A request with the same Idempotency-Key
// gets the first answer again, unless another caller holds the lock by now.
func TestRepeatedLockRequestReportsTheCurrentState(t *testing.T) {
	t.Parallel()
	w := newTestCluster(t)
	for _, root := range []string{"/lock/", "/election/"} {
		acquire := func() (*http.Response, []byte) {
			return w.client.call(t, http.MethodPost, root+"l", []byte(`{"ttl":"1h","value":"me"}`), "Idempotency-Key",
				"mine"+root[1:5])
		}
		r, b := acquire()
		first := decode[client.Placed](t, r.StatusCode, b, http.StatusOK)
		r, b = acquire()
		if again := decode[client.Placed](t, r.StatusCode, b, http.StatusOK); !again.Held ||
			again.Token != first.Token || again.Slot != first.Slot {
			t.Errorf("%s: the holder's repeated request got %s, want the first answer", root, b)
		}
		proclaim := func() (*http.Response, []byte) {
			return w.client.call(t, http.MethodPut, fmt.Sprintf("/election/l?token=%d", first.Token), []byte("new"),
				"Idempotency-Key", "proclaimed")
		}
		if root == "/election/" {
			r, b = proclaim()
			decode[client.Placed](t, r.StatusCode, b, http.StatusOK)
		}
		r, b = w.client.call(t, http.MethodDelete, fmt.Sprintf("%sl?token=%d", root, first.Token), nil)
		decode[client.Placed](t, r.StatusCode, b, http.StatusOK)
		w.acquire(t, root+"l", `{"ttl":"1h","value":"you"}`, http.StatusOK)
		r, b = acquire()
		wantProblem(t, root+": another holds it", r, b, http.StatusConflict, "urn:paxos:not-held", "is gone",
			"request it again")
		if root == "/election/" {
			r, b = proclaim()
			wantProblem(t, "another leads", r, b, http.StatusConflict, "urn:paxos:not-held", "is gone")
		}
	}
}

// With the header Prefer, a caller gets its place as soon as it is queued, and only the relevant part of a long queue.
func TestQueueHonoursPreferAsyncAndMinimal(t *testing.T) {
	w := newTestCluster(t)
	w.acquire(t, "/lock/l", `{"ttl":"1h"}`, http.StatusOK)
	w.acquire(t, "/lock/l?queue&timeout=500ms", `{"ttl":"1h"}`, http.StatusAccepted)
	r, b := w.client.call(t, http.MethodPost, "/lock/l?queue&timeout=50s", []byte(`{"ttl":"1h"}`), "Prefer",
		"respond-async")
	mine := decode[client.Placed](t, r.StatusCode, b, http.StatusAccepted)
	for _, n := range w.readNodes() {
		testutil.Until(t, "the learner answers within the short timeout", func() bool {
			r, b = n.call(t, http.MethodGet, fmt.Sprintf("/lock/l?token=%d&timeout=100ms", mine.Token), nil, "Prefer",
				"return=minimal")
			return r.StatusCode < http.StatusInternalServerError
		})
		if q := decode[client.Queue](t, r.StatusCode, b, http.StatusOK); q.Holder == nil || len(q.Queue) != 1 ||
			q.Queue[0].Token != mine.Token || q.Queue[0].Ahead != 2 {
			t.Errorf("queue at %s = %s, want only the holder and the caller's place", n.id, b)
		}
	}
}

// A grant or a renewal that is repeated with the same Idempotency-Key returns the same id, but the current remaining
// time, or an error if the lease has ended.
func TestRepeatedLeaseRequestReportsTheCurrentState(t *testing.T) {
	t.Parallel()
	w := newTestCluster(t)
	grant := func() (*http.Response, []byte) {
		return w.client.call(t, http.MethodPost, "/lease", []byte(`{"ttl":"1h"}`), "Idempotency-Key", "granted")
	}
	r, b := grant()
	first := decode[client.Leased](t, r.StatusCode, b, http.StatusOK)
	renew := func() (*http.Response, []byte) {
		return w.client.call(t, http.MethodPost, "/lease/"+first.ID.String()+"/keepalive", nil, "Idempotency-Key",
			"renewed")
	}
	for what, again := range map[string]func() (*http.Response, []byte){"granted": grant, "renewed": renew} {
		testutil.Until(t, what+" again, it has less time left", func() bool {
			w.put(t, "k", "time goes by")
			r, b := again()
			l := decode[client.Leased](t, r.StatusCode, b, http.StatusOK)
			if l.ID != first.ID || l.TTL != first.TTL {
				t.Fatalf("%s again: %s, want lease %v", what, b, first.ID)
			}
			return l.Remaining < l.TTL
		})
	}
	r, b = w.client.call(t, http.MethodDelete, "/lease/"+first.ID.String(), nil)
	decode[client.Leased](t, r.StatusCode, b, http.StatusOK)
	for what, again := range map[string]func() (*http.Response, []byte){"granted": grant, "renewed": renew} {
		r, b := again()
		wantProblem(t, what+" again after its end", r, b, http.StatusNotFound, "no-lease", "has ended")
	}
}
