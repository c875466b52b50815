package tlsnet

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"time"

	"paxos/internal/security/certs"
)

// Files holds the paths of a node's certificate, its key, and the authorities that it trusts. All three are in PEM.
// Errors refer to the files by their flags.
type Files struct {
	Certificate, Key, Authorities string
	Revoked                       string // a revocation list, or ""
}

// Owner is the node that the certificate must name, and its cluster. The zero value stands for the port of etcd's API,
// if that port has its own files (--etcd-tls-cert). Such a port may have any certificate and no authorities, and its
// callers are only ever users, never operators or nodes.
type Owner struct {
	certs.Node
	Cluster string
}

func (o Owner) isNode() bool { return o != Owner{} }

// Check returns an error if the files cannot be used.
func (f Files) Check(o Owner) error {
	_, err := f.read(o)
	return err
}

// credentials holds the parsed content of the files.
type credentials struct {
	certificate tls.Certificate
	authorities *x509.CertPool
	revoked     certs.Revoked
	server      *tls.Config
	expiry      time.Time
}

// read parses the files. If o is a node, read also verifies the certificate, and checks that it names that node.
func (f Files) read(o Owner) (*credentials, error) {
	flag := "--tls"
	if !o.isNode() {
		flag = "--etcd-tls"
	}
	chain, err := certs.Read(f.Certificate)
	if err != nil {
		return nil, fmt.Errorf("%s-cert: %w", flag, err)
	}
	c := &credentials{}
	if c.certificate, err = certs.WithKey(chain, f.Key); err != nil {
		return nil, fmt.Errorf("%s-key: %w", flag, err)
	}
	if f.Authorities != "" || o.isNode() {
		if c.authorities, err = certs.Pool(f.Authorities); err != nil {
			return nil, fmt.Errorf("%s-ca: %w", flag, err)
		}
	}
	if f.Revoked != "" {
		if c.revoked, err = certs.ReadRevoked(f.Revoked); err != nil {
			return nil, fmt.Errorf("%s-crl: %w", flag, err)
		}
	}
	if c.server = c.serverConfig(o.Cluster); !o.isNode() {
		c.expiry = chain[0].NotAfter
		return c, nil
	}
	if c.expiry, err = c.verify(); err != nil {
		return nil, fmt.Errorf("--tls-cert: %s cannot be verified with --tls-ca: %w", f.Certificate, err)
	}
	if names := certs.NamesIn(c.certificate.Leaf, o.Cluster); !isNamed(names, o.Node) {
		return nil, fmt.Errorf("--tls-cert: %s does not name this node; it needs the URI %s", f.Certificate,
			o.URI(o.Cluster))
	}
	return c, nil
}

// verify checks the node's own certificate as other nodes will, but ignores its dates. So a node with an expired
// certificate still starts, and can load the next one. verify returns the time at which the chain expires.
func (c *credentials) verify() (ends time.Time, err error) {
	leaf := c.certificate.Leaf
	at := time.Now()
	if at.After(leaf.NotAfter) {
		at = leaf.NotAfter
	} else if at.Before(leaf.NotBefore) {
		at = leaf.NotBefore
	}
	for _, usage := range []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth, x509.ExtKeyUsageClientAuth} {
		chains, err := leaf.Verify(x509.VerifyOptions{Roots: c.authorities, CurrentTime: at,
			Intermediates: intermediates(c.certificate.Certificate[1:]), KeyUsages: []x509.ExtKeyUsage{usage}})
		if err != nil {
			return ends, usageError(err, usage)
		}
		ends = latestExpiry(chains)
	}
	return ends, nil
}

func usageError(err error, usage x509.ExtKeyUsage) error {
	var invalid x509.CertificateInvalidError
	if !errors.As(err, &invalid) || invalid.Reason != x509.IncompatibleUsage {
		return err
	}
	return fmt.Errorf("a node's certificate must allow server and client use, but lacks %s: %w", usage, err)
}

// latestExpiry returns the time from which none of the chains is valid.
func latestExpiry(chains [][]*x509.Certificate) (last time.Time) {
	for _, chain := range chains {
		if end := earliestExpiry(chain); end.After(last) {
			last = end
		}
	}
	return last
}

func earliestExpiry(chain []*x509.Certificate) time.Time {
	end := chain[0].NotAfter
	for _, c := range chain {
		if c.NotAfter.Before(end) {
			end = c.NotAfter
		}
	}
	return end
}

func intermediates(chain [][]byte) *x509.CertPool {
	pool := x509.NewCertPool()
	for _, der := range chain {
		if c, err := x509.ParseCertificate(der); err == nil {
			pool.AddCert(c)
		}
	}
	return pool
}

// isNamed reports whether names include the node n. If n has no id, any node of its role matches.
func isNamed(names certs.Names, n certs.Node) bool {
	if n.ID == "" {
		return names.HasRole(n.Role)
	}
	return names.RoleOf(n.ID) == n.Role
}
