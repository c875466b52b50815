package kube

import (
	"crypto/tls"
	"encoding/json"
	"errors"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"net/http/httptrace"
	"os"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"k8s.io/streaming/pkg/httpstream"
	"k8s.io/streaming/pkg/httpstream/spdy"

	"paxos/internal/security/certs"
)

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

// newSecrets creates a certificate authority, and returns the files of client1 and of the operator ana.
func newSecrets(t *testing.T) (node, operator map[string][]byte) {
	dir := certs.Directory(t.TempDir())
	must(dir.Init("paxos", time.Hour))
	template := must(certs.ForNodes("paxos", []certs.Node{{Role: "client", ID: "client1"}}, certs.LocalHosts))
	must(dir.Issue("node", template, time.Hour))
	must(dir.Issue("ana", must(certs.ForOperator("paxos", "ana")), time.Hour))
	files := func(name string) map[string][]byte {
		return map[string][]byte{
			"ca.crt":  must(os.ReadFile(dir.AuthorityFile())),
			"ca.key":  must(os.ReadFile(dir.Key("ca"))),
			"tls.crt": must(os.ReadFile(dir.Certificate(name))),
			"tls.key": must(os.ReadFile(dir.Key(name))),
		}
	}
	return files("node"), files("ana")
}

// newTLSAPIServer returns a fake API server that can reach client1 in two ways. Through a port-forward, client1 answers
// with the operator's name in the caller's certificate. Through the proxy, it answers "proxy to" and the proxy's
// target. require is the cluster's PAXOS_TLS_REQUIRE.
func newTLSAPIServer(t *testing.T, require string, node, operator map[string][]byte) *apiServer {
	n := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		_, _ = io.WriteString(w, certs.NamesIn(r.TLS.PeerCertificates[0], "paxos").Operator)
	}))
	n.TLS = must(operatorConfig(must(tls.X509KeyPair(node["tls.crt"], node["tls.key"])), node["ca.crt"]))
	n.TLS.ClientAuth, n.TLS.ClientCAs = tls.RequireAndVerifyClientCert, n.TLS.RootCAs
	n.StartTLS()
	t.Cleanup(n.Close)
	object := func(data any) http.HandlerFunc {
		return func(w http.ResponseWriter, _ *http.Request) {
			_ = json.NewEncoder(w).Encode(map[string]any{"data": data})
		}
	}
	s := newAPIServer(t)
	s.handlers = map[string]http.HandlerFunc{
		"configmaps/paxos-config":    object(map[string]string{"PAXOS_TLS_CERT": "file", "PAXOS_TLS_REQUIRE": require}),
		"secrets/" + OperatorSecret:  object(operator),
		"pods/client1-x/portforward": forwardTo(n.Listener.Addr().String()),
	}
	for _, at := range []string{"client1:http", "https:client1:http"} {
		s.startNode(at, func(w http.ResponseWriter, _ *http.Request) { _, _ = io.WriteString(w, "proxy to "+at) })
	}
	return s
}

// forwardTo does what the kubelet does for a port-forward to port 6000.
func forwardTo(address string) http.HandlerFunc {
	pass := func(stream httpstream.Stream, replied <-chan struct{}) error {
		if stream.Headers().Get("streamType") != "data" || stream.Headers().Get("port") != "6000" {
			return nil
		}
		conn, err := net.Dial("tcp", address)
		if err != nil {
			return err
		}
		go func() { <-replied; _, _ = io.Copy(stream, conn); _ = stream.Close() }()
		go func() { _, _ = io.Copy(conn, stream); _ = conn.Close() }()
		return nil
	}
	return func(w http.ResponseWriter, r *http.Request) {
		if _, err := httpstream.Handshake(r, w, []string{forwardProtocol}); err == nil {
			spdy.NewResponseUpgrader().UpgradeResponse(w, r, pass)
		}
	}
}

func TestSecureChoosesPortForwardOrProxy(t *testing.T) {
	node, operator := newSecrets(t)
	foreign, _ := newSecrets(t)
	// In a case, node is client1's certificate files, and the API server denies the paths that contain forbids. want is
	// a part of the response or of the error.
	for name, x := range map[string]struct {
		node                         map[string][]byte
		require, forbids, host, want string
		wantArrived                  bool
	}{
		"a Service":                 {node, "nodes", "", "client1:6000", "ana", true},
		"a pod":                     {node, "all", "", "10.244.0.8:6000", "ana", true},
		"moving to TLS":             {node, "none", "", "client1:6000", "proxy to client1:http", true},
		"Secret is forbidden":       {node, "all", "secrets", "client1:6000", "proxy to https:client1:http", true},
		"ConfigMap is forbidden":    {node, "nodes", "configmaps", "client1:6000", "proxy to client1:http", true},
		"port-forward is forbidden": {node, "all", "portforward", "client1:6000", "pods/portforward", false},
		"no pod":                    {node, "all", "", "acceptor2:4000", "scaled to zero", false},
		"a deleted pod":             {node, "all", "", "acceptor1:4000", "not found", false},
		"another authority":         {foreign, "all", "", "client1:6000", "unknown authority", false},
	} {
		t.Run(name, func(t *testing.T) {
			s := newTLSAPIServer(t, x.require, x.node, operator)
			s.forbiddenPath = x.forbids
			c := s.open()
			defer c.CloseIdleConnections()
			if err := c.ConfigureTLS(t.Context()); err != nil {
				t.Fatal(err)
			}
			var arrived atomic.Bool
			trace := &httptrace.ClientTrace{WroteHeaders: func() { arrived.Store(true) }}
			ctx := httptrace.WithClientTrace(t.Context(), trace)
			response, err := c.RoundTrip(must(http.NewRequestWithContext(ctx, "POST", "http://"+x.host+"/init", nil)))
			var got string
			if err != nil {
				got = err.Error()
			} else {
				got = string(must(io.ReadAll(response.Body)))
				_ = response.Body.Close()
			}
			if !strings.Contains(got, x.want) || arrived.Load() != x.wantArrived {
				t.Errorf("got %q, arrived: %t; want %q, %t", got, arrived.Load(), x.want, x.wantArrived)
			}
		})
	}
}

func TestDamagedSecretErrorSuggestsRenewal(t *testing.T) {
	for _, file := range []string{"ca.crt", "tls.crt", "tls.key"} {
		node, operator := newSecrets(t)
		delete(operator, file)
		var e *Error
		err := newTLSAPIServer(t, "nodes", node, operator).open().ConfigureTLS(t.Context())
		if !errors.As(err, &e) || !strings.Contains(e.Hint, "--renew") {
			t.Errorf("without %s: %v", file, err)
		}
	}
}

func TestAuthoritySecretReplacesAnOperatorSecret(t *testing.T) {
	for _, state := range []string{"missing", "damaged"} {
		node, operator := newSecrets(t)
		delete(operator, "tls.key")
		s := newTLSAPIServer(t, "all", node, operator)
		s.handlers["secrets/"+AuthoritySecret] = s.handlers["secrets/"+OperatorSecret]
		if state == "missing" {
			delete(s.handlers, "secrets/"+OperatorSecret)
		}
		c := s.open()
		defer c.CloseIdleConnections()
		if err := c.ConfigureTLS(t.Context()); err != nil {
			t.Fatal(err)
		}
		response := must(c.RoundTrip(must(http.NewRequest("GET", "http://client1:6000/health", nil))))
		defer response.Body.Close()
		if got := string(must(io.ReadAll(response.Body))); got != "kube" {
			t.Errorf("with a %s Secret the caller is %q", state, got)
		}
	}
}
