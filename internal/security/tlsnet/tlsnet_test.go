package tlsnet

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"io"
	"net"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"go.uber.org/goleak"

	"paxos/internal/security/certs"
	"paxos/paxos"
	"paxos/test/support/authority"
	"paxos/test/support/testutil"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

var (
	acceptor1 = certs.Node{Role: paxos.AcceptorRole, ID: "acceptor1"}
	learner1  = certs.Node{Role: paxos.LearnerRole, ID: "learner1"}
)

func filesIn(dir string) Files {
	return Files{Certificate: filepath.Join(dir, "cert.pem"), Key: filepath.Join(dir, "key.pem"),
		Authorities: filepath.Join(dir, "ca.pem")}
}

func openIdentity(t testing.TB, a *authority.Authority, n certs.Node, c tls.Certificate) *Identity {
	t.Helper()
	dir := t.TempDir()
	a.Write(t, dir, c)
	i, err := Open(filesIn(dir), Owner{n, authority.Cluster}, func(err error) { t.Errorf("%s: %v", n.ID, err) })
	testutil.Must(t, err)
	return i
}

// echoServer is a node's port that echoes each connection's input, and reports who connected.
type echoServer struct {
	net.Listener
	results chan acceptResult
}

type acceptResult struct {
	names  certs.Names
	secure bool
	err    error
}

func startEchoServer(t testing.TB, i *Identity) *echoServer {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	testutil.Must(t, err)
	s := &echoServer{l, make(chan acceptResult, 8)}
	var running sync.WaitGroup
	running.Go(func() {
		for {
			c, err := l.Accept()
			if err != nil {
				return
			}
			running.Go(func() { s.answer(i, c) })
		}
	})
	t.Cleanup(func() { _ = l.Close(); running.Wait() })
	return s
}

func (s *echoServer) answer(i *Identity, c net.Conn) {
	defer func() { _ = c.Close() }()
	first := make([]byte, 100)
	n, err := c.Read(first)
	if err != nil {
		return
	}
	secure, names, err := i.Accept(c, first[:n], Terms{})
	s.results <- acceptResult{names, secure != nil, err}
	switch {
	case err != nil:
	case secure != nil:
		defer func() { _ = secure.Close() }()
		_, _ = io.Copy(secure, secure)
	default:
		_, _ = c.Write(first[:n])
		_, _ = io.Copy(c, c)
	}
}

// dialAndEcho connects, and checks for an echo.
func dialAndEcho(d Dialer, address string, peer certs.Node) (net.Conn, error) {
	c, err := d.Dial(context.Background(), address, peer)
	if err != nil {
		return nil, err
	}
	b := make([]byte, 4)
	_, err = c.Write([]byte("echo"))
	if err == nil {
		_, err = io.ReadFull(c, b)
	}
	if err != nil || string(b) != "echo" {
		_ = c.Close()
		return nil, errors.Join(err, errors.New("no echo"))
	}
	return c, nil
}

func TestNodesKnowEachOtherByTheirCertificates(t *testing.T) {
	a := authority.New(t)
	s := startEchoServer(t, openIdentity(t, a, acceptor1, a.Node(t, acceptor1)))
	d := Dialer{Identity: openIdentity(t, a, learner1, a.Node(t, learner1)), Policy: NewPolicy(RequireNone)}
	for _, peer := range []certs.Node{acceptor1, {Role: paxos.AcceptorRole}} {
		c, err := dialAndEcho(d, s.Addr().String(), peer)
		testutil.Must(t, err)
		defer func() { _ = c.Close() }()
		if got := <-s.results; !got.secure || len(got.names.Nodes) != 1 || got.names.Nodes[0].ID != "learner1" {
			t.Errorf("the server saw %+v", got)
		}
	}
	for _, peer := range []certs.Node{{Role: paxos.AcceptorRole, ID: "acceptor2"},
		{Role: paxos.LearnerRole, ID: "acceptor1"},
		{Role: paxos.LearnerRole}} {
		if _, err := dialAndEcho(d, s.Addr().String(), peer); err == nil ||
			!strings.Contains(err.Error(), ", not for") {
			t.Errorf("dialling %v: error = %v, want a refusal of the certificate's name", peer, err)
		}
		<-s.results
	}
}

