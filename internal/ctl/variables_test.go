package ctl

import (
	"net/http"
	"strings"
	"testing"

	"paxos/client"
	"paxos/paxos"
)

func TestEndpointsTolerateQuotesAndCarriageReturns(t *testing.T) {
	t.Chdir(t.TempDir())
	var puts []string
	list := "\"127.0.0.1:1\r\n" + startServer(t, kvPathHandler(&puts)) + "\"\r"
	t.Setenv("PAXOS_ENDPOINTS", list)
	t.Setenv("PAXOS_USER", "\r")
	t.Setenv("PAXOS_TLS_CA", `""`)
	for _, flags := range [][]string{nil, {"--endpoints", list}} {
		if got := run(t.Context(), nil, append([]string{"put", "k", "v"}, flags...)...); got.code != ExitOK {
			t.Errorf("with %q: %+v", flags, got)
		}
	}
}

func TestMisspeltVariableIsNamedAndNeverMeansPlainHTTP(t *testing.T) {
	t.Chdir(t.TempDir())
	var puts []string
	addr := startServer(t, kvPathHandler(&puts))
	t.Setenv("PAXOS_TLS_CA_FILE", "ca.crt")
	got := run(t.Context(), nil, "put", "k", "v", "--endpoints", addr)
	if got.code != ExitUsage || len(puts) > 0 || !strings.Contains(got.stderr, "set $PAXOS_TLS_CA,") {
		t.Errorf("%d puts: %+v", len(puts), got)
	}
	if got := run(t.Context(), nil, "put", "k", "v", "--endpoints", "http://"+addr); got.code != ExitOK {
		t.Errorf("with http://: %+v", got)
	}
}

func TestInitNamesListsThatDiffer(t *testing.T) {
	t.Chdir(t.TempDir())
	var addresses []string
	for id, list := range map[paxos.NodeID][]paxos.NodeID{"a": {"a", "b"}, "b": {"b", "a", "c"}, "c": {"a", "b", "c"}} {
		h := client.Health{Node: id, Role: paxos.AcceptorRole, Status: "waiting", Acceptors: list}
		addresses = append(addresses, serveJSON(t, http.StatusOK, h))
	}
	got := run(t.Context(), nil, "init", "--endpoints", addresses[0], "--acceptors", strings.Join(addresses, ","))
	if got.code != ExitConflict || !strings.Contains(got.stderr, "a has [a, b]; b, c have [a, b, c]") ||
		!strings.Contains(got.stderr, "--machines") {
		t.Errorf("unexpected result: %v", got)
	}
}

func TestHintKeepsTheFlagsOfNodes(t *testing.T) {
	t.Chdir(t.TempDir())
	const hint = "nothing was changed; start m1 with --join and a new machine's gossip address, such as HOST:16001"
	addr := serveJSON(t, http.StatusConflict,
		client.Problem{Type: "urn:paxos:machine-alone", Detail: "alone", Hint: hint})
	if got := run(t.Context(), nil, "member", "add", "m2", "--endpoints", addr); !strings.Contains(got.stderr, hint) {
		t.Errorf("unexpected result: %v", got)
	}
}
