package ctl

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"strings"
	"testing"
	"time"

	"paxos/client"
	"paxos/internal/cluster/diagnose"
	"paxos/internal/ctl/guard"
	"paxos/internal/ctl/inspect"
	"paxos/internal/wire/nodeclient"
	"paxos/paxos"
	"paxos/test/support/ports"
	"paxos/test/support/testutil"
)

// TestMain lets the test binary act as paxosctl where a process is needed: for the local commands, and for the nodes
// that they start.
func TestMain(m *testing.M) {
	if os.Getenv("BE_PAXOSCTL") == "1" || guard.IsGuard(os.Args) {
		os.Exit(Main(os.Args, Streams{In: os.Stdin, Out: os.Stdout, Err: os.Stderr}))
	}
	testutil.ReduceGCFrequency()
	os.Exit(m.Run())
}

// cliResult is the outcome of a command line.
type cliResult struct {
	code           int
	stdout, stderr string
}

func (r cliResult) String() string {
	return fmt.Sprintf("exit code %d\nstdout: %s\nstderr: %s", r.code, r.stdout, r.stderr)
}

// run runs a paxosctl command line in this process, with in as its standard input.
func run(ctx context.Context, in io.Reader, args ...string) cliResult {
	var out, err bytes.Buffer
	code := Run(ctx, append([]string{"paxosctl"}, args...), Streams{In: in, Out: &out, Err: &err})
	return cliResult{code, out.String(), err.String()}
}

// startServer starts an HTTP server for the duration of the test, and returns its host:port.
func startServer(t *testing.T, handler http.HandlerFunc) string {
	t.Helper()
	s := httptest.NewServer(handler)
	t.Cleanup(s.Close)
	return strings.TrimPrefix(s.URL, "http://")
}

// serveJSON starts a server that answers every request with status and body, and returns its address.
func serveJSON(t *testing.T, status int, body any) string {
	t.Helper()
	return startServer(t, func(w http.ResponseWriter, _ *http.Request) {
		if _, bad := body.(client.Problem); bad {
			w.Header().Set("Content-Type", "application/problem+json")
		}
		w.WriteHeader(status)
		_ = json.NewEncoder(w).Encode(body)
	})
}

var (
	testSession  = paxos.SessionID(0xab)
	testSequence = paxos.Sequence(3)
)

func TestInterruptedCommandReportsItsEffect(t *testing.T) {
	for line, want := range map[string]string{"read": "interrupted before it was done\n", "send v": "the outcome is unknown"} {
		ctx, cancel := context.WithCancel(t.Context())
		addr := startServer(t, func(_ http.ResponseWriter, r *http.Request) {
			_, _ = io.Copy(io.Discard, r.Body)
			cancel()
			<-r.Context().Done()
		})
		got := run(ctx, nil, append(strings.Fields(line), "--endpoints", addr)...)
		if got.code != ExitInterrupted || !strings.Contains(got.stderr, want) || got.stdout != "" {
			t.Errorf("%s: %v", line, got)
		}
		cancel()
	}
}

func TestAnInterruptEndsReadingStandardInput(t *testing.T) {
	t.Setenv("PAXOS_ENDPOINTS", ports.Closed(t))
	for _, line := range []string{
		"import -", "restore -", "backup verify -", "backup show -", "put k -", "append k -", "send -", "txn -", "txn",
	} {
		ctx, cancel := context.WithCancel(t.Context())
		in, out := io.Pipe()
		go func() {
			_, _ = out.Write([]byte("{")) // returns once the command is reading
			cancel()
		}()
		if got := run(ctx, in, strings.Fields(line)...); got.code != ExitInterrupted || got.stdout != "" {
			t.Errorf("%s: %v", line, got)
		}
		_ = out.Close()
	}
}

