package rest

import (
	"net/http"
	"strings"
	"testing"

	"paxos/client"
)

// An empty prefix matches all keys, so a delete with it needs ?all.
func TestDeleteWithAnEmptyPrefixIsRefused(t *testing.T) {
	t.Parallel()
	w := newTestCluster(t)
	w.put(t, "a", "1")
	w.put(t, "b", "1")
	for _, path := range []string{"/kv/?prefix", "/kv/?prefix&prev", "/kv/?timeout=1s&prefix", "/kv/?prefix=true",
		"/kv/?prefix=1", "/kv/?prefix&all=false"} {
		r, b := w.client.call(t, http.MethodDelete, path, nil)
		wantProblem(t, path, r, b, http.StatusBadRequest, "is a variable not set?", "/kv/?prefix&all")
	}
	for _, path := range []string{"/kv/a?all", "/kv/?all", "/kv/?end=b&all"} {
		r, b := w.client.call(t, http.MethodDelete, path, nil)
		wantProblem(t, path, r, b, http.StatusBadRequest, "/kv/?prefix&all")
	}
	for _, operand := range []string{`{"prefix":true}`, `{"key":null,"prefix":true}`, `{"end":"z"}`} {
		for path, body := range map[string]string{"/txn": `{"then":[{"delete":` + operand + `}]}`,
			"/kv": `{"commands":[{"delete":` + operand + `}]}`} {
			r, b := w.client.call(t, http.MethodPost, path, []byte(body))
			wantProblem(t, path+" "+body, r, b, http.StatusBadRequest, `the field \"key\" is missing`)
		}
	}
	if _, b := w.client.get(t, "/kv?prefix&count_only"); !strings.Contains(string(b), `"count":"2"`) {
		t.Fatalf("something was deleted: %s", b)
	}
}

// The form ?prefix=, which programs send, is accepted too.
func TestDeleteWithAllRemovesAllKeys(t *testing.T) {
	t.Parallel()
	w := newTestCluster(t)
	for _, path := range []string{"/kv/?prefix&all", "/kv/?prefix=true&all=1", "/kv/?prefix=",
		"/kv/?prefix=&timeout=5s", "/kv/?prev=&prefix=", "/kv/a?prefix&all"} {
		w.put(t, "a", "1")
		r, b := w.client.call(t, http.MethodDelete, path, nil)
		if got := decode[client.Written](t, r.StatusCode, b, http.StatusOK); got.Deleted != 1 {
			t.Errorf("DELETE %s = %s, want one deleted key", path, b)
		}
	}
	for path, body := range map[string]string{"/txn": `{"then":[{"delete":{"key":"","prefix":true}}]}`,
		"/kv": `{"commands":[{"delete":{"key":"","prefix":true}}]}`} {
		w.put(t, "a", "1")
		if status, b := w.client.post(t, path, body); status != http.StatusOK ||
			!strings.Contains(string(b), `"deleted":"1"`) {
			t.Errorf("POST %s = %d %s, want one deleted key", path, status, b)
		}
	}
}
