package rest

import (
	"net/http"
	"testing"

	"paxos/client"
)

// These are the spellings of a delete in a URL and in JSON. test/rules tries the guard on every way in.
func TestDeleteWithoutALowerBoundNeedsAll(t *testing.T) {
	t.Parallel()
	w := newTestCluster(t)
	w.put(t, "a", "1")
	for _, query := range []string{"?prefix", "?prefix=", "?prefix=true&prev", "?prefix&all=false", "?end=b",
		"%00?end=%00", "?all", "a?all"} {
		r, b := w.client.call(t, http.MethodDelete, "/kv/"+query, nil)
		wantProblem(t, query, r, b, http.StatusBadRequest, "/kv/?prefix&all")
	}
	for _, operand := range []string{`{"prefix":true}`, `{"key":null,"prefix":true}`, `{"end":"z"}`,
		`{"key_base64":"AA==","end_base64":"AA=="}`} {
		r, b := w.client.call(t, http.MethodPost, "/txn", []byte(`{"else":[{"delete":`+operand+`}]}`))
		wantProblem(t, operand, r, b, http.StatusBadRequest, "else[0]", "is a variable not set?")
	}
	for query, key := range map[string]string{"?prefix=true&all=1": "a", "?end=b&all": "a", "a?prefix&all": "a",
		"%00?prefix": "%00a", "%00": "%00"} {
		w.put(t, key, "1")
		r, b := w.client.call(t, http.MethodDelete, "/kv/"+query, nil)
		if got := decode[client.Written](t, r.StatusCode, b, http.StatusOK); got.Deleted != 1 {
			t.Errorf("DELETE /kv/%s = %s, want one deleted key", query, b)
		}
	}
}