func TestWrongCommandLinesAreExplainedInASentence(t *testing.T) {
	t.Chdir(t.TempDir())
	for line, want := range map[string]string{
		"nonsense":                     `unknown command "nonsense"`,
		"delete k":                     "Did you mean this?\n\tdel\n",
		"list":                         "Did you mean this?\n\tget\n",
		"local nonsense":               `paxosctl local has no command "nonsense"`,
		"node nonsense":                `paxosctl node has no command "nonsense"`,
		"node proposer x":              "a node takes flags only",
		"node proposer --window=x":     "invalid argument",
		"send":                         "VALUE is missing",
		"send a b":                     `"b" is not expected`,
		"send --nonsense a":            "unknown flag: --nonsense",
		"send -o yaml a":               `-o "yaml" is neither table nor json`,
		"send --timeout soon a":        `--timeout "soon" is not a duration`,
		"send --timeout -1s a":         "the minimum is 1ms",
		"send --endpoints nowhere a":   `address "nowhere" is not host:port`,
		"read --slot x":                `--slot "x" is not a whole number`,
		"read --slot 0":                "the first slot is 1",
		"read --slot 1 --all":          "--slot and --all cannot be combined",
		"read --from 1.x":              `--from "1.x"`,
		"read --from 0":                `--from "0"`,
		"read --limit 0":               "--limit 0 is not between 1 and 10000",
		"outcome":                      "KEY|SESSION/SEQUENCE is missing",
		"logs --kind nonsense":         "--kind",
		"logs --limit -1":              "--limit -1 is not between 0 and 10000",
		"logs --since -1s":             "--since -1s is negative",
		"completion bogus":             `paxosctl completion has no command "bogus"`,
		"help bogus":                   `there is no command "bogus"`,
		"help local bogus":             `there is no command "local bogus"`,
		"local up now":                 `"now" is not expected`,
		"local kill":                   "which nodes?",
		"local start leader":           "name a node by its id",
		"local resume leader":          "name a node by its id",
		"local up -- --id x":           "--id cannot be set for all nodes",
		"local up --port-offset 1e9":   `--port-offset "1e9" is not a whole number`,
		"local up --port-offset 60000": "port offset 60000",
	} {
		got := run(t.Context(), strings.NewReader(""), strings.Fields(line)...)
		if got.code != ExitUsage || !strings.Contains(got.stderr, want) ||
			!strings.HasSuffix(got.stderr, "see --help\n") || got.stdout != "" {
			t.Errorf("%s: want %q\n%v", line, want, got)
		}
	}
}

func TestJSONOutputIsAloneOnStdout(t *testing.T) {
	t.Chdir(t.TempDir())
	sent := serveJSON(t, 200, client.Sent{Slot: 1 << 60, Session: testSession, Sequence: 3, Status: "applied"})
	page := serveJSON(t, 200, client.Page{Values: []client.Value{{Slot: 1, Value: "<a>\n\"b\""}},
		Next: client.Cursor{Slot: 2}})
	members := serveJSON(t, 200, client.Members{Node: "client1", Members: []client.Member{}})
	for line, want := range map[string]string{
		"send v --endpoints " + sent:     `"slot":"1152921504606846976"`,
		"read --endpoints " + page:       `"value":"<a>\n\"b\""`,
		"read --all --endpoints " + page: `{"values":[{"slot":"1","position":0,"value":"<a>\n\"b\""}]}`,
		"members --endpoints " + members: `"members":[]`,
	} {
		got := run(t.Context(), nil, append(strings.Fields(line), "-o", "json")...)
		var b bytes.Buffer
		if err := json.Compact(&b, []byte(got.stdout)); err != nil || !strings.Contains(b.String(), want) ||
			got.code != ExitOK {
			t.Errorf("%s: %v, %v", line, err, got)
		}
	}
}

func TestTablesKeepStrangeValuesOnOneLine(t *testing.T) {
	addr := serveJSON(t, 200, client.Page{Values: []client.Value{{Slot: 1, Value: "plain, ação"},
		{Slot: 2, Position: 1, Value: "a\nb\x1b[2J"}, {Slot: 3}},
		More: true, Next: client.Cursor{Slot: 3, Position: 1}})
	got := run(t.Context(), nil, "read", "--endpoints", addr)
	want := "SLOT  POSITION  VALUE\n1     0         plain, ação\n2     1         \"a\\nb\\x1b[2J\"\n3     0         \"\"\n"
	if got.stdout != want || !strings.Contains(got.stderr, "--from 3.1") {
		t.Errorf("%v\nwant %s", got, want)
	}
}

