//go:build full

package rest

import (
	"encoding/json"
	"net/http"
	"strings"
	"testing"

	"paxos/client"
	"paxos/internal/store/storeio"
	"paxos/test/support/testutil"
)

// Without a quorum a linearizable read is refused. A weaker read is answered, and labelled with its freshness.
func TestReadReportsItsTrueFreshness(t *testing.T) {
	t.Parallel()
	w := newTestCluster(t)
	written := w.put(t, "k", "x")
	// A learner knows the age of its state once it has asked the acceptors.
	if status, b := w.learner.get(t, "/kv/k"); status != http.StatusOK {
		t.Fatalf("%d %s", status, b)
	}
	for _, n := range w.readNodes() {
		for query, want := range map[string]string{"": "linearizable", "?consistency=bounded&max_age=10s": "bounded",
			"?consistency=stale":   "stale",
			"?consistency=session": "session", "?consistency=session&session_token=" +
				written.SessionToken: "session"} {
			r, b := n.call(t, http.MethodGet, "/kv/k"+query, nil)
			if r.StatusCode != http.StatusOK || string(b) != "x" || r.Header.Get(client.HeaderConsistency) != want ||
				r.Header.Get(client.HeaderAge) == "" {
				t.Errorf("%s at %s: %d %v %s", query, n.id, r.StatusCode, r.Header, b)
			}
		}
		r, b := n.getInTime(t, "/kv/k?consistency=session&timeout=100ms", client.HeaderToken,
			storeio.SessionToken(1000))
		wantProblem(t, "a token from the future", r, b, http.StatusGatewayTimeout, "urn:paxos:not-applied-yet",
			"slot 1000")
	}
	w.acceptor.stop()
	for _, n := range w.readNodes() {
		r, b := n.getInTime(t, "/kv/k?timeout=2s")
		wantProblem(t, "without a quorum", r, b, http.StatusServiceUnavailable, "urn:paxos:no-quorum",
			`"acceptors_answering":0,"acceptors_needed":1`)
		r, b = n.getInTime(t, "/watch?prefix=&timeout=2s")
		wantProblem(t, "a watch from now on", r, b, http.StatusServiceUnavailable, "urn:paxos:no-quorum")
		r, b = n.getInTime(t, "/kv/k?consistency=bounded&max_age=1ms&timeout=2s")
		wantProblem(t, "a state older than max_age", r, b, http.StatusServiceUnavailable, "urn:paxos:no-quorum")
		for _, query := range []string{"?consistency=stale", "?consistency=bounded&max_age=1h",
			"?consistency=session&session_token=" + written.SessionToken} {
			if status, b := n.get(t, "/kv/k"+query); status != http.StatusOK || string(b) != "x" {
				t.Errorf("%s at %s: %d %s", query, n.id, status, b)
			}
		}
	}
	if status, b := w.client.get(t, "/read?slot=1&consistency=bounded&max_age=1h"); status != http.StatusOK {
		t.Errorf("a read with both slot and max_age = %d %s, want 200", status, b)
	}
}

// The client service reads over its stream to the learner, and the learner gets the same request over HTTP. The test
// runs alone, because a learner's refusal has only half a second to arrive.
func TestReadOverTheStreamMatchesReadOverHTTP(t *testing.T) {
	w := newTestCluster(t, "--request-timeout", "2s")
	escape := strings.NewReplacer(" ", "%20", "é", "%C3%A9", "ö", "%C3%B6")
	for key, value := range map[string]string{"a": "plain", "b": "\xff\x00", "empty": "", "é / ö": "ü",
		"large": strings.Repeat("x", streamedValueBytes+1)} {
		w.put(t, escape.Replace(key), value)
	}
	_, b := w.client.post(t, "/lease", `{"ttl":"100s"}`)
	var lease client.Lease
	testutil.Must(t, json.Unmarshal(b, &lease))
	w.put(t, "leased?lease="+lease.ID.String(), "l")
	w.awaitReadStream(t)
	for _, c := range []struct {
		path, header string
		status       int
	}{
		{"a", "", 200}, {"a", "Accept: application/json", 200}, {"b", "", 200}, {"b", "Accept: application/json", 200},
		{"empty", "", 200},
		{"%C3%A9%20/%20%C3%B6", "Accept: text/plain, application/json;q=0.1", 200}, {"leased", "", 200},
		{"leased", "Accept: application/json", 200},
		{"none", "", 404}, {"none", "Accept: application/json", 404},
		{"a?consistency=stale", "Accept: application/json", 200}, {"none?consistency=stale", "", 404},
		{"a?consistency=session", "", 200},
		{"a?consistency=session&session_token=0000000000000001", "Accept: application/json", 200},
		{"a?consistency=session&timeout=2s", "Paxos-Session-Token: 00000000ffffffff", 504},
		{"a", "Paxos-Session-Token: 0000000000000001", 200},
		{"large?consistency=stale", "", 200},
	} {
		var headers []string
		if c.header != "" {
			headers = append(headers, c.header)
		}
		class := "2" // the answer to a query for a missing key is a success
		if c.status == 504 {
			class = "5" // count only failures, because the client service's next health probe succeeds
		}
		before := w.learner.streamedQueriesOfClass(t, class)
		got := w.compareAtReadNodes(t, requestText("GET /kv/"+c.path, "", headers...))
		// A read that the learner tells the client service to repeat over HTTP is not counted.
		streamed := w.learner.streamedQueriesOfClass(t, class) > before
		overHTTP := c.status == 504 || strings.HasPrefix(c.path, "large")
		if got.status != c.status || streamed == overHTTP {
			t.Errorf("%s, %s: %d %s, over the stream %v", c.path, c.header, got.status, got.body, streamed)
		}
	}
	w.acceptor.stop()
	before := w.learner.streamedQueries(t)
	got := w.compareAtReadNodes(t, requestText("GET /kv/a?timeout=2s", "", "Accept: application/json"))
	if got.status != http.StatusServiceUnavailable || !strings.Contains(got.body, "no-quorum") ||
		w.learner.streamedQueries(t) == before {
		t.Errorf("without a quorum: %+v", got)
	}
}

// compareAtReadNodes sends the same bytes to the client service and the learner, checks that the answers are equal, and
// returns one. It retries on a busy machine, as getInTime does.
func (w *testCluster) compareAtReadNodes(t testing.TB, text string) rawResponse {
	t.Helper()
	var got, want rawResponse
	testutil.Until(t, "the learner answers in time", func() bool {
		got, want = sendRaw(t, w.client.address, text), sendRaw(t, w.learner.address, text)
		return !strings.Contains(got.body, "gave no answer within")
	})
	if got.status != want.status || got.head != want.head || got.body != want.body {
		t.Errorf("%.300q: the client service answers\n%d\n%s\n%s\nand the learner\n%d\n%s\n%s", text, got.status,
			got.head, got.body, want.status, want.head, want.body)
	}
	return got
}
