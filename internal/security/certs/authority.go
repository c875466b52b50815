package certs

import (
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

// clockDifference is by how much the clocks of two machines may differ while a new
// certificate is to be taken at once.
const clockDifference = time.Hour

// mostNameCharacters is how long a common name can be (RFC 5280, appendix A.1).
const mostNameCharacters = 64

// Authority signs certificates.
type Authority struct {
	Certificate *x509.Certificate
	key         crypto.Signer
}

// NewKey makes the key of an authority or of a certificate.
func NewKey() (crypto.Signer, error) { return ecdsa.GenerateKey(elliptic.P256(), rand.Reader) }

// NewAuthority makes the authority of a cluster, which signs itself.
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
	// Two authorities of one cluster have two names, by which people tell them apart.
	template.Subject.CommonName = "paxos authority " + strings.ToLower(rand.Text()[:6])
	own := &Authority{template, key}
	signed, err := own.Sign(template, key.Public(), valid)
	return &Authority{signed, key}, err
}

// DefaultCluster is what --cluster-name says if it is not given.
const DefaultCluster = "paxos"

// Cluster is the cluster that a certificate of an authority, a node or an operator is
// for, "" if it does not say.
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

// Sign makes a certificate from a template of this package for a public key. It ends
// with its authority at the latest.
func (a *Authority) Sign(template *x509.Certificate, public crypto.PublicKey, valid time.Duration) (*x509.Certificate,
	error) {
	now := time.Now()
	whole := *template
	whole.SerialNumber = nil // a random one
	whole.NotBefore, whole.NotAfter = now.Add(-clockDifference), now.Add(valid)
	if end := a.Certificate.NotAfter; !end.IsZero() && whole.NotAfter.After(end) {
		whole.NotAfter = end
	}
	if now.After(whole.NotAfter) {
		return nil, fmt.Errorf("the authority %q expired at %v",
			a.Certificate.Subject.CommonName, a.Certificate.NotAfter)
	}
	raw, err := x509.CreateCertificate(rand.Reader, &whole, a.Certificate, public, a.key)
	if err != nil {
		return nil, err
	}
	return x509.ParseCertificate(raw)
}

// ForNodes is the template of the certificate of nodes, which serves and asks. Users
// reach them at hosts: DNS names and addresses.
func ForNodes(cluster string, nodes []Node, hosts []string) (*x509.Certificate, error) {
	if err := CheckName("cluster", cluster); err != nil {
		return nil, err
	}
	if len(nodes) == 0 {
		return nil, errors.New("the certificate names no node")
	}
	template := leaf(string(nodes[0].ID), x509.ExtKeyUsageServerAuth, x509.ExtKeyUsageClientAuth)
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

// Roles are those of nodes.
var Roles = []paxos.RoleName{paxos.ProposerRole, paxos.AcceptorRole, paxos.LearnerRole, paxos.ClientRole}

// LocalHosts are where users reach a node on their own machine, or through a port-forward.
var LocalHosts = []string{"localhost", "127.0.0.1", "::1"}

// dnsName is one that a certificate can have; the first label may stand for any.
var dnsName = regexp.MustCompile(`^(\*\.)?[A-Za-z0-9_]([A-Za-z0-9_-]*[A-Za-z0-9_])?(\.[A-Za-z0-9_]([A-Za-z0-9_-]*[A-Za-z0-9_])?)*$`)

func isDNSName(host string) bool {
	last := host[strings.LastIndex(host, ".")+1:]
	return len(host) <= 253 && dnsName.MatchString(host) && strings.Trim(last, "0123456789") != "" // 10.0.0 is none
}

// ForOperator is the template of an operator's certificate.
func ForOperator(cluster, name string) (*x509.Certificate, error) {
	if err := errors.Join(CheckName("cluster", cluster), CheckName("operator", name)); err != nil {
		return nil, err
	}
	template := leaf(name, x509.ExtKeyUsageClientAuth)
	template.URIs = []*url.URL{OperatorURI(cluster, name)}
	return template, nil
}

// ForUser is the template of the certificate of a user of the store.
func ForUser(name string) (*x509.Certificate, error) {
	return leaf(name, x509.ExtKeyUsageClientAuth), CheckName("user", name)
}

func leaf(name string, usage ...x509.ExtKeyUsage) *x509.Certificate {
	return &x509.Certificate{
		Subject:               pkix.Name{CommonName: name},
		KeyUsage:              x509.KeyUsageDigitalSignature,
		ExtKeyUsage:           usage,
		BasicConstraintsValid: true,
	}
}

// Again is the template of a certificate that is there: it gives another one for the
// same names.
func Again(old *x509.Certificate) *x509.Certificate {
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

// CheckName says what is wrong with the name of a cluster, a user or an operator.
func CheckName(what, name string) error {
	switch {
	case name == "":
		return fmt.Errorf("the name of the %s is empty", what)
	case !utf8.ValidString(name) || strings.ContainsFunc(name, func(r rune) bool { return !unicode.IsPrint(r) }):
		return fmt.Errorf("the name of the %s, %q, has characters that cannot be printed", what, name)
	case utf8.RuneCountInString(name) > mostNameCharacters:
		return fmt.Errorf("the name of the %s has %d characters: a certificate allows %d",
			what, utf8.RuneCountInString(name), mostNameCharacters)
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