func TestAValueMayComeFromStandardInput(t *testing.T) {
	var body string
	addr := startServer(t, func(w http.ResponseWriter, r *http.Request) {
		b, _ := io.ReadAll(r.Body)
		body = strings.TrimSpace(string(b))
		_ = json.NewEncoder(w).Encode(client.Sent{Status: "applied"})
	})
	t.Setenv("PAXOS_ENDPOINTS", ports.Closed(t)+", "+addr)
	if got := run(t.Context(), strings.NewReader("a\n\"b\"\n"), "send", "-"); got.code != ExitOK || body != `{"value":"a\n\"b\"\n"}` {
		t.Errorf("%s\n%v", body, got)
	}
}

// startFakeNodes starts fake nodes of a cluster, and returns an endpoint.
func startFakeNodes(t *testing.T) (endpoint string) {
	t.Helper()
	var members client.Members
	for _, n := range []struct {
		id    paxos.NodeID
		role  paxos.RoleName
		state string
	}{
		{"proposer1", paxos.ProposerRole, `{"leading":true,` +
			`"ballot":{"number":"5","proposer":"proposer1","start":"0000000000000001"},` +
			`"acceptors_answering":3,"acceptors_needed":2,"chosen_watermark":"9"}`},
		{"acceptor1", paxos.AcceptorRole, `{"standing":"member","accepted":8,"highest":"8","chosen_watermark":"9"}`},
	} {
		mux := http.NewServeMux()
		mux.HandleFunc("/health", func(w http.ResponseWriter, _ *http.Request) {
			fmt.Fprintf(w, `{"node":%q,"role":%q,"status":"ok","state":%s,"started":"x"}`, n.id, n.role, n.state)
		})
		mux.HandleFunc("/gossip/nodes", func(w http.ResponseWriter, _ *http.Request) { _ = json.NewEncoder(w).Encode(members) })
		mux.HandleFunc("/view-logs", func(w http.ResponseWriter, r *http.Request) { serveEvents(w, r, n.id) })
		mux.HandleFunc("/init", func(w http.ResponseWriter, _ *http.Request) {
			fmt.Fprint(w, `{"progress":"already","current":"0123456789abcdef0123456789abcdef"}`)
		})
		endpoint = startServer(t, mux.ServeHTTP)
		members.Members = append(members.Members, client.Member{ID: n.id, Role: n.role, REST: endpoint, State: "alive"})
	}
	members.Members = append(members.Members, client.Member{ID: "learner1", Role: paxos.LearnerRole, REST: ports.Closed(t), State: "dead"})
	return endpoint
}

// serveEvents serves three events, with the same times on both nodes. With follow=1, it streams them and ends.
func serveEvents(w http.ResponseWriter, r *http.Request, id paxos.NodeID) {
	var list []client.Event
	for i := range 3 {
		list = append(list, client.Event{Number: paxos.Number(i + 1), Time: fmt.Sprintf("2026-01-01T00:00:0%d.000000Z", i), Node: id, Kind: "chosen", Slot: paxos.Slot(i + 1)})
	}
	since, _ := paxos.ParseUint(r.URL.Query().Get("since"))
	list = list[min(int(since), len(list)):]
	if r.URL.Query().Get("follow") != "1" {
		_ = json.NewEncoder(w).Encode(nodeclient.Log{Node: id, Events: list})
		return
	}
	for _, e := range list {
		_ = json.NewEncoder(w).Encode(e)
	}
}

func TestStatusShowsSilentNodesToo(t *testing.T) {
	addr := startFakeNodes(t)
	got := run(t.Context(), nil, "status", "--endpoints", addr)
	for _, want := range []string{"leads with ballot 5.proposer1; 3 acceptors answer, 2 are needed",
		"member, 8 slots accepted", "connection refused", "dead"} {
		if got.code != ExitUnavailable || !strings.Contains(got.stdout, want) {
			t.Errorf("%q is missing: %v", want, got)
		}
	}
	var st diagnose.Status
	got = run(t.Context(), nil, "status", "--endpoints", addr, "-o", "json")
	if err := json.Unmarshal([]byte(got.stdout), &st); err != nil || !strings.Contains(got.stderr,
		"no learner is ready: nothing can be read") || st.Leader != "proposer1" || len(st.Nodes) != 3 ||
		st.Nodes[2].Health != nil || st.Nodes[2].Problem == "" {
		t.Errorf("%v: %v", err, got)
	}
	if got := run(t.Context(), nil, "init", "--endpoints", addr); got.code != ExitOK ||
		!strings.Contains(got.stdout, "before") {
		t.Errorf("init: %v", got)
	}
}

