//go:build full

package rest

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/url"
	"strings"
	"testing"

	"paxos/client"
	"paxos/internal/node/httpio"
	"paxos/paxos"
	"paxos/test/support/testutil"
)

// wantProblem checks that an answer is an error in the form of problem+json, with the given status and texts. POST
// /send appends a value to the store's log of values, an append-only list. /read and /get-values read that list. DELETE
// /outcome burns a command, by its idempotency key or by its session and sequence number.

// badNumbers are values that every numeric parameter refuses.
var badNumbers = []string{"-1", tooLarge64, "x", "", "1.5", "0x10", "1e3", " ", "+1", "１"}

// badParameters has values that every route refuses, by the name of the parameter.
var badParameters = map[string][]string{
	"after": badNumbers, "back": badNumbers, "from": badNumbers, "revision": badNumbers, "sequence": badNumbers,
	"since": badNumbers, "token": badNumbers,
	"limit":    append(badNumbers, "0", "10001"),
	"position": append(badNumbers, "4294967296"),
	"slot":     badNumbers,
	"timeout":  {"x", "-1s", "0s", "1h", "5", ""},
	"kind":     {"nonsense", "prepare,nonsense"},
	"format":   {"xml", "\x00"},
	"follow":   {"2", "true", ""},
	"session":  {"1", "x", "", "-1"},

	"consistency": {"x", "", "bounded"}, "max_age": {"x", "1s"}, "session_token": {"x", ""}, "page": {"x", ""},
	"keys_only": {"x"}, "count_only": {"x"}, "initial": {"x"}, "prev": {"x"}, "newest": {"x"}, "latest": {"x"},
}

// The test sets each declared parameter of each read to its bad values, in the route's example. It also sets each to a
// value that grows when a client service escapes it for a learner. No value may make a node fail.
func TestBadParametersAreRefused(t *testing.T) {
	t.Parallel()
	w := newTestCluster(t)
	huge := strings.Repeat("*", httpio.SmallRequestBytes/2)
	for _, n := range w.all() {
		for _, route := range n.routes {
			if route.Method != http.MethodGet {
				continue
			}
			e, _ := exampleOf(n, route.Method, route.Path)
			path, query, _ := strings.Cut(e.path, "?")
			for _, name := range route.Parameters {
				others, err := url.ParseQuery(query)
				testutil.Must(t, err)
				others.Del(name)
				target := path + "?" + others.Encode() + "&" + name + "="
				for _, value := range badParameters[name] {
					r, b := n.call(t, http.MethodGet, target+url.QueryEscape(value), nil)
					wantProblem(t, fmt.Sprintf("%s%s at %s", target, value, n.id), r, b, http.StatusBadRequest)
				}
				if r, _ := n.call(t, http.MethodHead, target+huge, nil); r.StatusCode >= 500 {
					t.Errorf("%s with a huge value at %s: %s", target, n.id, r.Status)
				}
			}
		}
		n.wantHealthy(t)
	}
	r, b := w.learner.call(t, http.MethodGet, "/get-values?slot=18446744073709551615", nil)
	wantProblem(t, "a slot that cannot be awaited", r, b, http.StatusBadRequest)
}

func TestTheLargestNumbersAreAnswered(t *testing.T) {
	t.Parallel()
	w := newTestCluster(t)
	const limit = "18446744073709551615"
	for _, c := range []struct {
		n    *testNode
		path string
	}{
		{w.acceptor, "/view-logs?since=" + limit}, {w.learner, "/get-values?from=" + limit},
		{w.learner, "/get-values?position=4294967295"},
		{w.learner, "/chosen?from=" + limit}, {w.learner, "/chosen?from=0"}, {w.client, "/read?from=" + limit},
		{w.learner, "/outcome?session=ffffffffffffffff&sequence=" + limit},
		{w.client, "/outcome/ffffffffffffffff/" + limit},
	} {
		if status, b := c.n.get(t, c.path); status != http.StatusOK {
			t.Errorf("GET %s = %d %s, want 200", c.path, status, b)
		}
	}
	var logs struct{ Lost string }
	_, b := w.acceptor.get(t, "/view-logs?since="+limit)
	if testutil.Must(t, json.Unmarshal(b, &logs)); logs.Lost != "0" {
		t.Errorf("since the largest number, Lost = %s, want 0", logs.Lost)
	}
}

