//go:build full

package ctl

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"paxos/client"
	"paxos/paxos"
	"paxos/test/support/ports"
)

// A fakeCluster (explain_test.go) is a set of servers with health reports that a test sets. deployOnKube puts it behind
// a fake Kubernetes API server, whose kubeconfig has the contexts "here" and "there".

func TestExplainOnKubernetesNamesKubectl(t *testing.T) {
	t.Chdir(t.TempDir())
	fc := newFakeCluster(t)
	fc.kill("acceptor1", "acceptor2", "client2")
	fc.clearLeader(1)
	fc.setAllViews("acceptor1", map[string]any{"heard": true, "silent_ms": "3240"})
	fc.deployOnKube()
	got := run(t.Context(), nil, "explain", "--kube")
	for _, want := range []string{"writes: NO: 1 of 3 acceptors answers and 2 are needed",
		"acceptor1  silent  -            silent for 3.2s ", " scaled to zero\n",
		"kubectl --context here -n paxos scale deployment acceptor1 acceptor2 --replicas=1  # acceptor1: scaled to zero; acceptor2: scaled to zero\n",
		"kubectl --context here -n paxos scale deployment client2 --replicas=1 "} {
		if !strings.Contains(got.stdout, want) {
			t.Errorf("want %q", want)
		}
	}
	if got.code != ExitUnavailable || !strings.HasSuffix(got.stderr,
		"\nkubectl --context here -n paxos scale deployment acceptor1 acceptor2 --replicas=1\n") {
		t.Errorf("unexpected result: %v", got)
	}
	if got := run(t.Context(), nil, "status", "--context", "there"); got.code != ExitUnavailable ||
		!strings.Contains(got.stdout, "acceptor1  acceptor1:4000") || !strings.Contains(got.stdout,
		"acceptor3  acceptor3:4000") || !strings.Contains(got.stdout, "learner1   10.244.0.6:") ||
		!strings.Contains(got.stdout, "silent  -          -        scaled to zero") {
		t.Errorf("unexpected result: %v", got)
	}
}

func TestALostDiskOnKubernetesIsExplained(t *testing.T) {
	t.Chdir(t.TempDir())
	fc := newFakeCluster(t)
	scenarios["lost-disk"].setUp(fc)
	fc.deployOnKube()
	got := run(t.Context(), nil, "explain", "--kube")
	if got.code != ExitOK || !strings.Contains(got.stdout, "acceptor1 has lost its disk") ||
		!strings.Contains(got.stdout, "Its new disk is admitted automatically") {
		t.Errorf("unexpected result: %v", got)
	}
}

// The nodes seem silent here only because the API server refuses to proxy requests, or goes away.
func TestAPIServerFailureIsNotBlamedOnNodes(t *testing.T) {
	t.Chdir(t.TempDir())
	for name, x := range map[string]struct {
		failure  func(name string) string
		code     int
		wantText []string
	}{
		"user may only list": {func(string) string { return forbidden }, ExitUsage,
			[]string{`refuses: User "ana" cannot get services/proxy`, "\nyou need list on pods"}},
		"API server shuts down": {func(string) string { return shutsDown }, ExitUnavailable,
			[]string{"cannot be reached: ", "connection refused\nnothing was changed; is Kubernetes running?"}},
		"API server drops connections": {func(string) string { return dropsConnection }, ExitUnavailable,
			[]string{"gave no answer: EOF\nno node answered through the API server", "NetworkPolicies"}},
	} {
		for _, verb := range []string{"explain", "status"} {
			newFakeCluster(t).deployOnFaultyKube(x.failure)
			got := run(t.Context(), nil, verb, "--kube")
			if got.code != x.code || got.stdout != "" || !strings.Contains(got.stderr, x.wantText[0]) ||
				!strings.Contains(got.stderr, x.wantText[1]) {
				t.Errorf("%s, %s: %v", name, verb, got)
			}
		}
	}
	// One node that could not be asked prevents conclusions, but not the listing.
	newFakeCluster(t).deployOnFaultyKube(func(name string) string {
		if strings.HasPrefix(name, "acceptor1-x") {
			return forbidden
		}
		return ""
	})
	if got := run(t.Context(), nil, "explain", "--kube"); got.code != ExitUsage || got.stdout != "" ||
		!strings.Contains(got.stderr, "cannot get services/proxy") {
		t.Errorf("unexpected result: %v", got)
	}
	if got := run(t.Context(), nil, "status", "--kube"); got.code != ExitOK ||
		!strings.Contains(got.stdout, "cannot get services/proxy") {
		t.Errorf("unexpected result: %v", got)
	}
	// If only one node's connection breaks, that node counts as silent.
	newFakeCluster(t).deployOnFaultyKube(func(name string) string {
		if strings.HasPrefix(name, "acceptor1-x") {
			return dropsConnection
		}
		return ""
	})
	if got := run(t.Context(), nil, "explain", "--kube"); got.code != ExitOK ||
		!strings.Contains(got.stdout, "acceptor1  silent") {
		t.Errorf("unexpected result: %v", got)
	}
}

