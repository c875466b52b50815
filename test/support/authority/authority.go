// Package authority signs certificates for tests, and writes the files that nodes read. The product's own certificates
// come from internal/security/certs.
package authority

import (
	"crypto"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"math/big"
	"net/url"
	"os"
	"path/filepath"
	"testing"
	"time"

	"paxos/internal/security/certs"
	"paxos/test/support/testutil"
)

// Cluster is the cluster name in an Authority's certificates. It is the default of --cluster-name.
const Cluster = "paxos"

// Authority signs certificates that last for an hour.
type Authority struct {
	certificate *x509.Certificate
	key         crypto.Signer
}

// New returns a new authority, which nobody else trusts.
func New(t testing.TB) *Authority {
	t.Helper()
	a := &Authority{}
	certificate, key := a.sign(t, x509.Certificate{Subject: pkix.Name{CommonName: "test authority"}, IsCA: true,
		KeyUsage: x509.KeyUsageCertSign})
	a.certificate, a.key = certificate, key
	return a
}

func (a *Authority) sign(t testing.TB, c x509.Certificate) (*x509.Certificate, crypto.Signer) {
	t.Helper()
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	testutil.Must(t, err)
	if c.NotAfter.IsZero() {
		c.NotBefore, c.NotAfter = time.Now().Add(-time.Hour), time.Now().Add(time.Hour)
	}
	c.SerialNumber, c.BasicConstraintsValid = big.NewInt(time.Now().UnixNano()), true
	parent, signer := a.certificate, a.key
	if parent == nil {
		parent, signer = &c, key
	}
	der, err := x509.CreateCertificate(rand.Reader, &c, parent, key.Public(), signer)
	testutil.Must(t, err)
	signed, err := x509.ParseCertificate(der)
	testutil.Must(t, err)
	return signed, key
}

// Issue signs a certificate from a template, which needs only the fields that distinguish it.
func (a *Authority) Issue(t testing.TB, c x509.Certificate) tls.Certificate {
	t.Helper()
	c.KeyUsage = x509.KeyUsageDigitalSignature
	if c.ExtKeyUsage == nil {
		c.ExtKeyUsage = []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth, x509.ExtKeyUsageClientAuth}
	}
	signed, key := a.sign(t, c)
	return tls.Certificate{Certificate: [][]byte{signed.Raw}, PrivateKey: key, Leaf: signed}
}

// Node makes a node's certificate.
func (a *Authority) Node(t testing.TB, nodes ...certs.Node) tls.Certificate {
	t.Helper()
	var names []*url.URL
	for _, n := range nodes {
		names = append(names, n.URI(Cluster))
	}
	return a.Issue(t, x509.Certificate{URIs: names})
}

// Operator makes an operator's certificate.
func (a *Authority) Operator(t testing.TB, name string) tls.Certificate {
	t.Helper()
	return a.Issue(t, x509.Certificate{URIs: []*url.URL{certs.OperatorURI(Cluster, name)}})
}

// User makes the certificate of a user of the store.
func (a *Authority) User(t testing.TB, name string) tls.Certificate {
	t.Helper()
	return a.Issue(t, x509.Certificate{Subject: pkix.Name{CommonName: name}})
}

// Client returns the TLS settings of a client that trusts this authority, whatever the server's address. The client
// presents the given certificate, if any.
func (a *Authority) Client(own ...tls.Certificate) *tls.Config {
	return &tls.Config{Certificates: own, InsecureSkipVerify: true,
		VerifyConnection: func(s tls.ConnectionState) error {
			_, err := s.PeerCertificates[0].Verify(x509.VerifyOptions{Roots: a.pool()})
			return err
		}}
}

func (a *Authority) pool() *x509.CertPool {
	pool := x509.NewCertPool()
	pool.AddCert(a.certificate)
	return pool
}

// Write writes a certificate, its key, and this authority into cert.pem, key.pem and ca.pem. Each file is replaced
// atomically.
func (a *Authority) Write(t testing.TB, dir string, c tls.Certificate) {
	t.Helper()
	key, err := x509.MarshalPKCS8PrivateKey(c.PrivateKey)
	testutil.Must(t, err)
	for name, block := range map[string]*pem.Block{
		"cert.pem": {Type: "CERTIFICATE", Bytes: c.Certificate[0]},
		"key.pem":  {Type: "PRIVATE KEY", Bytes: key},
		"ca.pem":   {Type: "CERTIFICATE", Bytes: a.certificate.Raw},
	} {
		file := filepath.Join(dir, name)
		testutil.Must(t, os.WriteFile(file+".new", pem.EncodeToMemory(block), 0o600), os.Rename(file+".new", file))
	}
}

// Trust replaces a file of authorities atomically.
func Trust(t testing.TB, file string, authorities ...*Authority) {
	t.Helper()
	var text []byte
	for _, a := range authorities {
		text = append(text, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: a.certificate.Raw})...)
	}
	testutil.Must(t, os.WriteFile(file+".new", text, 0o600), os.Rename(file+".new", file))
}

// Flags returns the flags that make a node use the files that Write put into dir.
func Flags(dir string) []string {
	return []string{"--tls-cert", filepath.Join(dir, "cert.pem"), "--tls-key", filepath.Join(dir, "key.pem"),
		"--tls-ca",
		filepath.Join(dir, "ca.pem")}
}