func TestBadSendsAndOutcomesAreRefused(t *testing.T) {
	t.Parallel()
	w := newTestCluster(t)
	for name, c := range map[string]struct {
		method, path, body string
		headers            []string
		status             int
		wantText           string
	}{
		"no value":     {"POST", "/send", `{}`, nil, 400, `field \"value\" is missing`},
		"null":         {"POST", "/send", `null`, nil, 400, ""},
		"a null value": {"POST", "/send", `{"value":null}`, nil, 400, `field \"value\" is missing`},
		"a number": {"POST", "/send", `{"value":1}`, nil, 400,
			`field \"value\" is a JSON number; a string is needed`},
		"an unknown field": {"POST", "/send", `{"value":"x","nonsense":1}`, nil, 400, "nonsense"},
		"malformed":        {"POST", "/send", `{"value":`, nil, 400, "the JSON ends too early"},
		"nothing":          {"POST", "/send", ``, nil, 400, "the body is empty"},
		"no UTF-8":         {"POST", "/send", "{\"value\":\"\xff\"}", nil, 400, "not valid UTF-8"},
		"a long key": {"POST", "/send", `{"value":"x","key":"` + strings.Repeat("k", 257) + `"}`, nil, 413,
			"at most 256 bytes"},
		"two keys": {"POST", "/send", `{"value":"x","key":"a"}`, []string{"Idempotency-Key", "b"}, 400,
			"differ"},
		"an empty key":        {"POST", "/send", `{"value":"x"}`, []string{"Idempotency-Key", ""}, 400, "empty"},
		"a non-UTF-8 key":     {"POST", "/send", `{"value":"x"}`, []string{"Idempotency-Key", "\xff"}, 400, "UTF-8"},
		"an unknown wait":     {"POST", "/send?wait=long", `{"value":"x"}`, nil, 400, "is not none"},
		"a bad timeout":       {"POST", "/send?timeout=2", `{"value":"x"}`, nil, 400, "is not a duration"},
		"a bad session id":    {"GET", "/outcome/zz/1", ``, nil, 400, "session id"},
		"a negative sequence": {"GET", "/outcome/0000000000000001/-1", ``, nil, 400, "is negative"},
		"a large sequence":    {"GET", "/outcome/0000000000000001/" + tooLarge64, ``, nil, 400, "is too large"},
		"burn, bad session":   {"DELETE", "/outcome/zz/1", ``, nil, 400, "session id"},
		"burn, long key":      {"DELETE", "/outcome/" + strings.Repeat("k", 257), ``, nil, 413, "at most 256 bytes"},
		"burn, bad key":       {"DELETE", "/outcome/%ff", ``, nil, 400, "UTF-8"},
		"a long outcome key":  {"GET", "/outcome/" + strings.Repeat("k", 257), ``, nil, 413, "at most 256 bytes"},
		"nobody to join":      {"POST", "/gossip", `{"join":[]}`, nil, 400, "1 to 64"},
		"too many to join": {"POST", "/gossip", `{"join":[` + strings.Repeat(`"a:1",`, 64) + `"a:1"]}`, nil, 413,
			"at most 64"},
		"join's wrong type": {"POST", "/gossip", `{"join":"a:1"}`, nil, 400, "a list is needed"},
		"join null":         {"POST", "/gossip", `null`, nil, 400, "1 to 64"},
		"a misspelt field":  {"POST", "/gossip", `{"jion":["a:1"]}`, nil, 400, "jion"},
	} {
		r, b := w.client.call(t, c.method, c.path, []byte(c.body), c.headers...)
		wantProblem(t, name, r, b, c.status, c.wantText)
	}
	w.client.wantHealthy(t)
}

