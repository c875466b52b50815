package etcd_test

import (
	"crypto/tls"
	"errors"
	"net/http"
	"path/filepath"
	"strings"
	"testing"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials"

	"paxos/internal/frontend/etcd"
	"paxos/internal/security/tlsnet"
	"paxos/test/support/authority"
)

// newMemberWithOwnTLS returns a member whose etcd port has a TLS certificate of its own, from the authority a, instead
// of the node's. If requireClientCert is set, the port also requires client certificates.
func newMemberWithOwnTLS(t *testing.T, a *authority.Authority, requireClientCert bool) *member {
	dir := t.TempDir()
	a.Write(t, dir, a.User(t, "etcd"))
	files := tlsnet.Files{Certificate: filepath.Join(dir, "cert.pem"), Key: filepath.Join(dir, "key.pem")}
	return newMember(t, func(s *etcd.Server) {
		if requireClientCert {
			files.Authorities = filepath.Join(dir, "ca.pem")
			s.Settings.EtcdTLS = files
			s.Settings.TLS.Certificate, s.Settings.TLS.Require = "the node's", tlsnet.RequireCertificates
		}
		s.OwnTLS, s.Identity = true, must(tlsnet.Open(files, tlsnet.Owner{}, func(err error) { t.Error(err) }))
	})
}

// countWorkingTransports tries four ways to read, and returns how many work: gRPC and JSON, each with one or both HTTP
// versions offered.
func (m *member) countWorkingTransports(config *tls.Config) (working int) {
	for _, offersBoth := range []bool{false, true} {
		grpcConfig := config.Clone()
		if offersBoth {
			grpcConfig.NextProtos = []string{"http/1.1", "h2"}
		}
		conn := m.dial(grpc.WithTransportCredentials(credentials.NewTLS(grpcConfig)))
		if _, err := pb.NewKVClient(conn).Range(m.ctx, allKeysRequest()); err == nil {
			working++
		}
		web := &http.Transport{TLSClientConfig: config.Clone(), ForceAttemptHTTP2: offersBoth}
		answer, err := (&http.Client{Transport: web}).Post("https://"+m.address+"/v3/kv/range", "",
			strings.NewReader(`{"key":"aw=="}`))
		if err == nil && answer.Body.Close() == nil && answer.StatusCode == http.StatusOK {
			working++
		}
		web.CloseIdleConnections()
	}
	return working
}

func TestEtcdPortAdmitsOnlyCertificatesOfItsAuthority(t *testing.T) {
	a := authority.New(t)
	m := newMemberWithOwnTLS(t, a, true)
	for name, c := range map[string]struct {
		config  *tls.Config
		working int // transports
	}{
		"no certificate":    {a.Client(), 0},
		"another authority": {a.Client(authority.New(t).Operator(t, "olga")), 0},
		"a client":          {a.Client(a.User(t, "kube-apiserver-etcd-client")), 4},
		"no common name":    {a.Client(a.User(t, "")), 4},
	} {
		if got := m.countWorkingTransports(c.config); got != c.working {
			t.Errorf("%s: %d transports work, want %d", name, got, c.working)
		}
	}
	if _, err := m.Range(m.ctx, allKeysRequest()); err == nil {
		t.Error("gRPC works without TLS")
	}
	dialAs := func(c tls.Certificate) *grpc.ClientConn {
		return m.dial(grpc.WithTransportCredentials(credentials.NewTLS(a.Client(c))))
	}
	enableUsers(m.ctx, pb.NewAuthClient(dialAs(a.User(t, "root"))))
	must(pb.NewKVClient(dialAs(a.User(t, "root"))).Range(m.ctx, allKeysRequest()))
	_, err := pb.NewKVClient(dialAs(a.Operator(t, "olga"))).Range(m.ctx, allKeysRequest())
	if !errors.Is(err, rpctypes.ErrGRPCPermissionDenied) {
		t.Errorf("an operator certificate from the port's authority was not denied: %v", err)
	}
}

func TestEtcdPortWithoutAuthorityNeedsNoClientCertificate(t *testing.T) {
	a := authority.New(t)
	m := newMemberWithOwnTLS(t, a, false)
	if got := m.countWorkingTransports(a.Client()); got != 4 {
		t.Errorf("%d transports work, want 4", got)
	}
	if code, _ := m.request("GET", "/version", ""); code != http.StatusBadRequest {
		t.Errorf("HTTP without TLS got status %d, want 400", code)
	}
}
