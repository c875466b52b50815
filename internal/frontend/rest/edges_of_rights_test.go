//go:build full

package rest

import (
	"fmt"
	"testing"

	"paxos/client"
)

// The user may read and write the keys from b up to d. Each step has: login, request line, body, expected status, text
// that the answer contains, and text that it must not.
func TestRightsEndAtRangeBounds(t *testing.T) {
	t.Parallel()
	w := newTestCluster(t, "--request-timeout=10s")
	w.raiseVersion(t)
	runSteps(t, w.client.address,
		requestStep{"", "PUT /auth/users/root", `{"password":"secret"}`, 200, "", ""},
		requestStep{"", "PUT /auth/users/root/roles/root", "", 200, "", ""},
		requestStep{"", "PUT /auth/users/ann", `{"password":"secret"}`, 200, "", ""},
		requestStep{"", "PUT /auth/roles/r", "", 200, "", ""},
		requestStep{"", "PUT /auth/roles/r/permissions", `{"key":"b","end":"d","access":"readwrite"}`, 200, "", ""},
		requestStep{"", "PUT /auth/users/ann/roles/r", "", 200, "", ""},
		requestStep{"", "POST /lease", `{"ttl":"1h","lease":"00000000000000aa"}`, 200, "", ""},
		requestStep{"", "PUT /kv/a1?lease=00000000000000aa", "hidden", 200, "", ""},
		requestStep{"", "PUT /kv/d", "hidden", 200, "", ""},
		requestStep{"", "POST /auth/enable", "", 200, "", ""})
	ann := client.Basic("ann", "secret")
	for _, span := range []struct {
		key, end string
		status   int
	}{{"b", "d", 200}, {"c", "e", 403}, {"a", "c", 403}, {"a", "e", 403}, {"b", "d0", 403}} {
		path := fmt.Sprintf("/kv/%s?end=%s", span.key, span.end)
		withSpan := func(form string) string {
			return fmt.Sprintf(form, fmt.Sprintf(`"key":%q,"end":%q`, span.key, span.end))
		}
		steps := []requestStep{{line: "GET " + path}, {line: "GET " + path + "&count_only"}, {line: "DELETE " + path},
			{line: "POST /txn", body: withSpan(`{"if":[{%s,"version":"0"}]}`)},
			{line: "POST /txn", body: withSpan(`{"else":[{"range":{%s}}]}`)},
			{line: "POST /txn", body: withSpan(`{"then":[{"txn":{"then":[{"delete":{%s}}]}}]}`)}}
		if span.status != 200 { // an allowed watch would not end
			steps = append(steps, requestStep{line: fmt.Sprintf("GET /watch?key=%s&end=%s", span.key, span.end)})
		}
		for _, s := range steps {
			runSteps(t, w.client.address, requestStep{ann, s.line, s.body, span.status, "", "hidden"})
		}
	}
	runSteps(t, w.client.address,
		requestStep{ann, "GET /lease/00000000000000aa", "", 200, `"keys_hidden":true`, "a1\""})
}
