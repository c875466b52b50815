//go:build full

package ctl

import (
	"encoding/json"
	"net/http"
	"strconv"
	"strings"
	"testing"

	"paxos/client"
	"paxos/internal/ctl/cli"
	"paxos/paxos"
	"paxos/test/support/ports"
)

func TestErrorsAreJSONWithJSONOutput(t *testing.T) {
	t.Chdir(t.TempDir())
	kv := client.KV{Key: "a", Value: strPtr("7"), Mod: 5}
	changed := client.Problem{Type: "urn:paxos:condition-failed", Title: "Precondition Failed", Detail: "it is not so",
		Current: &kv}
	for _, x := range []struct {
		line, addr string
		want       cli.Problem // its texts are matched as substrings
	}{
		{"put --if-missing a 8 -o json", serveJSON(t, 412, changed),
			cli.Problem{Problem: client.Problem{Type: "urn:paxos:condition-failed", Detail: "it is not so",
				Hint: "it is 7, at revision 5", Current: &kv}, Title: "Precondition Failed", Status: 412,
				Exit: ExitConflict}},
		{"get --prefix a --timeout 300ms -o ndjson", serveProblem(t, 503, "no-quorum", "no quorum"),
			cli.Problem{Problem: client.Problem{Type: "urn:paxos:no-quorum", Detail: "no quorum"},
				Status: 503, Exit: ExitUnavailable}},
		{"get a --timeout 300ms --output=json", ports.Closed(t),
			cli.Problem{Problem: client.Problem{Type: "urn:paxosctl:unavailable", Detail: "connection refused",
				Hint: "--endpoints"}, Exit: ExitUnavailable}},
		{"get a b -o json", ports.Closed(t),
			cli.Problem{Problem: client.Problem{Type: "urn:paxosctl:usage", Detail: `"b" is not expected`,
				Hint: "paxosctl get --end b a"}, Exit: ExitUsage}},
		{"get a --nonsense --output json", ports.Closed(t),
			cli.Problem{Problem: client.Problem{Type: "urn:paxosctl:usage", Detail: "--nonsense"}, Exit: ExitUsage}},
		{"get a -ojson --nonsense", ports.Closed(t),
			cli.Problem{Problem: client.Problem{Type: "urn:paxosctl:usage", Detail: "--nonsense"}, Exit: ExitUsage}},
		{"send -o json v", serveJSON(t, 504,
			client.Problem{Type: "urn:paxos:unknown", Detail: "nobody knows", Session: &testSession,
				Sequence: &testSequence}),
			cli.Problem{Problem: client.Problem{Type: "urn:paxos:unknown", Detail: "nobody knows",
				Hint: "paxosctl burn 00000000000000ab/3"}, Status: 504, Exit: ExitUnknown}},
	} {
		got := run(t.Context(), nil, append(strings.Fields(x.line), "--endpoints", x.addr)...)
		var report map[string]cli.Problem
		err := json.Unmarshal([]byte(got.stderr), &report)
		p := report["error"]
		if err != nil || p.Type != x.want.Type || p.Status != x.want.Status || p.Exit != x.want.Exit ||
			got.code != x.want.Exit || p.Title != x.want.Title ||
			!strings.Contains(p.Detail, x.want.Detail) || !strings.Contains(p.Hint, x.want.Hint) ||
			(p.Current == nil) != (x.want.Current == nil) {
			t.Errorf("%s: %v, want %+v: %v", x.line, err, x.want, got)
		}
	}
	got := run(t.Context(), nil, "lock", "x", "--nonsense", "--", "curl", "-o", "json")
	if strings.Contains(got.stderr, "{") {
		t.Errorf("-o json after -- was taken as a flag of paxosctl: %v", got)
	}
}

func TestHintsNameOnlyFlagsOfTheCommand(t *testing.T) {
	t.Chdir(t.TempDir())
	hint := "ask again, wait longer with ?timeout=, or take an older answer with ?consistency=stale"
	addr := serveJSON(t, 503, client.Problem{Type: "urn:paxos:no-quorum", Detail: "no quorum", Hint: hint})
	shortHintAddr := serveJSON(t, 503, client.Problem{Type: "urn:paxos:no-quorum", Detail: "no quorum",
		Hint: "start acceptors, or take an older answer with ?consistency=stale"})
	for _, x := range []struct{ line, addr, want string }{
		{"get a", addr,
			"no quorum\nask again, wait longer with --timeout, or take an older answer with --consistency stale\n"},
		{"compact --keep 3", addr, "no quorum\nask again, wait longer with --timeout\n"},
		{"lock --show l", shortHintAddr, "no quorum\nstart acceptors\n"},
		{"lease list", shortHintAddr, "no quorum\nstart acceptors\n"},
	} {
		words := append(strings.Fields(x.line), "--timeout", "300ms", "--endpoints", x.addr)
		if got := run(t.Context(), nil, words...); got.stderr != x.want {
			t.Errorf("%s: %v\nwant %s", x.line, got, x.want)
		}
	}
	if got := run(t.Context(), nil, "put", "", "x", "--endpoints", addr); got.code != ExitUsage ||
		!strings.HasSuffix(got.stderr, "see --help\n") {
		t.Errorf("no key: %v", got)
	}
}

