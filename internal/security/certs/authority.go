package certs

import (
	"cmp"
	"crypto"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"crypto/x509/pkix"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"net/url"
	"regexp"
	"slices"
	"strings"
	"time"
	"unicode"
	"unicode/utf8"

	"paxos/paxos"
)

// clockSkew is how far a new certificate is backdated, so that a host whose clock is behind accepts it at once.
const clockSkew = time.Hour

// maxNameLength is the maximum length of a common name, in characters (RFC 5280, appendix A.1).
const maxNameLength = 64

// Authority signs certificates.
type Authority struct {
	Certificate *x509.Certificate
	key         crypto.Signer
}

// NewKey generates a private key for an authority or a certificate.
func NewKey() (crypto.Signer, error) { return ecdsa.GenerateKey(elliptic.P256(), rand.Reader) }

// NewAuthority creates a self-signed authority for a cluster.
func NewAuthority(cluster string, key crypto.Signer, valid time.Duration) (*Authority, error) {
	if err := CheckName("cluster", cluster); err != nil {
		return nil, err
	}
	template := &x509.Certificate{
		IsCA:                  true,
		BasicConstraintsValid: true,
		MaxPathLenZero:        true,
		KeyUsage:              x509.KeyUsageCertSign,
		URIs:                  []*url.URL{clusterURI(cluster)},
	}
	// A random suffix lets people tell two authorities of one cluster apart.
	template.Subject.CommonName = "paxos authority " + strings.ToLower(rand.Text()[:6])
	self := &Authority{template, key}
	signed, err := self.Sign(template, key.Public(), valid)
	return &Authority{signed, key}, err
}

// DefaultCluster is the default of --cluster-name.
const DefaultCluster = "paxos"

// Cluster returns the cluster named in the certificate of an authority, a node or an operator, or "" if there is none.
func Cluster(c *x509.Certificate) string {
	for _, uri := range c.URIs {
		first, _, _ := strings.Cut(uri.Opaque, "/")
		if name, err := url.PathUnescape(first); uri.Scheme == Scheme && err == nil {
			return name
		}
	}
	return ""
}

func clusterURI(cluster string) *url.URL {
	return &url.URL{Scheme: Scheme, Opaque: url.PathEscape(cluster)}
}

// Sign creates a certificate for a public key, from a template of this package. The certificate expires no later than
// its authority.
func (a *Authority) Sign(template *x509.Certificate, public crypto.PublicKey, valid time.Duration) (*x509.Certificate,
	error) {
	now := time.Now()
	filled := *template
	filled.SerialNumber = cmp.Or(template.SerialNumber, serialAt(now))
	filled.NotBefore, filled.NotAfter = now.Add(-clockSkew), now.Add(valid)
	if end := a.Certificate.NotAfter; !end.IsZero() && filled.NotAfter.After(end) {
		filled.NotAfter = end
	}
	if now.After(filled.NotAfter) {
		return nil, fmt.Errorf("the authority %q expired at %v",
			a.Certificate.Subject.CommonName, a.Certificate.NotAfter)
	}
	raw, err := x509.CreateCertificate(rand.Reader, &filled, a.Certificate, public, a.key)
	if err != nil {
		return nil, err
	}
	return x509.ParseCertificate(raw)
}

// ForNodes returns a template for the certificate of nodes, which use it both as servers and as clients. hosts are the
// DNS names and IP addresses at which users reach the nodes.
func ForNodes(cluster string, nodes []Node, hosts []string) (*x509.Certificate, error) {
	if err := CheckName("cluster", cluster); err != nil {
		return nil, err
	}
	if len(nodes) == 0 {
		return nil, errors.New("the certificate names no node")
	}
	template := leafTemplate(string(nodes[0].ID), x509.ExtKeyUsageServerAuth, x509.ExtKeyUsageClientAuth)
	for _, n := range nodes {
		if !slices.Contains(Roles, n.Role) {
			return nil, fmt.Errorf("%q is not a node role", string(n.Role))
		}
		if err := paxos.CheckNodeID(n.ID); err != nil {
			return nil, err
		}
		template.URIs = append(template.URIs, n.URI(cluster))
	}
	for _, host := range hosts {
		address, err := netip.ParseAddr(host)
		switch {
		case err == nil && address.Zone() == "":
			template.IPAddresses = append(template.IPAddresses, net.IP(address.AsSlice()))
		case err != nil && isDNSName(host):
			template.DNSNames = append(template.DNSNames, host)
		default:
			return nil, fmt.Errorf("%q is neither a DNS name nor an IP address", host)
		}
	}
	return template, nil
}

