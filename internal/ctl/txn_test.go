package ctl

import (
	"encoding/json"
	"net/http"
	"strings"
	"testing"

	"paxos/client"
	"paxos/test/support/ports"
)

func TestRefusalNamesTheArgumentAsTyped(t *testing.T) {
	for _, test := range []struct {
		args []string
		want string
	}{
		{[]string{"compact", "0"}, "REVISION \"0\""},
		{[]string{"txn", `{"then":[]}`}, "standard input"},
	} {
		got := run(t.Context(), nil, append(test.args, "--endpoints", ports.Closed(t))...)
		if got.code != ExitUsage || !strings.Contains(got.stderr, test.want) {
			t.Errorf("%q: want %q: %v", test.args, test.want, got)
		}
	}
}

// The service's error speaks of a command, which a user would take for the program that ran under the lock.
func TestLostLockMessageMentionsNoCommand(t *testing.T) {
	addr := startServer(t, func(w http.ResponseWriter, r *http.Request) {
		switch {
		case strings.HasPrefix(r.URL.Path, "/lease/"):
			w.Header().Set("Content-Type", "application/problem+json")
			w.WriteHeader(http.StatusGatewayTimeout)
			_ = json.NewEncoder(w).Encode(client.Problem{Type: "urn:paxos:unknown", Status: http.StatusGatewayTimeout,
				Detail: "the outcome is unknown: the command may be chosen later, or never"})
		case r.URL.Path == "/lease":
			_ = json.NewEncoder(w).Encode(client.Leased{Lease: client.Lease{ID: 0xab, TTL: 1000}})
		default:
			_ = json.NewEncoder(w).Encode(client.Placed{Place: client.Place{Name: "l", Key: "locks/l/x", Held: true,
				Token: 7, Lease: 0xab}})
		}
	})
	got := run(t.Context(), nil, "lock", "--ttl", "1s", "--endpoints", addr, "l", "--", "sleep", "30")
	if got.code != ExitConflict ||
		!strings.Contains(got.stderr, `"l" was lost: its lease could not be renewed in time`) {
		t.Errorf("unexpected result: %v", got)
	}
}
