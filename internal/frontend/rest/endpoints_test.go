//go:build full

package rest

import (
	"bufio"
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"paxos/client"
	"paxos/internal/base/sleep"
	"paxos/internal/node/httpio"
	"paxos/paxos"
	"paxos/test/support/testutil"
)

// POST /send appends a value to the store's log of values, an append-only list. /read and /get-values read that list.
// wantProblem checks that an answer is an error in the form of problem+json, with the given status and texts.

func TestSentValueIsReadableAtClientServiceAndLearner(t *testing.T) {
	t.Parallel()
	w := newTestCluster(t)
	for i, value := range []string{"teste123", "", "<&> ção 中 \u2028", strings.Repeat("x", 1<<20)} {
		body, err := json.Marshal(map[string]string{"value": value})
		testutil.Must(t, err)
		status, b := w.client.post(t, "/send", string(body))
		sent := decode[client.Sent](t, status, b, http.StatusOK)
		if sent.Status != "applied" || sent.Slot == 0 || sent.Client != "client1" {
			t.Errorf("send of value %d = %+v, want it applied", i, sent)
		}
		for path, n := range map[string]*testNode{"/read": w.client, "/get-values": w.learner} {
			status, b := n.get(t, fmt.Sprintf("%s?slot=%d", path, sent.Slot))
			page := decode[client.Page](t, status, b, http.StatusOK)
			if len(page.Values) != 1 || page.Values[0].Value != value || page.Consistency != "stale" ||
				page.Learner != "learner1" {
				t.Errorf("value %d at %s = %.300s, want the value that was sent", i, path, b)
			}
		}
	}
	status, b := w.client.get(t, "/get-responses")
	if got := decode[client.Responses](t, status, b, http.StatusOK); len(got.Responses) < 4 ||
		got.Responses[0].Learner != "learner1" || got.Responses[0].Status != "applied" {
		t.Errorf("/get-responses: %s", b)
	}
	status, b = w.learner.get(t, "/get-values?limit=3")
	page := decode[client.Page](t, status, b, http.StatusOK)
	status, b = w.learner.get(t, fmt.Sprintf("/get-values?from=%d&position=%d", page.Next.Slot, page.Next.Position))
	if rest := decode[client.Page](t, status, b, http.StatusOK); !page.More || rest.More || len(page.Values) != 3 ||
		len(rest.Values) != 1 {
		t.Errorf("two pages: %+v, then %d values", page.Next, len(rest.Values))
	}
}

func TestSendWithAnIdempotencyKeyTakesEffectOnce(t *testing.T) {
	t.Parallel()
	w := newTestCluster(t)
	send := func(value, key string, want int) []byte {
		r, b := w.client.call(t, http.MethodPost, "/send", []byte(`{"value":"`+value+`"}`), "Idempotency-Key", key)
		if r.StatusCode != want {
			t.Fatalf("%s under %s: %d %s", value, key, r.StatusCode, b)
		}
		return b
	}
	var first, again client.Sent
	testutil.Must(t, json.Unmarshal(send("x", "k", http.StatusOK), &first))
	testutil.Must(t, json.Unmarshal(send("x", "k", http.StatusOK), &again))
	if first.Slot != again.Slot || first.Position != again.Position {
		t.Errorf("the same key gave %+v and then %+v", first, again)
	}
	if b := send("y", "k", http.StatusUnprocessableEntity); !strings.Contains(string(b), "urn:paxos:key-reused") {
		t.Errorf("another value under the same key got %s, want key-reused", b)
	}
	r, b := w.client.call(t, http.MethodDelete, "/outcome/fresh", nil)
	if o := decode[client.Outcome](t, r.StatusCode, b, http.StatusOK); o.Status != "burnt" {
		t.Errorf("burning an unused key = %s, want burnt", b)
	}
	if b := send("z", "fresh", http.StatusConflict); !strings.Contains(string(b), "urn:paxos:burnt") {
		t.Errorf("a value under a burnt key got %s, want burnt", b)
	}
	status, b := w.client.get(t, "/outcome/never")
	if o := decode[client.Outcome](t, status, b, http.StatusOK); o.Status != "not-seen" {
		t.Errorf("outcome of an unused key = %s, want not-seen", b)
	}
	status, b = w.learner.get(t, "/outcome?key=")
	if o := decode[client.Outcome](t, status, b, http.StatusOK); o.Status != "not-seen" {
		t.Errorf("outcome of an empty key = %s, want not-seen", b)
	}
	status, b = w.client.get(t, "/outcome/0123456789abcdef/7")
	if o := decode[client.Outcome](t, status, b, http.StatusOK); o.Status != "expired" {
		t.Errorf("outcome in a session that is not open = %s, want expired", b)
	}
	r, b = w.client.call(t, http.MethodDelete, "/outcome/0123456789abcdef/7", nil)
	if o := decode[client.Outcome](t, r.StatusCode, b, http.StatusOK); o.Status != "expired" || o.Slot == 0 {
		t.Errorf("burning a command of a session that is not open = %s, want expired", b)
	}
}