func TestLogsMergeAllNodesAndShowEachEventOnce(t *testing.T) {
	t.Parallel()
	addr := startFakeNodes(t)
	got := run(t.Context(), nil, "logs", "--endpoints", addr)
	var order []string
	for line := range strings.Lines(got.stdout) {
		f := strings.Fields(line)
		order = append(order, f[1]+" "+f[3])
	}
	want := "acceptor1 slot=1,proposer1 slot=1,acceptor1 slot=2,proposer1 slot=2,acceptor1 slot=3,proposer1 slot=3"
	if got.code != ExitOK || strings.Join(order, ",") != want ||
		!strings.Contains(got.stderr, "learner1 does not answer") {
		t.Errorf("unexpected result: %v", got)
	}
	// With --follow, the streams break at once and are resumed again and again.
	got = run(t.Context(), nil, "logs", "--follow", "--timeout", (3 * inspect.RetryInterval).String(), "--endpoints",
		addr, "-o", "json", "proposer1", "acceptor1")
	seen := map[string]int{}
	for line := range strings.Lines(got.stdout) {
		var e client.Event
		if err := json.Unmarshal([]byte(line), &e); err != nil {
			t.Fatal(err)
		}
		seen[fmt.Sprint(e.Node, e.Number)]++
	}
	for name, n := range seen {
		if n != 1 {
			t.Errorf("%s is shown %d times", name, n)
		}
	}
	if got.code != ExitOK || len(seen) != 6 {
		t.Errorf("unexpected result: %v", got)
	}
	if got := run(t.Context(), nil, "logs", "--endpoints", addr, "nobody"); got.code != ExitNotFound {
		t.Errorf("unexpected result: %v", got)
	}
	if got := run(t.Context(), nil, "logs", "--endpoints", addr, "--since", time.Second.String(),
		"proposer1"); got.code != ExitOK || got.stdout != "" {
		t.Errorf("events of a past year: %v", got)
	}
}

func TestCompletionKnowsTheNodes(t *testing.T) {
	t.Chdir(t.TempDir())
	got := run(t.Context(), nil, "__complete", "local", "kill", "")
	if got.code != ExitOK || !strings.Contains(got.stdout, "acceptor3\tacceptor at 127.0.0.1:4003") ||
		!strings.Contains(got.stdout, "leader\t") {
		t.Errorf("unexpected result: %v", got)
	}
	if got := run(t.Context(), nil, "__complete", "local", "start", ""); got.code != ExitOK ||
		strings.Contains(got.stdout, "leader\t") {
		t.Errorf("completion of local start must succeed and not offer leader: %v", got)
	}
}

func TestCobrasOwnCommandsStillWork(t *testing.T) {
	for line, want := range map[string]string{"help": "Usage:", "help local up": "paxosctl local up", "completion bash": "bash completion", "completion": "Usage:", "send --help": "VALUE"} {
		if got := run(t.Context(), nil, strings.Fields(line)...); got.code != ExitOK ||
			!strings.Contains(got.stdout, want) {
			t.Errorf("%s: %v", line, got)
		}
	}
}

func TestOutcomeKeyFlagEscapesASessionLikeKey(t *testing.T) {
	var paths []string
	addr := startServer(t, func(w http.ResponseWriter, r *http.Request) {
		paths = append(paths, r.URL.EscapedPath())
		_ = json.NewEncoder(w).Encode(client.Outcome{Status: "applied", Slot: 1})
	})
	run(t.Context(), nil, "outcome", "--endpoints", addr, "00000000000000ab/3")
	run(t.Context(), nil, "outcome", "--endpoints", addr, "--key", "00000000000000ab/3")
	if strings.Join(paths, " ") != "/outcome/00000000000000ab/3 /outcome/00000000000000ab%2F3" {
		t.Error(paths)
	}
}
