package consul

import (
	"fmt"
	"net/http"
	"strings"
	"testing"

	"github.com/hashicorp/consul/api"

	"paxos/internal/node/serve"
	"paxos/paxos"
	"paxos/test/support/testutil"
)

// These tests check behaviour that programs written for Consul rely on. n.expect(status, text, method, path, body)
// sends a request, and checks its status and that the answer contains the text.

func TestAgentNamesItsNodeAndDatacenter(t *testing.T) {
	newNode(t).expect(200, `"NodeName":"ip-127-0-0-1"`, "GET", "/v1/agent/self", "")
}

func TestTransactionAccepts128Operations(t *testing.T) {
	n := newNode(t)
	session := n.createSession(api.SessionEntry{})
	authHeader := n.enableUsers()
	for _, verb := range []string{"set", "lock", "unlock", "delete"} {
		var operations []string
		for i := range maxTxnOperations {
			operations = append(operations,
				fmt.Sprintf(`{"KV":{"Verb":%q,"Key":"app/x%d","Flags":1,"Session":%q}}`, verb, i, session))
		}
		n.expect(200, `"Errors":null`, "PUT", "/v1/txn", "["+strings.Join(operations, ",")+"]", authHeader("ann")...)
	}
}

func TestLockDelayMayBeAFloat(t *testing.T) {
	for text, want := range map[string]float64{"15.0": 15e9, "1.5e10": 15e9, "2.9": 2e9, "0.0": 0, "1e30": 60e9} {
		var d lockDelay
		if err := d.UnmarshalJSON([]byte(text)); err != nil || float64(d) != want {
			t.Errorf("LockDelay %s = %d ns, %v; want %.0f", text, d, err, want)
		}
	}
}

func TestOverloadReturns429(t *testing.T) {
	for _, err := range []error{serve.ErrBusy, serve.NotAppliedError(paxos.Overloaded, 0, 0)} {
		a, text := errorAnswer(err), &strings.Builder{}
		if a.body(text) != nil || a.status != http.StatusTooManyRequests ||
			!strings.HasSuffix(text.String(), "nothing was changed") {
			t.Errorf("errorAnswer(%v) = %d %s, want 429 and a note that nothing was changed", err, a.status, text)
		}
	}
}

func TestDecodersRefuseExtremeInputWithLittleMemory(t *testing.T) {
	n := newNode(t)
	for path, forms := range map[string][2]string{
		"/v1/txn":            {"%s", `[{"KV":{"Verb":"set","Key":"k","Value":%s}}]`},
		"/v1/session/create": {`{"Name":%s}`, `{"Name":%s}`},
	} {
		for name, body := range testutil.ExtremeJSON(forms[0], forms[1], maxTxnBytes-100) {
			testutil.CheckAllocationBound(t, path+" with "+name, len(body), func() {
				if r, answer := n.call("PUT", path, body); r.StatusCode/100 != 4 {
					t.Errorf("%s with %s: got %d %.200s, want a 4xx status", path, name, r.StatusCode, answer)
				}
			})
		}
	}
}
