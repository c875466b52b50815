package ctl

import (
	"io"
	"net/http"
	"strings"
	"testing"

	"paxos/client"
	"paxos/paxos"
	"paxos/test/support/ports"
)

// serveMember returns the address of a client service that knows one other node.
func serveMember(t *testing.T, id paxos.NodeID, role paxos.RoleName, address string) string {
	t.Helper()
	member := client.Member{ID: id, Role: role, REST: address, State: "alive"}
	return serveJSON(t, http.StatusOK, client.Members{Members: []client.Member{member}})
}

func TestProposeAsksTheLeader(t *testing.T) {
	t.Parallel()
	bodies := make(chan string, 1)
	leader := startServer(t, func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/leader" {
			_, _ = io.WriteString(w, `{"node":"proposer2","leading":true}`)
			return
		}
		body, _ := io.ReadAll(r.Body)
		bodies <- r.Method + " " + r.URL.Path + " " + string(body)
		_, _ = io.WriteString(w, `{"placed":[{"slot":"7","position":1}]}`)
	})
	addr := serveMember(t, "proposer2", paxos.ProposerRole, leader)
	got := run(t.Context(), strings.NewReader("007"), "propose", "--endpoints", addr, "--key", "k", "-")
	if got.code != ExitOK || !strings.HasSuffix(strings.Join(strings.Fields(got.stdout), " "), "chosen 7 1") {
		t.Fatalf("unexpected result: %v", got)
	}
	if request := <-bodies; request != `POST /propose {"value":"007","key":"k"}` {
		t.Error(request)
	}
}

func TestProposeIsUnknownUnlessRefusedOrUnsent(t *testing.T) {
	t.Parallel()
	hangs := startServer(t, func(_ http.ResponseWriter, r *http.Request) {
		_, _ = io.Copy(io.Discard, r.Body)
		<-r.Context().Done()
	})
	breaks := startServer(t, func(http.ResponseWriter, *http.Request) { panic(http.ErrAbortHandler) })
	for _, x := range []struct {
		name, addr, timeout string
		code                int
	}{
		{"a follower", serveProblem(t, 421, "not-leading", "it does not lead"), "1m", ExitUnavailable},
		{"no quorum", serveProblem(t, 503, "not-applied", "no quorum"), "1m", ExitUnavailable},
		{"nobody there", ports.Closed(t), "1m", ExitUnavailable},
		{"no certificate", serveProblem(t, 403, "needs-certificate", "none"), "1m", ExitDenied},
		{"too large", serveProblem(t, 413, "too-large", "too large"), "1m", ExitUsage},
		{"the proposer's timeout", serveProblem(t, 504, "unknown", "unknown"), "1m", ExitUnknown},
		{"a proxy's 503", serveJSON(t, 503, map[string]string{}), "1m", ExitUnknown},
		{"no slot", serveJSON(t, 200, paxos.Proposed{}), "1m", ExitUnknown},
		{"a broken connection", breaks, "1m", ExitUnknown},
		{"our timeout", hangs, "1s", ExitUnknown},
	} {
		addr := serveMember(t, "proposer1", paxos.ProposerRole, x.addr)
		got := run(t.Context(), nil, "propose", "--endpoints", addr, "--node", "proposer1", "--timeout", x.timeout, "v")
		if got.code != x.code {
			t.Errorf("%s: want exit code %d: %v", x.name, x.code, got)
		}
	}
}

func TestNodeFlagAsksOnlyThatNode(t *testing.T) {
	t.Parallel()
	learner := serveJSON(t, http.StatusOK, client.Page{Values: []client.Value{{Slot: 3, Value: "its own"}}})
	addr := serveMember(t, "learner2", paxos.LearnerRole, learner)
	if got := run(t.Context(), nil, "read", "--endpoints", addr, "--node", "learner2"); got.code != ExitOK ||
		!strings.Contains(got.stdout, "its own") {
		t.Errorf("unexpected result: %v", got)
	}
	if got := run(t.Context(), nil, "read", "--endpoints", addr, "--node", "nobody"); got.code != ExitUsage ||
		!strings.Contains(got.stderr, `no node "nobody"`) {
		t.Errorf("unexpected result: %v", got)
	}
}

func TestNodeFlagNamesAServiceOnKubernetes(t *testing.T) {
	t.Chdir(t.TempDir())
	var deployments []any
	for _, name := range []string{"client1", "client2", "proposer1"} {
		labels := map[string]any{"role": strings.TrimRight(name, "12")}
		deployments = append(deployments, map[string]any{"metadata": map[string]any{"name": name, "labels": labels}})
	}
	startAPIServer(t, func(path string) any {
		return map[string]any{
			"/api/v1/namespaces/paxos/pods":              map[string]any{},
			"/apis/apps/v1/namespaces/paxos/deployments": map[string]any{"items": deployments},
		}[path]
	}, func(name, _ string) string {
		if strings.HasPrefix(name, "proposer1") {
			return serveJSON(t, http.StatusOK, paxos.Proposed{Placed: []paxos.Placed{{Slot: 4711}}})
		}
		return serveJSON(t, http.StatusOK, client.Sent{Status: "applied", Client: paxos.NodeID(name)})
	})
	for line, want := range map[string]string{"send --node client2": "client2", "propose --node proposer1": "4711"} {
		got := run(t.Context(), nil, append(strings.Fields(line), "--kube", "v")...)
		if got.code != ExitOK || !strings.Contains(got.stdout, want) {
			t.Errorf("%s: %v", line, got)
		}
	}
}
