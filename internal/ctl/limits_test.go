package ctl

import (
	"strings"
	"testing"

	"paxos/client"
	"paxos/internal/ctl/keys"
	"paxos/test/support/ports"
)

// A request that is too large is a usage error, whatever its HTTP status. A full disk or table counts as unavailable,
// and the message names the cause.
func TestLimitsHaveOneExitCode(t *testing.T) {
	t.Chdir(t.TempDir())
	problem := func(status int, kind, detail, hint string) string {
		return serveJSON(t, status, client.Problem{Type: "urn:paxos:" + kind, Detail: detail, Hint: hint})
	}
	longKey := problem(413, "too-large", "the key has 5000 bytes, at most 4096 are allowed", "send less in one request")
	longIdempotencyKey := problem(400, "bad-request", "an idempotency key is UTF-8 of at most 256 bytes", "")
	fullDisk := problem(507, "disk-full", "the acceptors' disks are almost full; it was not applied", "")
	tooManyKeys := problem(507, "too-many-keys", "1048576 idempotency keys are remembered",
		"nothing was changed; send it without one")
	for _, x := range []struct {
		addr, line string
		code       int
		wantText   string
	}{
		{longKey, "put k v", ExitUsage, "the key has 5000 bytes, at most 4096 are allowed\nnothing was changed\n"},
		{longKey, "get k", ExitUsage, "at most 4096 are allowed"},
		{longKey, "send v", ExitUsage, "at most 4096 are allowed"},
		{longIdempotencyKey, "put --key k a b", ExitUsage, "at most 256 bytes"},
		{longIdempotencyKey, "outcome k", ExitUsage, "at most 256 bytes"},
		{fullDisk, "put k v", ExitUnavailable, "disks are almost full"},
		{fullDisk, "send v", ExitUnavailable, "disks are almost full"},
		{tooManyKeys, "put k v", ExitUnavailable, "idempotency keys are remembered"},
		{tooManyKeys, "lease grant 30s", ExitUnavailable, "idempotency keys are remembered"},
		{ports.Closed(t), "put k -", ExitUsage, "standard input holds more than 8388608 bytes"},
		{ports.Closed(t), "txn -", ExitUsage, "standard input holds more than 8388608 bytes"},
	} {
		input := strings.NewReader(strings.Repeat("x", keys.MaxInput+1))
		got := run(t.Context(), input, append(strings.Fields(x.line), "--endpoints", x.addr, "--timeout", "3s")...)
		if got.code != x.code || !strings.Contains(got.stderr, x.wantText) ||
			strings.Contains(got.stderr, "is the cluster there") {
			t.Errorf("%s: want exit code %d and %q\n%v", x.line, x.code, x.wantText, got)
		}
	}
}
