package rest

import (
	"net/http"
	"os"
	"regexp"
	"testing"

	"paxos/test/support/testutil"
)

// An example in docs/reference/api.md sends a value with the idempotency key order/42, and then shows the answer of GET
// /outcome for that key. The test repeats both requests against a real node, which must give the same answer.
func TestDocumentedOutcomeMatchesARealOne(t *testing.T) {
	t.Parallel()
	page, err := os.ReadFile("../../../docs/reference/api.md")
	testutil.Must(t, err)
	example := regexp.MustCompile("(?s)/outcome/order%2F42\n```\n`200`\n```json\n([^\n]+)").FindSubmatch(page)
	if example == nil {
		t.Fatal("docs/reference/api.md has no such example")
	}
	w := newTestCluster(t)
	if status, b := w.client.post(t, "/send", `{"value":"two apples","key":"order/42"}`); status != http.StatusOK {
		t.Fatalf("%d %s", status, b)
	}
	type outcome struct {
		Status string `json:"status"`
		Result struct {
			Succeeded bool `json:"succeeded"`
		} `json:"result"`
	}
	status, b := w.client.get(t, "/outcome/order%2F42")
	if live, shown := decode[outcome](t, status, b, http.StatusOK),
		decode[outcome](t, http.StatusOK, example[1], http.StatusOK); live != shown {
		t.Errorf("the outcome is %s, and docs/reference/api.md shows %s", b, example[1])
	}
}
