package ctl

import (
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"io"
	"log"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"paxos/client"
	"paxos/internal/security/certs"
	"paxos/paxos"
	"paxos/test/support/testutil"
)

// startTLSService starts a fake client service that speaks only TLS, with the certificate of client1 in ./certs. It
// requires a client certificate. Its gossip lists only itself, as host:port.
func startTLSService(t *testing.T) string {
	t.Helper()
	own, err := tls.LoadX509KeyPair("certs/client1.crt", "certs/client1.key")
	testutil.Must(t, err)
	trusted, err := certs.Read("certs/ca.crt")
	testutil.Must(t, err)
	pool := x509.NewCertPool()
	pool.AddCert(trusted[0])
	var address string
	server := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		var answer any
		switch r.URL.Path {
		case "/gossip/nodes":
			answer = client.Members{Node: "client1",
				Members: []client.Member{{ID: "client1", Role: paxos.ClientRole, REST: address, State: "alive"}}}
		case "/health":
			answer = client.Health{Node: "client1", Role: paxos.ClientRole, Status: "ok"}
		default:
			answer = client.Written{Revision: 7}
		}
		_ = json.NewEncoder(w).Encode(answer)
	}))
	address = server.Listener.Addr().String()
	server.Config.ErrorLog = log.New(io.Discard, "", 0)
	server.Listener = tls.NewListener(server.Listener,
		&tls.Config{Certificates: []tls.Certificate{own}, ClientCAs: pool, ClientAuth: tls.RequireAndVerifyClientCert})
	server.Start()
	t.Cleanup(server.Close)
	return address
}

func TestCommandsSpeakTLSWhereTheClusterDoes(t *testing.T) {
	t.Chdir(t.TempDir())
	for _, line := range []string{"init", "node client1", "user alice", "init --dir other"} {
		if got := run(t.Context(), nil, append([]string{"certs"}, strings.Fields(line)...)...); got.code != ExitOK {
			t.Fatalf("unexpected result: %v", got)
		}
	}
	plain, secure := serveJSON(t, http.StatusOK, client.Written{Revision: 7}), startTLSService(t)
	const ca, clientCert = "--tls-ca certs/ca.crt", "--tls-cert certs/user.alice.crt --tls-key certs/user.alice.key"
	variables := map[string]string{"PAXOS_TLS_CA": "certs/ca.crt", "PAXOS_TLS_CERT": "certs/user.alice.crt",
		"PAXOS_TLS_KEY": "certs/user.alice.key"}
	for _, x := range []struct {
		line      string
		variables map[string]string
		code      int
		wantText  string
	}{
		{"put k v --endpoints " + secure + " " + ca + " " + clientCert, nil, ExitOK, "REVISION"},
		{"put k v --endpoints https://" + secure + " " + ca + " " + clientCert, nil, ExitOK, "REVISION"},
		{"put k v --endpoints " + secure, variables, ExitOK, "REVISION"},
		{"put k v --endpoints http://" + plain, variables, ExitOK, "REVISION"},
		// gossip's addresses have no https://
		{"status --endpoints " + secure, variables, ExitUnavailable, secure + "  alive   ok"},
		{"put k v --endpoints " + secure, nil, ExitUsage, "speaks TLS only\n--tls-ca FILE"},
		{"put k v --endpoints " + secure + " " + ca, nil, ExitDenied,
			"check --tls-cert FILE and --tls-key FILE"},
		{"put k v --endpoints " + secure + " --tls-ca other/ca.crt", nil, ExitUnavailable,
			"--tls-ca FILE names the authority to trust"},
		{"put k v --endpoints https://" + secure, nil, ExitUnavailable, "--tls-ca FILE names the authority to trust"},
		{"put k v --endpoints " + plain + " " + ca, nil, ExitUnavailable,
			"there is no TLS at that port: leave out --tls-ca"},
		{"put k v --endpoints " + plain, variables, ExitUnavailable, "there is no TLS at that port: use http://"},
		{"put k v --endpoints http://" + plain + " " + ca, nil, ExitUsage,
			"--endpoints uses http://, which cannot be combined with --tls-ca"},
		{"put k v --endpoints " + secure + " --tls-ca nix", nil, ExitUsage, "open nix: no such file"},
		{"put k v --endpoints " + secure + " --tls-cert certs/user.alice.crt", nil, ExitUsage,
			"a certificate and its key go together"},
		{"put k v --kube " + ca, nil, ExitUsage, "--kube and --tls-ca cannot be combined"},
	} {
		for name := range variables {
			t.Setenv(name, x.variables[name])
		}
		got := run(t.Context(), nil, strings.Fields(x.line)...)
		if got.code != x.code || !strings.Contains(got.stdout+got.stderr, x.wantText) {
			t.Errorf("%s, with %d variables: want exit code %d and %q\n%v",
				x.line, len(x.variables), x.code, x.wantText, got)
		}
	}
}

func TestRefusedCertificateEndsEveryCommandWithExitCode7(t *testing.T) {
	t.Chdir(t.TempDir())
	for _, line := range []string{"init", "node client1", "init --dir other", "operator eve --dir other"} {
		checkCertsCommand(t, line, ExitOK, "")
	}
	first, second := startTLSService(t), startTLSService(t)
	both := first + "," + second
	flags := " --endpoints " + both + " --tls-ca certs/ca.crt --tls-cert other/operator.eve.crt " +
		"--tls-key other/operator.eve.key"
	for _, line := range []string{
		"get k", "put k v", "watch k", "watch k --initial", "lock l", "lease keep-alive 00000000000000ab", "send v",
		"service watch", "export -", "user list", "status", "explain", "members", "leader", "logs", "audit", "slow",
		"member list", "lower-tls", "backup a.backup", "propose v", "init", "init --acceptors " + both, "ui",
		"leader --proposers " + both, "get k --node client1",
	} {
		got := run(t.Context(), nil, strings.Fields(line+flags)...)
		if got.code != ExitDenied || !strings.Contains(got.stderr, "does not trust the certificate's authority") ||
			!strings.Contains(got.stderr, "check --tls-cert FILE") {
			t.Errorf("%s: want exit code 7 with the cause\n%v", line, got)
		}
	}
}
