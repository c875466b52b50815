package ctl

import (
	"encoding/json"
	"fmt"
	"net/http"
	"strings"
	"sync"
	"testing"

	"paxos/client"
	"paxos/internal/ctl/transfer"
)

// startImportService starts a fake service that accepts an import. An import writes blocks of keys, one transaction
// each. Their idempotency keys begin with "import-" and end in the block's number, or in "-end" for the final marker.
// refusal returns the error for an idempotency key, or nil to apply the transaction.
func startImportService(t *testing.T, refusal func(key string) *client.Problem) string {
	return startServer(t, func(w http.ResponseWriter, r *http.Request) {
		key := r.Header.Get("Idempotency-Key")
		switch problem := refusal(key); {
		case r.Header.Get("Upgrade") != "":
			w.WriteHeader(http.StatusBadRequest)
		case r.Method == http.MethodGet:
			_ = json.NewEncoder(w).Encode(client.Outcome{Status: "not-seen"})
		case problem != nil:
			w.Header().Set("Content-Type", "application/problem+json")
			w.WriteHeader(problem.Status)
			_ = json.NewEncoder(w).Encode(problem)
		case strings.HasPrefix(key, "import-"):
			_ = json.NewEncoder(w).Encode(client.Written{Revision: 2})
		default:
			_ = json.NewEncoder(w).Encode(client.Written{Revision: 1})
		}
	})
}

var unknownOutcomeProblem = &client.Problem{Status: http.StatusGatewayTimeout, Type: "urn:paxos:unknown",
	Detail: "nobody knows"}

func TestImportSucceedsIfOnlyTheEndMarkerIsUnconfirmed(t *testing.T) {
	addr := startImportService(t, func(key string) *client.Problem {
		if strings.HasSuffix(key, "-end") {
			return unknownOutcomeProblem
		}
		return nil
	})
	got := run(t.Context(), strings.NewReader("key,value\na,1\n"), "import", "-", "--endpoints", addr, "--timeout",
		"1s")
	if got.code != ExitOK || !strings.Contains(got.stderr, "all keys are written") ||
		strings.Contains(got.stderr, "file again") {
		t.Errorf("unexpected result: %v", got)
	}
}

// The second block is always denied. The exit code depends on whether the first block was applied, has an unknown
// outcome, or was denied too.
func TestDeniedImportClaimsNoChangeOnlyIfTrue(t *testing.T) {
	denied := &client.Problem{Status: http.StatusForbidden, Type: "urn:paxos:permission-denied", Detail: "no right"}
	var file strings.Builder
	for i := range transfer.BlockKeys + 1 {
		fmt.Fprintf(&file, `{"key":"%04d","value":"1"}`+"\n", i)
	}
	for want, first := range map[int]*client.Problem{ExitError: nil, ExitUnknown: unknownOutcomeProblem,
		ExitDenied: denied} {
		arrived := make(chan struct{})
		arrive := sync.OnceFunc(func() { close(arrived) })
		addr := startImportService(t, func(key string) *client.Problem {
			switch {
			case !strings.HasPrefix(key, "import-"):
			case strings.HasSuffix(key, "-0"):
				arrive()
				return first
			case strings.HasSuffix(key, "-1"):
				<-arrived
				return denied
			}
			return nil
		})
		got := run(t.Context(), strings.NewReader(file.String()), "import", "-", "--endpoints", addr, "--timeout", "1s")
		if got.code != want || !strings.Contains(got.stderr, "once you have permission to write") {
			t.Errorf("want exit code %d: %v", want, got)
		}
	}
}