func TestProposalsThatCannotBeReadAreRefused(t *testing.T) {
	t.Parallel()
	w := newTestCluster(t)
	command := func(fields string) string { return `{"commands":[{` + fields + `}]}` }
	for name, c := range map[string]struct{ body, wantText string }{
		"nothing":              {`{}`, "nothing is proposed"},
		"no commands":          {`{"commands":[]}`, "nothing is proposed"},
		"a value and commands": {`{"value":"x","commands":[]}`, "commands"},
		"a null value":         {`{"value":null}`, `field \"value\" is missing`},
		"no sequence":          {command(`"session":"0000000000000001","body":"AQE="`), "begins at 1"},
		"no body":              {command(`"session":"0000000000000001","sequence":"1"`), "unknown command"},
		"an unknown version":   {command(`"session":"0000000000000001","sequence":"1","body":"CQE="`), "version 1"},
		"an unknown operation": {command(`"session":"0000000000000001","sequence":"1","body":"AWM="`), "operation 99"},
		"no base64":            {command(`"session":"0000000000000001","sequence":"1","body":"!"`), "base64"},
	} {
		r, b := w.proposer.call(t, http.MethodPost, "/propose", []byte(c.body))
		wantProblem(t, name, r, b, http.StatusBadRequest, c.wantText)
	}
	empty := paxos.AppendEnvelope(nil, w.proposer.server.role.Proposer.Header().Envelope("proposer1", paxos.Propose{}))
	r, b := w.proposer.call(t, http.MethodPost, "/propose", empty, "Content-Type", httpio.BinaryForm)
	wantProblem(t, "an empty binary proposal", r, b, http.StatusBadRequest, "nothing is proposed")
	r, b = w.acceptor.call(t, http.MethodPost, "/accept",
		[]byte(`{"ballot":{"number":"1","proposer":"p","start":"0000000000000001"}}`))
	wantProblem(t, "an empty Accept", r, b, http.StatusBadRequest, "nothing to accept")
	// None of these proposals has reached the log, and a valid one still does.
	status, b := w.proposer.post(t, "/propose", `{"value":"right"}`)
	if status != http.StatusOK {
		t.Fatalf("a good proposal: %d %s", status, b)
	}
	var page client.Page
	testutil.Until(t, "one value", func() bool {
		_, b := w.learner.get(t, "/get-values")
		return json.Unmarshal(b, &page) == nil && len(page.Values) == 1
	})
	if page.Values[0].Value != "right" || page.Count != 1 {
		t.Fatalf("the log holds %+v", page)
	}
}

func TestKeysWithSlashesAndPlusesFindTheirOutcome(t *testing.T) {
	t.Parallel()
	w := newTestCluster(t)
	for _, key := range []string{"plain", "a/b", "a+b c", "100%", "/", "ção?&#", "..", "%2F"} {
		body, err := json.Marshal(map[string]string{"value": "x", "key": key})
		testutil.Must(t, err)
		status, b := w.client.post(t, "/send", string(body))
		var sent client.Sent
		if testutil.Must(t, json.Unmarshal(b, &sent)); status != http.StatusOK {
			t.Fatalf("%q: %d %s", key, status, b)
		}
		var o client.Outcome
		status, b = w.client.get(t, sent.Outcome)
		if testutil.Must(t, json.Unmarshal(b, &o)); status != http.StatusOK || o.Status != "applied" ||
			o.Slot != sent.Slot {
			t.Errorf("the outcome of %q, at %s: %d %s", key, sent.Outcome, status, b)
		}
		r, b := w.client.call(t, http.MethodDelete, sent.Outcome, nil)
		if testutil.Must(t, json.Unmarshal(b, &o)); r.StatusCode != http.StatusOK || o.Status != "applied" {
			t.Errorf("burning %q, which was applied: %d %s", key, r.StatusCode, b)
		}
	}
}