func TestForeignAndExpiredCertificatesAreRefused(t *testing.T) {
	a, other := authority.New(t), authority.New(t)
	s := startEchoServer(t, openIdentity(t, a, acceptor1, a.Node(t, acceptor1)))
	past := time.Now().Add(-time.Minute)
	expired := a.Issue(t, x509.Certificate{URIs: []*url.URL{learner1.URI(authority.Cluster)}, NotAfter: past})
	for what, c := range map[string]tls.Certificate{"expired": expired, "unknown": other.Node(t, learner1)} {
		conn, err := tls.Dial("tcp", s.Addr().String(), a.Client(c))
		if err == nil {
			_, err = conn.Read(make([]byte, 1)) // the refusal comes after the handshake
			_ = conn.Close()
		}
		if got := <-s.results; got.err == nil || !strings.Contains(got.err.Error(), what) || err == nil ||
			!strings.Contains(err.Error(), "remote error: tls") {
			t.Errorf("%s: the node's error is %v and the caller's %v; want a refusal at both", what, got.err, err)
		}
	}
	// The dialer must refuse such certificates too.
	for what, i := range map[string]*Identity{"expired": openIdentity(t, a, learner1, expired),
		"unknown": openIdentity(t, other, learner1, other.Node(t, learner1))} {
		port := startEchoServer(t, i)
		d := Dialer{Identity: openIdentity(t, a, acceptor1, a.Node(t, acceptor1)), Policy: NewPolicy(RequireNone)}
		if _, err := dialAndEcho(d, port.Addr().String(), learner1); err == nil ||
			!strings.Contains(err.Error(), what) {
			t.Errorf("%s: %v", what, err)
		}
		<-port.results
	}
}

func TestTLS12IsForUsersOnly(t *testing.T) {
	a := authority.New(t)
	s := startEchoServer(t, openIdentity(t, a, acceptor1, a.Node(t, acceptor1)))
	for _, test := range []struct {
		own  []tls.Certificate
		good bool
	}{{nil, true}, {[]tls.Certificate{a.User(t, "alice")}, true}, {[]tls.Certificate{a.Operator(t, "bob")}, false},
		{[]tls.Certificate{a.Node(t, learner1)}, false}} {
		config := a.Client(test.own...)
		config.MaxVersion = tls.VersionTLS12
		c, err := tls.Dial("tcp", s.Addr().String(), config)
		if err == nil {
			_ = c.Close()
		}
		if got := <-s.results; (err == nil) != test.good || test.good != (got.err == nil) {
			t.Errorf("%+v: errors = %v and %v, want accepted = %v", got.names, err, got.err, test.good)
		}
	}
}

func TestPlainNodesAreReachedUnlessTLSIsRequired(t *testing.T) {
	a := authority.New(t)
	i := openIdentity(t, a, learner1, a.Node(t, learner1))
	l, err := net.Listen("tcp", "127.0.0.1:0")
	testutil.Must(t, err)
	var running sync.WaitGroup
	running.Go(func() { // a minimal stand-in for a plain HTTP node: it answers one line
		for {
			c, err := l.Accept()
			if err != nil {
				return
			}
			b, line := make([]byte, 1), []byte(nil)
			for len(line) == 0 || line[len(line)-1] != '\n' {
				if _, err := c.Read(b); err != nil {
					break
				}
				line = append(line, b[0])
			}
			if strings.HasPrefix(string(line), "echo") {
				_, _ = c.Write([]byte("good"))
			} else {
				_, _ = c.Write([]byte("HTTP/1.1 400 Bad Request\r\n\r\n"))
				drainRefused(c)
			}
			_ = c.Close()
		}
	})
	defer running.Wait()
	defer func() { _ = l.Close() }()
	for _, require := range []Requirement{RequireAll, RequireNodes} {
		d := Dialer{Identity: i, Policy: NewPolicy(require)}
		if _, err := d.Dial(context.Background(), l.Addr().String(), acceptor1); err == nil {
			t.Errorf("%s: a node without TLS was accepted", require)
		}
	}
	c, err := Dialer{Identity: i, Policy: NewPolicy(RequireNone)}.Dial(t.Context(), l.Addr().String(), acceptor1)
	testutil.Must(t, err)
	defer func() { _ = c.Close() }()
	_, err = c.Write([]byte("echo\n"))
	testutil.Must(t, err)
	if b, err := io.ReadAll(c); err != nil || string(b) != "good" {
		t.Errorf("read %q, %v; want good", b, err)
	}
}

func TestConnectionsWithoutTLSAreLeftAsTheyAre(t *testing.T) {
	a := authority.New(t)
	s := startEchoServer(t, openIdentity(t, a, acceptor1, a.Node(t, acceptor1)))
	c, err := dialAndEcho(Dialer{}, s.Addr().String(), acceptor1)
	testutil.Must(t, err)
	_ = c.Close()
	if got := <-s.results; got.secure || got.err != nil {
		t.Errorf("Accept = %+v, want a plain connection and no error", got)
	}
}

