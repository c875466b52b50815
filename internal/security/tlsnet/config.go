package tlsnet

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"slices"

	"paxos/internal/security/certs"
)

var errOldVersion = errors.New("nodes and operators need TLS 1.3")

// serverConfig returns the config for incoming connections. It also accepts callers without a certificate.
func (c *credentials) serverConfig(cluster string) *tls.Config {
	clientAuth := tls.VerifyClientCertIfGiven
	if c.authorities == nil { // crypto/tls would trust the system's authorities
		clientAuth = tls.NoClientCert
	}
	return &tls.Config{
		Certificates: []tls.Certificate{c.certificate},
		MinVersion:   tls.VersionTLS12, // for users' programs; nodes and operators need TLS 1.3
		NextProtos:   []string{"http/1.1"},
		ClientAuth:   clientAuth,
		ClientCAs:    c.authorities,
		VerifyConnection: func(s tls.ConnectionState) error {
			names := namesOf(s, cluster)
			if s.Version < tls.VersionTLS13 && (names.Operator != "" || len(names.Nodes) > 0) {
				return errOldVersion
			}
			return c.checkRevoked(s.PeerCertificates)
		},
		DynamicRecordSizingDisabled: true, // fewer records mean fewer writes
	}
}

// checkRevoked returns an error if any certificate in the caller's chain is revoked.
func (c *credentials) checkRevoked(chain []*x509.Certificate) error {
	i := slices.IndexFunc(chain, c.revoked.Has)
	if i < 0 {
		return nil
	}
	found := chain[i]
	return fmt.Errorf("certificate %.100q, serial %X, is %w", found.Subject.String(), found.SerialNumber, errRevoked)
}

// clientConfig returns the config for a connection to a node, whose certificate must name that node. The address is not
// checked, because the addresses of pods change.
func (c *credentials) clientConfig(cluster string, peer certs.Node) *tls.Config {
	return &tls.Config{
		Certificates:       []tls.Certificate{c.certificate},
		MinVersion:         tls.VersionTLS13,
		NextProtos:         []string{"http/1.1"},
		InsecureSkipVerify: true, // #nosec G402 -- VerifyConnection checks the chain and the name
		VerifyConnection: func(s tls.ConnectionState) error {
			_, err := s.PeerCertificates[0].Verify(x509.VerifyOptions{Roots: c.authorities,
				Intermediates: poolOf(s.PeerCertificates[1:]),
				KeyUsages:     []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth}})
			if err != nil {
				return err
			}
			if names := namesOf(s, cluster); !isNamed(names, peer) {
				return fmt.Errorf("the peer's certificate is for %v, not for %s of the cluster %s", names.Nodes,
					nameOf(peer), cluster)
			}
			return nil
		},
		DynamicRecordSizingDisabled: true,
	}
}

func poolOf(list []*x509.Certificate) *x509.CertPool {
	pool := x509.NewCertPool()
	for _, c := range list {
		pool.AddCert(c)
	}
	return pool
}

// namesOf returns the names in the peer's certificate.
func namesOf(s tls.ConnectionState, cluster string) certs.Names {
	if len(s.PeerCertificates) == 0 {
		return certs.Names{}
	}
	return certs.NamesIn(s.PeerCertificates[0], cluster)
}

func nameOf(n certs.Node) string {
	if n.ID == "" {
		return "any " + string(n.Role)
	}
	return string(n.ID)
}
