package rest

import (
	"net/http"
	"strings"
	"testing"

	"paxos/internal/base/budget"
	"paxos/test/support/testutil"
)

// blocker takes the whole memory budget, so large bodies are refused until it releases the memory.
func TestBodiesOfAllRequestsShareABudget(t *testing.T) {
	t.Parallel()
	w := newTestCluster(t, "--request-timeout=10s")
	blocker, large := &budget.Hold{Account: w.client.server.Budget.Memory}, make([]byte, 1<<20)
	blocker.Force(1 << 30)
	r, b := w.client.call(t, http.MethodPut, "/kv/a?timeout=20ms", large)
	wantProblem(t, "a large body", r, b, http.StatusServiceUnavailable, "urn:paxos:overloaded")
	line := `{"key":"a","value":"` + strings.Repeat("v", 1<<20) + `"}`
	if _, b := w.client.post(t, "/kv?import&timeout=20ms", line); !strings.Contains(string(b), "urn:paxos:overloaded") {
		t.Errorf("import of a long line = %s, want overloaded", b)
	}
	w.put(t, "a", "small")
	blocker.Release()
	for range 2 { // the refused requests have released their memory
		if r, b := w.client.call(t, http.MethodPut, "/kv/a", large); r.StatusCode != http.StatusOK {
			t.Fatalf("%d %s", r.StatusCode, b)
		}
	}
	testutil.Until(t, "all memory is released", func() bool { return blocker.Account.Status().Held == 0 })
}