func TestFilesAreReadAgainWhenTheyChange(t *testing.T) {
	dir := t.TempDir()
	synctest.Test(t, func(t *testing.T) {
		a := authority.New(t)
		expiringIn := func(after time.Duration) tls.Certificate {
			end := time.Now().Add(after).Truncate(time.Second)
			return a.Issue(t, x509.Certificate{URIs: []*url.URL{acceptor1.URI(authority.Cluster)}, NotAfter: end})
		}
		first, second := expiringIn(10*time.Minute), expiringIn(20*time.Minute)
		a.Write(t, dir, first)
		var warnings []string
		i, err := Open(filesIn(dir), Owner{acceptor1, authority.Cluster}, func(err error) {
			warnings = append(warnings, err.Error())
		})
		testutil.Must(t, err)
		checkLoaded := func(what string, c tls.Certificate, wantWarnings ...string) {
			t.Helper()
			for range 3 {
				<-time.After(reloadEvery)
				if !i.Expiry().Equal(c.Leaf.NotAfter) {
					t.Errorf("%s: the certificate ends at %v, want %v", what, i.Expiry(), c.Leaf.NotAfter)
				}
			}
			if len(warnings) != len(wantWarnings) {
				t.Errorf("%s: the log has %q", what, warnings)
				return
			}
			for n, word := range wantWarnings {
				if !strings.Contains(warnings[n], word) {
					t.Errorf("%s: the log has %q", what, warnings)
				}
			}
			warnings = nil
		}
		checkLoaded("at first", first)
		good, err := os.ReadFile(filepath.Join(dir, "cert.pem"))
		testutil.Must(t, err)
		testutil.Must(t, os.WriteFile(filepath.Join(dir, "cert.pem"), good[:100], 0o600))
		checkLoaded("half written", first, "--tls-cert")
		testutil.Must(t, os.WriteFile(filepath.Join(dir, "cert.pem"), good, 0o600),
			os.Remove(filepath.Join(dir, "key.pem")))
		checkLoaded("without the key", first, "--tls-key")
		a.Write(t, dir, second)
		checkLoaded("whole again", second)
		testutil.Must(t, os.WriteFile(filepath.Join(dir, "cert.pem"), good, 0o600))
		checkLoaded("with another key", second, "is not the key of")
		a.Write(t, dir, first)
		if !i.Expiry().Equal(first.Leaf.NotAfter) {
			t.Error("the certificate is not used as soon as its key has arrived")
		}
	})
}

func TestEtcdPortDoesNotReloadAnExpiredCertificate(t *testing.T) {
	dir := t.TempDir()
	synctest.Test(t, func(t *testing.T) {
		a, warnings := authority.New(t), ""
		a.Write(t, dir, a.User(t, "etcd"))
		i, err := Open(filesIn(dir), Owner{}, func(err error) { warnings = err.Error() })
		testutil.Must(t, err)
		a.Write(t, dir, a.Issue(t, x509.Certificate{NotAfter: time.Now()}))
		<-time.After(reloadEvery)
		if time.Now().After(i.Expiry()) || !strings.Contains(warnings, "has expired") {
			t.Errorf("it ends at %v, and the log has %q", i.Expiry(), warnings)
		}
	})
}

func TestErrorsExplainInvalidFiles(t *testing.T) {
	a, other := authority.New(t), authority.New(t)
	owner := Owner{acceptor1, authority.Cluster}
	good := a.Node(t, acceptor1)
	for want, breakFiles := range map[string]func(dir string, f *Files){
		"--tls-cert: open":                    func(_ string, f *Files) { f.Certificate += "x" },
		"--tls-key: open":                     func(_ string, f *Files) { f.Key += "x" },
		"--tls-ca: open":                      func(_ string, f *Files) { f.Authorities += "x" },
		"has no certificate of an authority":  func(_ string, f *Files) { f.Authorities = f.Key },
		"cannot be read as a certificate":     func(_ string, f *Files) { f.Certificate = f.Key },
		"cannot be read as a key":             func(_ string, f *Files) { f.Key = f.Certificate },
		"needs the URI paxos:paxos/acceptor/": func(dir string, _ *Files) { a.Write(t, dir, a.Node(t, learner1)) },
		"cannot be verified with --tls-ca": func(dir string, f *Files) {
			other.Write(t, dir, other.Node(t, acceptor1))
			f.Certificate, f.Key = filepath.Join(dir, "own.pem"), filepath.Join(dir, "own.key")
		},
		"lacks ": func(dir string, _ *Files) {
			a.Write(t, dir, a.Issue(t, x509.Certificate{URIs: []*url.URL{acceptor1.URI(authority.Cluster)},
				ExtKeyUsage: []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth}}))
		},
	} {
		dir := t.TempDir()
		a.Write(t, dir, good)
		f := filesIn(dir)
		testutil.Must(t, f.Check(owner), os.Link(f.Certificate, filepath.Join(dir, "own.pem")),
			os.Link(f.Key, filepath.Join(dir, "own.key")))
		breakFiles(dir, &f)
		if err := f.Check(owner); err == nil || !strings.Contains(err.Error(), want) ||
			strings.Contains(err.Error(), "\n") {
			t.Errorf("error = %v, want one line with %q", err, want)
		}
	}
}