// An acceptor's PersistentVolumeClaim must not simply be recreated, because its old volume may still be found.
func TestLostClaimIsRecreatedOnlyForALearner(t *testing.T) {
	t.Chdir(t.TempDir())
	fc := newFakeCluster(t)
	fc.kill("learner1", "acceptor1")
	fc.pending = map[paxos.NodeID]string{}
	for _, id := range []paxos.NodeID{"learner1", "acceptor1"} {
		fc.pending[id] = fmt.Sprintf("0/1 nodes are available: persistentvolumeclaim %q not found.", string(id))
	}
	fc.deployOnKube()
	got := run(t.Context(), nil, "explain", "--kube")
	for _, want := range []string{"\n  scripts/deploy-paxos-k8s.sh --context here  ", "# learner1: Pending: ",
		"\n  acceptor1 has lost its PersistentVolumeClaim: create the claim again", "otherwise bind the old volume"} {
		if !strings.Contains(got.stdout, want) {
			t.Errorf("want %q", want)
		}
	}
	if strings.Contains(got.stdout, "deploy-paxos-k8s.sh --context here  # acceptor1") || t.Failed() {
		t.Errorf("unexpected result: %v", got)
	}
}

func TestSuggestedCommandsNameTheirCluster(t *testing.T) {
	t.Chdir(t.TempDir())
	fc := newFakeCluster(t)
	scenarios["not-initialised"].setUp(fc)
	fc.deployOnKube()
	for line, want := range map[string]string{"paxosctl --kube": "paxosctl init --kube", "paxosctl --context there": "paxosctl init --context there", "kubectl-paxos --kube": "kubectl paxos init"} {
		name, flags, _ := strings.Cut(line, " ")
		got := runAs(t, name, append([]string{"explain"}, strings.Fields(flags)...)...)
		if !strings.Contains(got.stdout, "\n  "+want+"  # initialises the cluster\n") ||
			!strings.HasSuffix(got.stderr, "\n"+want+"\n") {
			t.Errorf("%s: want %q: %v", line, want, got)
		}
	}
}

// The message says that no node answers, and how to fix that.
func TestAbsentNodesGetKubectlHints(t *testing.T) {
	t.Chdir(t.TempDir())
	fc := newFakeCluster(t)
	fc.kill("client1", "client2")
	fc.deployOnKube()
	for _, line := range []string{"send v --timeout 1s", "read --timeout 1s", "get k --timeout 1s", "watch k --timeout 500ms"} {
		got := run(t.Context(), nil, append(strings.Fields(line), "--kube")...)
		if got.code != ExitUnavailable || !strings.Contains(got.stderr, "no endpoints available") ||
			!strings.Contains(got.stderr, ": scaled to zero)") ||
			!strings.HasSuffix(got.stderr,
				"\nnothing was changed; "+
					"kubectl --context here -n paxos scale deployment client1 client2 --replicas=1\n") {
			t.Errorf("%s: %v", line, got)
		}
	}
}

func TestCommandsGoThroughTheAPIServer(t *testing.T) {
	t.Chdir(t.TempDir())
	var request string
	service := startServer(t, func(w http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		request = r.Method + " " + r.URL.Path + " " + string(body)
		if r.URL.Path == "/send" {
			w.Header().Set("Content-Type", "application/problem+json")
			w.WriteHeader(http.StatusGatewayTimeout)
			_ = json.NewEncoder(w).Encode(client.Problem{Type: "urn:paxos:unknown", Status: 504, Detail: "it is unknown"})
			return
		}
		_ = json.NewEncoder(w).Encode(client.Written{})
	})
	startAPIServer(t, func(path string) any {
		return map[string]any{"/api/v1/namespaces/mine/pods": map[string]any{}, "/apis/apps/v1/namespaces/mine/deployments": map[string]any{"items": []any{map[string]any{
			"metadata": map[string]any{"name": "client1", "labels": map[string]any{"role": "client"}}}}}}[path]
	}, func(string, string) string { return service })
	if got := run(t.Context(), nil, "put", "--kube", "-n", "mine", "a/b", "green"); got.code != ExitOK ||
		request != "PUT /kv/a/b green" {
		t.Errorf("%s: %v", request, got)
	}
	if got := run(t.Context(), nil, "put", "--kube", "-n", "mine", "/a", "green"); got.code != ExitUsage ||
		!strings.Contains(got.stderr, "cannot pass") || !strings.Contains(got.stderr,
		"kubectl --context here -n mine port-forward") {
		t.Errorf("a key that the proxy would rewrite: %v", got)
	}
	for name, want := range map[string]string{"paxosctl": "\npaxosctl outcome --context there -n mine k shows the " +
		"outcome; paxosctl burn --context there -n mine k cancels",
		"/opt/bin/kubectl-paxos": "\nkubectl paxos outcome --context there -n mine k shows the outcome; kubectl " +
			"paxos burn"} {
		got := runAs(t, name, "send", "--key", "k", "--context", "there", "-n", "mine", "v")
		if got.code != ExitUnknown || !strings.Contains(got.stderr, want) {
			t.Errorf("%s: want %q: %v", name, want, got)
		}
	}
}