func TestWatchThatNeverOpensIsReported(t *testing.T) {
	t.Parallel()
	dead := ports.Closed(t)
	hangs := startServer(t, func(_ http.ResponseWriter, r *http.Request) { <-r.Context().Done() })
	for addr, want := range map[string]string{
		dead: "connection refused",
		serveProblem(t, 503, "no-learner", "no one"): "no one",
		hangs: "gave no answer",
	} {
		t.Run(want, func(t *testing.T) {
			t.Parallel()
			got := run(t.Context(), nil, "watch", "a", "--timeout", "1500ms", "--endpoints", addr)
			if got.code != ExitUnavailable || strings.Count(got.stderr, "waiting for "+addr+" to answer") != 1 ||
				!strings.Contains(got.stderr, "nothing was watched: ") || !strings.Contains(got.stderr, want) {
				t.Errorf("%s: %v", want, got)
			}
		})
	}
}

func TestOutputAndExitCodesOfSmallCases(t *testing.T) {
	t.Chdir(t.TempDir())
	kv := client.KV{Key: "a", Value: strPtr("7"), Mod: 5, Version: 3}
	var sentTTL string
	lease := startServer(t, func(w http.ResponseWriter, r *http.Request) {
		var words struct {
			TTL int64 `json:"ttl_ms"`
		}
		_ = json.NewDecoder(r.Body).Decode(&words)
		sentTTL = strconv.FormatInt(words.TTL, 10)
		_ = json.NewEncoder(w).Encode(client.Leased{Lease: client.Lease{ID: 0xab, TTL: words.TTL}})
	})
	for _, x := range []struct {
		line, addr string
		code       int
		want       string // on either stream
	}{
		{"del nokey -o json", serveJSON(t, 200, client.Written{Revision: 5}), ExitOK, `"deleted": "0"`},
		{"put a 8 --prev", serveJSON(t, 200, client.Written{Key: &kv, Prev: []client.KV{kv}}), ExitOK,
			"\n\nBEFORE  VALUE  REVISION  VERSION  LEASE\na       7      5         3        -\n"},
		{"del a --prev", serveJSON(t, 200, client.Written{Deleted: 1, Prev: []client.KV{kv}}), ExitOK,
			"\n\nBEFORE  VALUE"},
		{"get a --timeout 0s", ports.Closed(t), ExitUsage, "--timeout 0s is too short"},
		{"local up --timeout -1s", "", ExitUsage, "--timeout -1s is too short"},
		{"lease grant 5", lease, ExitOK, "5s"},
		{"lease grant x", lease, ExitUsage, "a number of seconds"},
		{"lock l --ttl x -- true", lease, ExitUsage, "duration"},
		{"watch a -- /nonexistent", ports.Closed(t), ExitNoProgram,
			"/nonexistent cannot be run: no such file or directory\n"},
		{"lock a -- no-such-program", ports.Closed(t), ExitNoProgram,
			"no-such-program cannot be run: executable file not found"},
		{"version", "", ExitOK, "paxosctl version "},
		{"version -o json", "", ExitOK, `"version": `},
		{"version", ports.Closed(t), ExitUnavailable, "paxosctl version "},
	} {
		words := strings.Fields(x.line)
		if x.addr != "" {
			words = append([]string{words[0]}, words...)
			words[1] = "--endpoints=" + x.addr
			if words[0] == "lease" {
				words[1], words[2] = words[2], words[1]
			}
		}
		if got := run(t.Context(), nil, words...); got.code != x.code ||
			!strings.Contains(got.stdout+got.stderr, x.want) {
			t.Errorf("%s: want %d and %q: %v", x.line, x.code, x.want, got)
		}
	}
	if sentTTL != "5000" {
		t.Errorf("lease grant 5 sent a TTL of %s ms, want 5000", sentTTL)
	}
	if a, b := run(t.Context(), nil, "version"), run(t.Context(), nil, "--version"); a.stdout != b.stdout {
		t.Errorf("version prints %q, but --version prints %q", a.stdout, b.stdout)
	}
}

func TestDataDirectoryComesFromTheEnvironment(t *testing.T) {
	t.Chdir(t.TempDir())
	t.Setenv("PAXOS_DATA", "elsewhere")
	if got := run(t.Context(), nil, "local", "status"); got.code != ExitNotFound ||
		!strings.Contains(got.stderr, "elsewhere") {
		t.Errorf("unexpected result: %v", got)
	}
	if got := run(t.Context(), nil, "local", "status", "--data", "here"); !strings.Contains(got.stderr, "in here") {
		t.Errorf("unexpected result: %v", got)
	}
}

func TestHintWithoutALeaderPointsToAcceptors(t *testing.T) {
	t.Chdir(t.TempDir())
	proposer := serveJSON(t, 200, client.Leader{Node: "proposer1", Answering: 1, Needed: 2})
	addr := serveJSON(t, 200, client.Members{Members: []client.Member{{ID: "proposer1", Role: paxos.ProposerRole,
		REST: proposer, State: "alive"}}})
	got := run(t.Context(), nil, "leader", "--endpoints", addr)
	if got.code != ExitUnavailable || !strings.Contains(got.stderr, "hears 1 acceptor of 2 needed") ||
		!strings.Contains(got.stderr, "start acceptors; paxosctl status") ||
		strings.Contains(got.stderr, "is the cluster there") {
		t.Errorf("unexpected result: %v", got)
	}
}
