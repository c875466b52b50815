package client_test

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"io"
	"log"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"paxos/client"
	"paxos/internal/security/certs"
	"paxos/internal/wire"
	"paxos/paxos"
	"paxos/test/support/testutil"
)

// authority is a directory with a certificate authority and the certificates that it has issued.
type authority struct {
	certs.Directory
	t *testing.T
}

func newAuthority(t *testing.T, cluster string) authority {
	t.Helper()
	a := authority{certs.Directory(filepath.Join(t.TempDir(), "certs")), t}
	_, err := a.Init(cluster, time.Hour)
	testutil.Must(t, err)
	return a
}

// issueNode issues a client service's certificate for a cluster and these hosts, under name. It returns name.
func (a authority) issueNode(name, cluster string, hosts ...string) string {
	a.t.Helper()
	template, err := certs.ForNodes(cluster, []certs.Node{{Role: paxos.ClientRole, ID: "client1"}}, hosts)
	testutil.Must(a.t, err)
	_, err = a.Issue(name, template, time.Hour)
	testutil.Must(a.t, err)
	return name
}

// issueUser issues a user's certificate under name. It returns name.
func (a authority) issueUser(name string) string {
	a.t.Helper()
	template, err := certs.ForUser(name)
	testutil.Must(a.t, err)
	_, err = a.Issue(name, template, time.Hour)
	testutil.Must(a.t, err)
	return name
}

// files returns the TLS option for the named client; "" means no client certificate.
func (a authority) files(name string) client.Option {
	f := client.TLSFiles{Authorities: a.AuthorityFile()}
	if name != "" {
		f.Certificate, f.Key = a.Certificate(name), a.Key(name)
	}
	return client.WithTLSFiles(f)
}

// serve starts a TLS server that reloads the named certificate for each connection. auth is its
// policy for client certificates.
func (a authority) serve(name string, auth tls.ClientAuthType, handler http.Handler) (address string) {
	a.t.Helper()
	trusted, err := certs.Read(a.AuthorityFile())
	testutil.Must(a.t, err)
	pool := x509.NewCertPool()
	for _, one := range trusted {
		pool.AddCert(one)
	}
	server := httptest.NewUnstartedServer(handler)
	server.Config.ErrorLog = log.New(io.Discard, "", 0)
	server.Listener = tls.NewListener(drainingListener{server.Listener}, &tls.Config{ClientAuth: auth, ClientCAs: pool,
		GetCertificate: func(*tls.ClientHelloInfo) (*tls.Certificate, error) {
			own, err := tls.LoadX509KeyPair(a.Certificate(name), a.Key(name))
			return &own, err
		}})
	server.Start()
	a.t.Cleanup(server.Close)
	return server.Listener.Addr().String()
}

// drainingListener closes connections as a node does after a refused handshake. Closing one with unread bytes would
// reset it, and the caller could lose the alert that says why it was refused.
type drainingListener struct{ net.Listener }

func (l drainingListener) Accept() (net.Conn, error) {
	c, err := l.Listener.Accept()
	return drainingConn{c}, err
}

type drainingConn struct{ net.Conn }

func (c drainingConn) Close() error {
	go func() {
		_, _ = io.Copy(io.Discard, c.Conn) // until the caller has closed its end
		_ = c.Conn.Close()
	}()
	return c.Conn.(*net.TCPConn).CloseWrite()
}

func answerHealth(w http.ResponseWriter, _ *http.Request) {
	_, _ = io.WriteString(w, `{"node":"client1"}`)
}

// callHealth calls Health at the address.
func callHealth(t *testing.T, address string, opts ...client.Option) error {
	t.Helper()
	c, err := client.New([]string{address}, opts...)
	testutil.Must(t, err)
	defer c.Close()
	_, err = client.NodeClientOf(c).Health(t.Context(), address)
	return err
}