func TestAsyncSendPointsToItsOutcome(t *testing.T) {
	t.Parallel()
	w := newTestCluster(t)
	status, b := w.client.post(t, "/send?wait=none", `{"value":"x"}`)
	sent := decode[client.Sent](t, status, b, http.StatusAccepted)
	if sent.Status != "pending" || sent.Outcome == "" {
		t.Fatalf("send = %s, want pending with the path of its outcome", b)
	}
	testutil.Until(t, "it is applied", func() bool {
		var o client.Outcome
		status, b := w.client.get(t, sent.Outcome)
		return status == http.StatusOK && json.Unmarshal(b, &o) == nil && o.Status == "applied"
	})
}

func TestFollowerNamesTheLeader(t *testing.T) {
	t.Parallel()
	w := newTestCluster(t)
	other := startNode(t, w.book, "proposer2")
	testutil.Must(t, other.loop.Submit(context.Background(),
		paxos.Envelope{To: other.id, Message: paxos.Directory{Leader: "proposer1"}}))
	var b []byte
	testutil.Until(t, "proposer2 refuses and says who leads", func() bool {
		r, got := other.call(t, http.MethodPost, "/propose", []byte(`{"value":"x"}`))
		b = got
		if r.StatusCode == http.StatusServiceUnavailable {
			return false // it knows no quorum yet
		}
		wantProblem(t, "at proposer2", r, b, http.StatusMisdirectedRequest, "not-leading")
		return strings.Contains(string(b), w.proposer.address)
	})
	var p client.Problem
	testutil.Must(t, json.Unmarshal(b, &p))
	if p.Leader != "proposer1" || p.Address != w.proposer.address {
		t.Errorf("refusal = %s, want the id and address of proposer1", b)
	}
	e := w.envelope(t, paxos.Propose{Commands: []paxos.Command{appendCommand("x")}})
	e.To = "proposer2"
	r, got := other.call(t, http.MethodPost, "/propose", paxos.AppendEnvelope(nil, e), "Content-Type",
		httpio.BinaryForm)
	e, err := paxos.DecodeEnvelope(got)
	testutil.Must(t, err)
	if m, ok := e.Message.(paxos.Refused); !ok || r.StatusCode != http.StatusMisdirectedRequest ||
		m.Reason != paxos.NotLeading || m.Leader != "proposer1" {
		t.Errorf("in the binary form: %d %+v", r.StatusCode, e.Message)
	}
}

func TestBinaryMessageWithoutClusterIsRefused(t *testing.T) {
	w := newTestCluster(t)
	e := w.envelope(t, paxos.Propose{Commands: []paxos.Command{appendCommand("x")}})
	e.To, e.Cluster = w.proposer.id, paxos.ClusterID{}
	r, b := w.proposer.call(t, http.MethodPost, "/propose", paxos.AppendEnvelope(nil, e), "Content-Type",
		httpio.BinaryForm)
	wantProblem(t, "a binary message without a cluster id", r, b, http.StatusConflict, "wrong-cluster")
}

// A proposer fills in the missing cluster id of a request in one turn of its loop, and checks the id in a later turn.
// With many callers and long turns, some requests are between these two turns when the proposer learns its cluster.
func TestProposeWithoutClusterNeverGetsWrongCluster(t *testing.T) {
	w := newTestCluster(t)
	for range 5 {
		proposeWhileClusterIsFound(t, w)
	}
}