// Roles lists the roles that a node can have.
var Roles = []paxos.RoleName{paxos.ProposerRole, paxos.AcceptorRole, paxos.LearnerRole, paxos.ClientRole}

// LocalHosts are the hosts at which users reach a node on their own computer, or through a port-forward.
var LocalHosts = []string{"localhost", "127.0.0.1", "::1"}

// dnsName matches a DNS name that a certificate can have. The first label may be a wildcard.
var dnsName = regexp.MustCompile(`^(\*\.)?[A-Za-z0-9_]([A-Za-z0-9_-]*[A-Za-z0-9_])?(\.[A-Za-z0-9_]([A-Za-z0-9_-]*[A-Za-z0-9_])?)*$`)

func isDNSName(host string) bool {
	last := host[strings.LastIndex(host, ".")+1:]
	// The last label must not be numeric, so that 10.0.0 is refused.
	return len(host) <= 253 && dnsName.MatchString(host) && strings.Trim(last, "0123456789") != ""
}

// ForOperator returns a template for an operator's certificate.
func ForOperator(cluster, name string) (*x509.Certificate, error) {
	if err := errors.Join(CheckName("cluster", cluster), CheckName("operator", name)); err != nil {
		return nil, err
	}
	template := leafTemplate(name, x509.ExtKeyUsageClientAuth)
	template.URIs = []*url.URL{OperatorURI(cluster, name)}
	return template, nil
}

// ForUser returns a template for the certificate of a user of the store.
func ForUser(name string) (*x509.Certificate, error) {
	return leafTemplate(name, x509.ExtKeyUsageClientAuth), CheckName("user", name)
}

func leafTemplate(name string, usage ...x509.ExtKeyUsage) *x509.Certificate {
	return &x509.Certificate{
		Subject:               pkix.Name{CommonName: name},
		KeyUsage:              x509.KeyUsageDigitalSignature,
		ExtKeyUsage:           usage,
		BasicConstraintsValid: true,
	}
}

// RenewalTemplate returns a template for a new certificate with the same names and usages as old.
func RenewalTemplate(old *x509.Certificate) *x509.Certificate {
	return &x509.Certificate{
		RawSubject:            old.RawSubject,
		EmailAddresses:        old.EmailAddresses,
		KeyUsage:              old.KeyUsage,
		ExtKeyUsage:           old.ExtKeyUsage,
		BasicConstraintsValid: true,
		URIs:                  old.URIs,
		DNSNames:              old.DNSNames,
		IPAddresses:           old.IPAddresses,
	}
}

// CheckName validates the name of a cluster, a user or an operator. what names that kind, for the error.
func CheckName(what, name string) error {
	switch {
	case name == "":
		return fmt.Errorf("the name of the %s is empty", what)
	case !utf8.ValidString(name) || strings.ContainsFunc(name, func(r rune) bool { return !unicode.IsPrint(r) }):
		return fmt.Errorf("the name of the %s, %q, has characters that cannot be printed", what, name)
	case utf8.RuneCountInString(name) > maxNameLength:
		return fmt.Errorf("the name of the %s has %d characters: a certificate allows %d",
			what, utf8.RuneCountInString(name), maxNameLength)
	}
	return nil
}

// OfMachine returns the nodes that a machine's certificate names.
func OfMachine(name string) (nodes []Node) {
	for _, role := range paxos.Roles() {
		nodes = append(nodes, Node{Role: role, ID: paxos.NodeOf(name, role)})
	}
	return nodes
}