func TestServerIsVerifiedByHostNameOrAsAClusterNode(t *testing.T) {
	a, stranger := newAuthority(t, "blue"), newAuthority(t, "blue")
	for _, x := range []struct {
		about    string
		from     authority
		name     string
		wantText string // "" if it is accepted
	}{
		{"a node of another address", a, a.issueNode("moved", "blue", "10.0.0.1"), ""},
		{"another cluster's node at its address", a, a.issueNode("host", "red", "127.0.0.1"), ""},
		{"another cluster's node elsewhere", a, a.issueNode("red", "red", "10.0.0.1"),
			"is not trusted: certificate is valid for 10.0.0.1, not 127.0.0.1"},
		{"a user", a, a.issueUser("alice"), "is not trusted: certificate specifies an incompatible key usage"},
		{"a node of an unknown authority", stranger, stranger.issueNode("client1", "blue", "127.0.0.1"),
			"is not trusted: certificate signed by unknown authority"},
	} {
		err := callHealth(t, x.from.serve(x.name, tls.NoClientCert, http.HandlerFunc(answerHealth)), a.files(""))
		if (err == nil) != (x.wantText == "") || err != nil && !strings.Contains(err.Error(), x.wantText) {
			t.Errorf("%s: %v", x.about, err)
		}
	}
}

func TestSuppliedTLSConfigIsRespected(t *testing.T) {
	a := newAuthority(t, "paxos")
	address := a.serve(a.issueNode("client1", "paxos", "10.0.0.1"), tls.RequireAndVerifyClientCert,
		http.HandlerFunc(answerHealth))
	trusted, err := certs.Read(a.AuthorityFile())
	testutil.Must(t, err)
	own, err := tls.LoadX509KeyPair(a.Certificate("client1"), a.Key("client1"))
	testutil.Must(t, err)
	errRejected := errors.New("not this one")
	config := &tls.Config{RootCAs: x509.NewCertPool(), Certificates: []tls.Certificate{own}}
	config.RootCAs.AddCert(trusted[0])
	if err := callHealth(t, address, client.WithTLS(config)); err != nil {
		t.Error(err)
	}
	config.VerifyPeerCertificate = func(raw [][]byte, chains [][]*x509.Certificate) error {
		if len(raw) == 1 && len(chains) == 1 && chains[0][1].Equal(trusted[0]) {
			return errRejected
		}
		return nil
	}
	if err := callHealth(t, address, client.WithTLS(config)); !errors.Is(err, errRejected) {
		t.Errorf("VerifyPeerCertificate was not called: %v", err)
	}
	config.VerifyPeerCertificate = nil
	config.VerifyConnection = func(s tls.ConnectionState) error {
		if len(s.VerifiedChains) == 1 {
			return errRejected
		}
		return nil
	}
	if err := callHealth(t, address, client.WithTLS(config)); !errors.Is(err, errRejected) {
		t.Errorf("VerifyConnection was not called: %v", err)
	}
}

// Only the first write goes by HTTP.
func TestAStreamOfCommandsGoesOverTLS(t *testing.T) {
	a := newAuthority(t, "paxos")
	var requests, streamed atomic.Int32
	address := a.serve(a.issueNode("client1", "paxos"), tls.RequireAndVerifyClientCert,
		streamHandler(t, func(w http.ResponseWriter, _ *http.Request) {
			requests.Add(1)
			_, _ = io.WriteString(w, `{"revision":"1"}`)
		}, func(s *serverStream, w wire.Write) {
			streamed.Add(1)
			s.sendApplied(w)
		}))
	c, err := client.New([]string{address}, a.files(a.issueUser("alice")))
	testutil.Must(t, err)
	defer c.Close()
	for range 3 {
		_, err := c.Put(t.Context(), "k", "v")
		testutil.Must(t, err)
	}
	if requests.Load() != 1 || streamed.Load() != 2 {
		t.Errorf("%d puts by HTTP and %d over a stream, want 1 and 2", requests.Load(), streamed.Load())
	}
}

// startClosingServer accepts connections and closes each at its first byte.
func startClosingServer(t *testing.T) string {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	testutil.Must(t, err)
	t.Cleanup(func() { _ = l.Close() })
	go func() {
		for {
			conn, err := l.Accept()
			if err != nil {
				return
			}
			_, _ = conn.Read(make([]byte, 1<<16))
			_ = conn.Close()
		}
	}()
	return l.Addr().String()
}