func proposeWhileClusterIsFound(t *testing.T, w *testCluster) {
	book := newAddressBook()
	other := startNode(t, book, "proposer2")
	defer other.stop()
	var refused atomic.Int64
	var callers sync.WaitGroup
	for range 16 {
		callers.Go(func() {
			for until := time.Now().Add(testTimeout); time.Now().Before(until); refused.Add(1) {
				status, b := other.post(t, "/propose", `{"value":"x"}`)
				if status == http.StatusConflict {
					t.Errorf("%d %s", status, b)
				}
				if !strings.Contains(string(b), "not-initialised") {
					return
				}
			}
			t.Error("proposer2 does not find its cluster")
		})
	}
	defer callers.Wait()
	testutil.Until(t, "the callers are under way", func() bool { return refused.Load() > 16 })
	book.set(w.acceptor.id, w.acceptor.address)
	for range 50 {
		testutil.Must(t, other.loop.Inspect(t.Context(), func() { sleep.For(t.Context(), 5*time.Millisecond) }))
	}
}

// retryOnTimeout repeats a call that times out. On a slow host, the leader's refusal may come too late.
func retryOnTimeout(t *testing.T, call func() (*http.Response, []byte)) (r *http.Response, body []byte) {
	testutil.Until(t, "a refusal comes in time", func() bool {
		r, body = call()
		return r.StatusCode != http.StatusGatewayTimeout
	})
	return r, body
}

func TestSendFailsWithCauseWithoutAcceptors(t *testing.T) {
	t.Parallel()
	w := newTestCluster(t)
	w.put(t, "k", "x") // the client service refuses all sends until a learner has reported to it
	w.acceptor.stop()
	testutil.Until(t, "the leader has noticed", func() bool {
		r, b := w.client.call(t, http.MethodPost, "/send?timeout=300ms", []byte(`{"value":"x"}`))
		switch r.StatusCode {
		case http.StatusGatewayTimeout:
			wantProblem(t, "before the leader noticed", r, b, http.StatusGatewayTimeout,
				"urn:paxos:unknown", `"outcome":"/outcome/`)
			return false
		default:
			wantProblem(t, "after the leader noticed", r, b, http.StatusServiceUnavailable,
				"no quorum: 0 acceptors answer, 1 is needed", `"acceptors_needed":1`)
			return true
		}
	})
	// With an idempotency key that the user chose, an earlier request may have sent the same command. A key that a
	// client library generates belongs to one call, which knows what it has sent.
	for key, mayBeApplied := range map[string]bool{"mine": true, paxos.CallKeyPrefix + "1": false} {
		r, b := retryOnTimeout(t, func() (*http.Response, []byte) {
			key += "1"
			return w.client.call(t, http.MethodPost, "/send?timeout=300ms", []byte(`{"value":"x"}`), "Idempotency-Key",
				key)
		})
		wantProblem(t, key, r, b, http.StatusServiceUnavailable, "urn:paxos:not-applied")
		if strings.Contains(string(b), "that copy may be applied: see /outcome/"+key) != mayBeApplied {
			t.Errorf("under the key %s: %s", key, b)
		}
	}
	r, b := retryOnTimeout(t, func() (*http.Response, []byte) {
		return w.client.call(t, http.MethodDelete, "/outcome/mine?timeout=300ms", nil)
	})
	wantProblem(t, "a key that cannot be burnt", r, b, http.StatusServiceUnavailable, "urn:paxos:not-applied",
		"nothing was burnt, and the command may still be applied")
	testutil.Until(t, "a stale read", func() bool { // on a busy host the learner may miss the client service's timeout
		status, _ := w.client.get(t, "/read")
		return status == http.StatusOK
	})
	for _, n := range []*testNode{w.proposer, w.learner, w.client} {
		if status, b := n.get(t, "/livez"); status != http.StatusOK {
			t.Errorf("%s: /livez says %d %s", n.id, status, b)
		}
	}
}

