//go:build full

package rest

import (
	"net/http"
	"slices"
	"strings"
	"testing"

	"paxos/internal/kv"
	"paxos/paxos"
	"paxos/test/support/testutil"
)

// Each route has two JSON templates, which ExtremeJSON fills with a huge list and a huge string. This test measures the
// process's memory, so it is not parallel.
func TestDecodersRefuseExtremeInputWithLittleMemory(t *testing.T) {
	w := newTestCluster(t)
	for _, route := range []struct {
		at               *testNode
		path, list, text string
	}{
		{w.client, "/txn", `{"then":%s}`, `{"then":[{"put":{"key":"a","value":%s}}]}`},
		{w.client, "/txn", `{"if":%s}`, `{"if":[{"key":%s}]}`},
		{w.client, "/kv", `{"commands":%s}`, `{"commands":[{"value":%s}]}`},
		{w.client, "/kv?import", `{"key":%s}`, `{"key":"a","value":%s}`},
		{w.client, "/kv/a", `{"swap":%s}`, `{"swap":{"new":%s}}`},
		{w.client, "/send", `{"commands":%s}`, `{"value":%s}`},
		{w.client, "/lock/a", `{"value":%s}`, `{"value":%s}`},
		{w.client, "/lease", `{"ttl":%s}`, `{"ttl":%s}`},
		{w.acceptor, "/accept", `{"proposals":%s}`, `{"proposals":%s}`},
		{w.proposer, "/propose", `{"commands":%s}`, `{"commands":%s}`},
	} {
		for name, text := range testutil.ExtremeJSON(route.list, route.text, 3<<19) {
			what, body := route.path+" with "+name, []byte(text)
			testutil.CheckAllocationBound(t, what, len(body), func() {
				r, b := route.at.call(t, http.MethodPost, route.path, body)
				if r.StatusCode/100 != 4 && !strings.Contains(string(b), `{"problem":`) {
					t.Errorf("%s: %d %.200s", what, r.StatusCode, b)
				}
			})
		}
	}
	wide := kv.Encode(kv.Txn{Then: slices.Repeat([]kv.Op{{Range: &kv.Range{}}}, 1<<18)})
	testutil.CheckAllocationBound(t, "a transaction on a stream", len(wide), func() {
		if kv.Describe(wide); kv.Check(paxos.Command{Session: 1, Sequence: 1, Body: wide}) == nil {
			t.Error("Check accepts an oversized transaction")
		}
	})
}
