package rest

import (
	"bytes"
	"context"
	"encoding/json"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"paxos/client"
	"paxos/internal/node/httpio"
	"paxos/paxos"
	"paxos/test/support/testutil"
)

// bodyEndpoint is an endpoint that takes a body.
type bodyEndpoint struct {
	n    *testNode
	path string
	kind paxos.Kind
}

func bodyEndpoints(w *testCluster) (list []bodyEndpoint) {
	for _, n := range w.all() {
		for _, kind := range acceptedKinds[roleOf(n.id)] {
			list = append(list, bodyEndpoint{n, "/" + kind.String() + "?timeout=20ms", kind})
		}
	}
	for _, path := range []string{"/send?wait=none", "/gossip", "/send?timeout=20ms", "/kv/k?timeout=20ms",
		"/txn?timeout=20ms", "/lease?timeout=20ms", "/lock/l?timeout=20ms",
		"/election/e?timeout=20ms", "/compact?timeout=20ms"} {
		list = append(list, bodyEndpoint{n: w.client, path: path})
	}
	return list
}

// storeBodies has valid bodies for each endpoint.
var storeBodies = []string{`{"join":[]}`, `{"increment":"-1"}`, `{"append":{"A":[1]}}`,
	`{"swap":{"old":null,"new_base64":"/w=="}}`, `{"ttl":"1s","lease":"00000000000000ab","value":"x"}`,
	`{"revision":"2"}`, `{"if":[{"key":"a","is":"!=","lease":"00000000000000ab"}],"then":[{"append":{"key":"l","item":[{"X":1}]}},{"txn":{"else":[{"delete":{"key":"","prefix":true}}]}}],"fences":[{"lock":"l","token":1}]}`}

// FuzzBodies checks that no body makes a node answer 500, return an error that is not valid problem+json, or stop.
func FuzzBodies(f *testing.F) {
	w := newTestCluster(f)
	list := bodyEndpoints(w)
	for i, e := range list {
		f.Add(uint8(i), false, []byte("{}"))
		if e.kind == 0 {
			f.Add(uint8(i), false, []byte(`{"value":"x","key":"k"}`))
			for _, body := range storeBodies {
				f.Add(uint8(i), false, []byte(body))
			}
			continue
		}
		m := paxos.Envelope{From: "proposer9", To: e.n.id, Message: messageOf(e.kind)}
		text, err := paxos.EncodeJSON(m)
		testutil.Must(f, err)
		f.Add(uint8(i), false, text)
		f.Add(uint8(i), true, paxos.AppendEnvelope(nil, m))
		for field, values := range wrongFields(m.Message) {
			f.Add(uint8(i), false, []byte(`{"`+field+`":`+values[0]+`}`))
		}
	}
	f.Fuzz(func(t *testing.T, i uint8, binary bool, body []byte) {
		e := list[int(i)%len(list)]
		if strings.HasPrefix(e.path, "/gossip") && !bytes.Contains(body, []byte(`[]`)) {
			return // the node would connect to any address in the body
		}
		r := httptest.NewRequest(http.MethodPost, e.path, bytes.NewReader(body))
		if binary {
			r.Header.Set("Content-Type", httpio.BinaryForm)
		}
		got := httptest.NewRecorder()
		e.n.routeServer.HTTP.Handler.ServeHTTP(got, r)
		checkAnswer(t, e, got.Result())
		if e.n.loop.Inspect(context.Background(), func() {}) != nil {
			t.Fatalf("after %q at %s the node has stopped", body, e.path)
		}
	})
}

func checkAnswer(t *testing.T, e bodyEndpoint, r *http.Response) {
	t.Helper()
	b, err := io.ReadAll(r.Body)
	testutil.Must(t, err)
	if r.StatusCode == http.StatusInternalServerError || r.StatusCode < 200 {
		t.Fatalf("%s: %d %s", e.path, r.StatusCode, b)
	}
	switch kind := r.Header.Get("Content-Type"); {
	case kind == "application/problem+json":
		var p client.Problem
		if err := paxos.StrictJSON(b, &p); err != nil || p.Status != r.StatusCode || p.Detail == "" || p.Title == "" ||
			p.Type == "" {
			t.Fatalf("%s: the problem lacks a field: %s %v", e.path, b, err)
		}
	case kind == httpio.BinaryForm:
		if _, err := paxos.DecodeEnvelope(b); err != nil {
			t.Fatalf("%s: %v", e.path, err)
		}
	case r.StatusCode == http.StatusNoContent:
	case kind == "application/json" && (r.StatusCode < 400 || r.StatusCode == http.StatusConflict):
		if !json.Valid(b) {
			t.Fatalf("%s: %s", e.path, b)
		}
	default:
		t.Fatalf("%s: %d as %q: %s", e.path, r.StatusCode, kind, b)
	}
}