// runAs runs a command line under another program name.
func runAs(t *testing.T, name string, args ...string) cliResult {
	t.Helper()
	var out, errs bytes.Buffer
	code := Run(t.Context(), append([]string{name}, args...), Streams{Out: &out, Err: &errs})
	return cliResult{code, out.String(), errs.String()}
}

func TestKubernetesFlags(t *testing.T) {
	t.Chdir(t.TempDir())
	newFakeCluster(t).deployOnKube()
	other := serveJSON(t, http.StatusOK, client.Members{Members: []client.Member{{ID: "proposer99", Role: "proposer"}}})
	t.Setenv("PAXOS_ENDPOINTS", ports.Closed(t)) // never reach a local cluster that runs on this host
	for _, x := range []struct {
		name, line, context string // the program's name, and $PAXOS_CONTEXT
		code                int
		wantText            string
	}{
		{"paxosctl", "members --kube --endpoints " + other, "", ExitUsage, "--kube and --endpoints cannot be combined"},
		{"paxosctl", "members --context here --data x", "", ExitUsage, "--context and --data cannot be combined"},
		{"paxosctl", "members --context here --kube=false", "", ExitUsage,
			"--context and --kube=false cannot be combined"},
		{"paxosctl", "members -n paxos", "", ExitUsage, "--namespace requires --kube"},
		{"paxosctl", "members --context nowhere", "", ExitUsage, `no context "nowhere"` + "\nthere are here, there"},
		{"paxosctl", "members --kube", "nowhere", ExitUsage, `no context "nowhere"`},
		{"paxosctl", "members --kube", "", ExitOK, "proposer1"},
		{"paxosctl", "members --context there", "nowhere", ExitOK, "proposer1"},
		{"paxosctl", "members --kube -n other", "", ExitNotFound, "deploy first: scripts/deploy-paxos-k8s.sh --context here"},
		{"paxosctl", "local status --kube", "", ExitUsage, "unknown flag: --kube"},
		{"paxosctl", "members", "here", ExitUnavailable, "connection refused"}, // $PAXOS_ENDPOINTS wins
		{"kubectl-paxos", "members", "", ExitOK, "proposer1"},
		{"kubectl-paxos.exe", "members --context there", "", ExitOK, "proposer1"},
		{"kubectl-paxos", "members --endpoints " + other, "", ExitOK, "proposer99"},
		{"kubectl-paxos", "members --kube=false", "", ExitUnavailable, "connection refused"},
		{"kubectl-paxos", "send --help", "", ExitOK, "kubectl paxos send VALUE|- [flags]"},
		{"kubectl-paxos", "nonsense", "", ExitUsage, `"kubectl paxos"`},
	} {
		if t.Setenv("PAXOS_CONTEXT", x.context); x.context == "" {
			_ = os.Unsetenv("PAXOS_CONTEXT")
		}
		got := runAs(t, x.name, strings.Fields(x.line)...)
		if got.code != x.code || !strings.Contains(got.stdout+got.stderr, x.wantText) {
			t.Errorf("%s %s: want exit code %d and %q\n%v", x.name, x.line, x.code, x.wantText, got)
		}
	}
	t.Setenv("KUBECONFIG", filepath.Join(t.TempDir(), "none"))
	if got := runAs(t, "kubectl-paxos", "status", "-o", "json"); got.code != ExitUsage ||
		!strings.Contains(got.stderr, `"detail":"there is no kubeconfig with a context"`) {
		t.Errorf("unexpected result: %v", got)
	}
}

func TestTheLeaderIsFoundThroughServices(t *testing.T) {
	t.Chdir(t.TempDir())
	fc := newFakeCluster(t)
	fc.kill("proposer1", "client1", "client2") // the nodes that would report what gossip knows
	fc.deployOnKube()
	// Each fake node answers every request with its health.
	if got := run(t.Context(), nil, "leader", "--kube"); !strings.Contains(got.stderr, "no proposer leads: ") ||
		!strings.Contains(got.stderr, "proposer2 hears ") ||
		!strings.Contains(got.stderr, "proposer1: scaled to zero") {
		t.Errorf("unexpected result: %v", got)
	}
}

func TestClusterFlagsMayPrecedeTheCommand(t *testing.T) {
	for line, want := range map[string]string{
		"explain":                                 "explain",
		"--kube explain":                          "explain --kube",
		"--kube --context c -n=x lease grant 5":   "lease grant 5 --kube --context c -n=x",
		"--context=c lock deploy -- echo --kube":  "lock deploy --context=c -- echo --kube",
		"--endpoints 127.0.0.1:1 get key -o json": "get key -o json --endpoints 127.0.0.1:1",
		"--kube":                   "--kube",
		"--context":                "--context",
		"--kube --help":            "--kube --help",
		"--unknown --kube explain": "--unknown --kube explain",
		"send --kube value":        "send --kube value",
		"--context explain":        "--context explain",
	} {
		if got := strings.Join(moveClusterFlags(strings.Fields(line)), " "); got != want {
			t.Errorf("moveClusterFlags(%q) = %q, want %q", line, got, want)
		}
	}
}
