package ctl

import (
	"encoding/json"
	"errors"
	"strings"
	"testing"
	"testing/iotest"

	"paxos/client"
	"paxos/internal/base/exit"
	"paxos/test/support/ports"
)

// These are short names for the exit codes.
const (
	ExitOK          = exit.OK
	ExitError       = exit.Failure
	ExitUsage       = exit.Usage
	ExitNotFound    = exit.NotFound
	ExitConflict    = exit.Conflict
	ExitUnavailable = exit.Unavailable
	ExitUnknown     = exit.Unknown
	ExitDenied      = exit.Denied
	ExitNoProgram   = exit.NoProgram
	ExitInterrupted = exit.Interrupted
)

// exitCase is a command line, the fake service that it is sent to, and the expected result.
type exitCase struct {
	name string
	code int
	addr string // the endpoint
	line string
	err  string // part of stderr
}

func exitCases(t *testing.T) []exitCase {
	sent := client.Sent{Slot: 7, Position: 1, Session: testSession, Sequence: testSequence, Status: "applied",
		Client: "client1"}
	unknown := client.Problem{Type: "urn:paxos:unknown", Detail: "it is unknown", Session: &testSession,
		Sequence: &testSequence}
	return []exitCase{
		{"a send", ExitOK, serveJSON(t, 200, sent), "send v", ""},
		{"a send that does not wait", ExitOK, serveJSON(t, 202, client.Sent{Status: "pending", Session: testSession,
			Sequence: 3}), "send --no-wait v", "paxosctl outcome 00000000000000ab/3"},
		{"an outcome", ExitOK, serveJSON(t, 200, client.Outcome{Status: "applied", Slot: 7}), "outcome k", ""},
		{"a burnt key", ExitOK, serveJSON(t, 200, client.Outcome{Status: "burnt", Slot: 7}), "burn k", ""},
		{"a value that is refused", ExitUsage, serveJSON(t, 413, client.Problem{Detail: "too large"}), "send v",
			"too large"},
		{"the outcome of a failed command", ExitConflict, serveJSON(t, 200, client.Outcome{Status: "failed", Slot: 7,
			Result: json.RawMessage(`{"detail":"no number there"}`)}), "outcome k",
			"k changed nothing: no number there"},
		{"an outcome whose condition did not hold", ExitConflict, serveJSON(t, 200, client.Outcome{Status: "applied",
			Slot: 7, Result: json.RawMessage(`{"succeeded":false}`)}), "outcome k", "the condition of k did not hold"},
		{"an outcome whose condition held", ExitOK, serveJSON(t, 200, client.Outcome{Status: "applied", Slot: 7,
			Result: json.RawMessage(`{"succeeded":true}`)}), "outcome k", ""},
		{"a condition on a key that is not there", ExitConflict,
			serveProblem(t, 412, "condition-failed", "it is not so"),
			"put --if-match 7 a 8", "the key does not exist"},
		{"the outcome of a command that was not seen", ExitNotFound, serveJSON(t, 200,
			client.Outcome{Status: "not-seen", Learner: "learner1"}), "outcome k", "not seen at learner1"},
		{"an outcome of a session that is gone", ExitNotFound, serveJSON(t, 200, client.Outcome{Status: "expired",
			Learner: "learner1"}), "outcome 00000000000000ab/3", "the outcome is forgotten"},
		{"a burn of a session that is gone", ExitConflict,
			serveJSON(t, 200, client.Outcome{Status: "expired", Slot: 7}),
			"burn 00000000000000ab/3", "can no longer be applied"},
		{"no such endpoint", ExitNotFound, serveJSON(t, 404, client.Problem{Detail: "nothing there"}), "read",
			"nothing there"},
		{"an idempotency key reused for another value", ExitConflict, serveJSON(t, 422,
			client.Problem{Detail: "used for another", Hint: "draw a new key"}), "send --key k v", "draw a new key"},
		{"an expired command", ExitConflict, serveJSON(t, 409,
			client.Problem{Type: "urn:paxos:session_expired", Detail: "too old"}), "send v", "too old"},
		{"an applied key is not burnt", ExitConflict, serveJSON(t, 200, client.Outcome{Status: "applied", Slot: 7}),
			"burn k", "k is not burnt: it is applied"},
		{"no quorum", ExitUnavailable, serveJSON(t, 503,
			client.Problem{Type: "urn:paxos:not-applied", Detail: "no quorum"}), "send v", "no quorum"},
		{"send to a closed port", ExitUnavailable, ports.Closed(t), "send v", "connection refused"},
		{"read from a closed port", ExitUnavailable, ports.Closed(t), "read --all", "connection refused"},
		{"status of a closed port", ExitUnavailable, ports.Closed(t), "status", "connection refused"},
		{"no leader", ExitUnavailable, serveJSON(t, 200, client.Members{}), "leader", "no proposer leads"},
		{"an unknown outcome", ExitUnknown, serveJSON(t, 504, unknown), "send v",
			"paxosctl outcome 00000000000000ab/3 shows"},
		{"an unknown outcome of a key", ExitUnknown, serveJSON(t, 504, unknown),
			"send --key k v", "paxosctl burn k cancels"},
		{"an unknown outcome of a key that needs quoting", ExitUnknown, serveJSON(t, 504, unknown),
			"send --key ab'/3 v", `paxosctl burn 'ab'\''/3' cancels`},
		{"an unknown outcome of a burn", ExitUnknown, serveJSON(t, 504, unknown), "burn --key 00000000000000ab/3",
			"paxosctl outcome --key 00000000000000ab/3 shows"},
		{"an unseen key that looks like SESSION/SEQUENCE", ExitNotFound,
			serveJSON(t, 200, client.Outcome{Status: "not-seen"}),
			"outcome --key 00000000000000ab/3", "paxosctl burn --key 00000000000000ab/3"},
		{"a burn of a command confirmed long ago", ExitConflict, serveJSON(t, 200, client.Outcome{Status: "confirmed"}),
			"burn k",
			"long ago"},
		{"a value that looks like a flag", ExitUsage, ports.Closed(t), "send -dash", "paxosctl send -- -dash"},
		{"a hint for users of REST", ExitUnavailable, serveJSON(t, 503, client.Problem{Type: "urn:paxos:no-learner",
			Hint: "see /gossip/nodes for a list of the nodes"}), "read", "paxosctl members lists the nodes"},
		{"an unknown outcome without key or sequence number", ExitUnknown, serveJSON(t, 502, "no"), "send v",
			"look for the value with paxosctl read"},
	}
}

func TestExitCodesMatchTheirCauses(t *testing.T) {
	t.Chdir(t.TempDir()) // where there is no local cluster
	for _, x := range exitCases(t) {
		got := run(t.Context(), strings.NewReader(""), append(strings.Fields(x.line), "--endpoints", x.addr)...)
		if got.code != x.code || !strings.Contains(got.stderr, x.err) ||
			x.code == ExitOK && x.err == "" && got.stderr != "" {
			t.Errorf("%s: want exit code %d and %q\n%v", x.name, x.code, x.err, got)
		}
		// outcome and burn also print a negative result.
		printsResult := (strings.HasPrefix(x.line, "outcome") || strings.HasPrefix(x.line, "burn")) &&
			x.code != ExitUnknown
		if (got.stdout == "") == (x.code == ExitOK || printsResult) {
			t.Errorf("%s: results go to stdout, and nothing else does\n%v", x.name, got)
		}
	}
	got := run(t.Context(), iotest.ErrReader(errors.New("no input today")), "send", "-")
	if got.code != ExitError || !strings.Contains(got.stderr, "no input today") {
		t.Errorf("an input that cannot be read: %v", got)
	}
}