func TestViewLogsServesEachFormatAndFollowsEvents(t *testing.T) {
	t.Parallel()
	w := newTestCluster(t)
	type logs struct {
		Events     []client.Event
		Last, Lost string
		State      map[string]any
	}
	status, b := w.acceptor.get(t, "/view-logs?kind=prepare,promise&limit=2&since=0")
	got := decode[logs](t, status, b, http.StatusOK)
	if len(got.Events) != 2 || got.Events[0].Kind != "prepare" || got.Events[1].Kind != "promise" ||
		got.Events[0].Peer != "proposer1" || got.Lost != "0" || got.State["standing"] != "member" {
		t.Errorf("JSON: %s", b)
	}
	status, b = w.acceptor.get(t, "/view-logs?format=ndjson&kind=promise")
	if e := decode[client.Event](t, status, b, http.StatusOK); e.Kind != "promise" ||
		strings.Count(string(b), "\n") != 1 {
		t.Errorf("NDJSON: %s", b)
	}
	if _, b := w.acceptor.get(t, "/view-logs?format=text&kind=promise"); !strings.Contains(string(b),
		" acceptor1 promise peer=proposer1 ballot=1.proposer1 slot=1") {
		t.Errorf("text: %s", b)
	}
	ctx, cancel := context.WithTimeout(context.Background(), testTimeout)
	defer cancel()
	r, err := http.NewRequestWithContext(ctx, http.MethodGet,
		"http://"+w.learner.address+"/view-logs?follow=1&kind=applied&since=0", nil)
	testutil.Must(t, err)
	response, err := httpClient.Do(r)
	testutil.Must(t, err)
	defer func() { _ = response.Body.Close() }()
	lines := bufio.NewScanner(response.Body)
	for i := range 3 {
		status, b := w.client.post(t, "/send", `{"value":"x"}`)
		sent := decode[client.Sent](t, status, b, http.StatusOK)
		for {
			if !lines.Scan() {
				t.Fatalf("the events end: %v", lines.Err())
			}
			var e client.Event
			testutil.Must(t, json.Unmarshal(lines.Bytes(), &e))
			if e.Kind != "applied" || e.Slot > sent.Slot {
				t.Fatalf("event %d is %s", i, lines.Bytes())
			}
			if e.Slot == sent.Slot {
				break
			}
		}
	}
}

func TestEveryNodeReportsItsIdentity(t *testing.T) {
	t.Parallel()
	w := newTestCluster(t)
	for _, n := range w.all() {
		var h client.Health
		testutil.Until(t, string(n.id)+" is ok", func() bool {
			status, b := n.get(t, "/health")
			h = decode[client.Health](t, status, b, http.StatusOK)
			return h.Status == "ok"
		})
		if h.Node != n.id || h.Role != roleOf(n.id) || h.Cluster != (paxos.ClusterID{7}) || h.Why != "" ||
			h.State == nil {
			t.Errorf("health = %+v, want the identity of %s", h, n.id)
		}
		testutil.Until(t, string(n.id)+" is ready", func() bool {
			status, _ := n.get(t, "/readyz")
			return status == http.StatusOK
		})
		_, b := n.get(t, "/view-logs")
		if !strings.Contains(string(b), `"start":"`+h.Start+`"`) || h.Start == "" {
			t.Errorf("%s: /health says start %q, /view-logs %.200s", n.id, h.Start, b)
		}
		for _, path := range []string{"/health", "/livez", "/readyz"} {
			if r, b := n.call(t, http.MethodHead, path, nil); r.StatusCode != http.StatusOK || len(b) != 0 ||
				r.Header.Get("Content-Type") == "" {
				t.Errorf("HEAD %s at %s: %d %v %q", path, n.id, r.StatusCode, r.Header, b)
			}
		}
		for _, path := range []string{"/livez", "/readyz", "/metrics", "/gossip/nodes"} {
			if status, b := n.get(t, path); status != http.StatusOK || len(b) == 0 {
				t.Errorf("%s at %s: %d %s", path, n.id, status, b)
			}
		}
	}
	status, b := w.proposer.get(t, "/leader")
	if l := decode[client.Leader](t, status, b, http.StatusOK); len(l.Acceptors) != 1 ||
		l.Acceptors[0].Node != w.acceptor.id || !l.Acceptors[0].Answering || !l.Acceptors[0].Heard {
		t.Errorf("/leader = %+v, want one acceptor that answers", l)
	}
	status, b = w.acceptor.get(t, "/highest")
	if status != http.StatusOK || !strings.Contains(string(b), `"message":"highest-is"`) {
		t.Errorf("/highest: %d %s", status, b)
	}
	status, b = w.acceptor.post(t, "/init", "")
	if status != http.StatusOK || !strings.Contains(string(b), `"progress":"already"`) {
		t.Errorf("a second init: %d %s", status, b)
	}
	if status, b := w.learner.get(t, "/snapshot"); status != http.StatusOK || len(b) == 0 {
		t.Errorf("/snapshot: %d", status)
	}
}