// A TLS mismatch is not retried. Other failures of a write are retried for ten seconds.
func TestClientWithoutTLSFailsAtOnce(t *testing.T) {
	a := newAuthority(t, "paxos")
	plain := startService(t, answerHealth)
	secure := a.serve(a.issueNode("client1", "paxos", "127.0.0.1"), tls.NoClientCert, http.HandlerFunc(answerHealth))
	strict := a.serve("client1", tls.RequireAndVerifyClientCert, http.HandlerFunc(answerHealth))
	for _, x := range []struct {
		about, at, wantText string
		wantErr             error
		opts                []client.Option
	}{
		{"TLS to a port without it", strings.TrimPrefix(plain, "http://"), "does not use TLS: use http://",
			client.ErrUnavailable, []client.Option{a.files("")}},
		{"TLS to a server that hangs up", startClosingServer(t), "closed the connection during the TLS handshake",
			client.ErrUnavailable,
			[]client.Option{a.files("")}},
		{"no TLS to a port that needs it", secure, "speaks TLS only", client.ErrBadRequest, nil},
		{"an authority that is not known", "https://" + secure,
			"is not trusted: certificate signed by unknown authority", client.ErrUnavailable, nil},
		{"no certificate where one is needed", strict, "refuses the certificate of this client, or requires one",
			client.ErrDenied, []client.Option{a.files("")}},
	} {
		c, err := client.New([]string{x.at}, x.opts...)
		testutil.Must(t, err)
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		for what, call := range map[string]func() error{
			"put": func() error { _, err := c.Put(ctx, "k", "v"); return err },
			"watch": func() (err error) {
				for _, err = range c.Watch(ctx, client.Prefix("")) {
					_ = err
				}
				return err
			},
			"lock": func() error { _, err := c.Lock(ctx, "l", client.TTL(time.Minute)); return err },
			"observe": func() (err error) {
				for _, err = range c.Election("e").Observe(ctx) {
					_ = err
				}
				return err
			},
		} {
			if err := call(); !errors.Is(err, x.wantErr) || !strings.Contains(err.Error(), x.wantText) ||
				ctx.Err() != nil {
				t.Errorf("%s, %s: %v", x.about, what, err)
			}
		}
		cancel()
		c.Close()
	}
}

func TestRenewedFilesAreReadAgain(t *testing.T) {
	a := newAuthority(t, "paxos")
	address := a.serve(a.issueNode("client1", "paxos"), tls.NoClientCert, http.HandlerFunc(answerHealth))
	c, err := client.New([]string{address}, a.files(""))
	testutil.Must(t, err)
	call := func(when string) {
		t.Helper()
		c.Close() // force a new connection
		if _, err := client.NodeClientOf(c).Health(t.Context(), address); err != nil {
			t.Errorf("%s: %v", when, err)
		}
	}
	call("at first")
	_, err = a.Replace(time.Hour)
	testutil.Must(t, err)
	_, err = a.Renew(a.Certificate("client1"), time.Hour, true)
	testutil.Must(t, err)
	call("with another authority")
	testutil.Must(t, os.WriteFile(a.AuthorityFile(), []byte("half"), 0o644))
	call("with a partly written authority file")
}

func TestUnusableTLSFilesAreRefused(t *testing.T) {
	a := newAuthority(t, "paxos")
	a.issueUser("alice")
	a.issueUser("bob")
	ca := a.AuthorityFile()
	for want, files := range map[string]client.TLSFiles{
		"no such file": {Authorities: "nix"}, "no certificate of an authority": {Authorities: a.Key("ca")},
		"but only one was given":            {Authorities: ca, Certificate: a.Certificate("alice")},
		"is not the key of the certificate": {Authorities: ca, Certificate: a.Certificate("alice"), Key: a.Key("bob")},
		"open nix: no such file or direct":  {Authorities: ca, Certificate: a.Certificate("alice"), Key: "nix"},
	} {
		if _, err := client.New([]string{"a:1"}, client.WithTLSFiles(files)); err == nil ||
			!strings.Contains(err.Error(), want) {
			t.Errorf("want %q: %v", want, err)
		}
	}
	if _, err := client.New([]string{"a:1"}, client.WithTLS(&tls.Config{}),
		client.WithHTTPClient(http.DefaultClient)); err == nil {
		t.Error("WithTLS and WithHTTPClient were accepted together")
	}
}
