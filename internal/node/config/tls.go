package config

import (
	"fmt"

	"github.com/spf13/pflag"

	"paxos/internal/security/certs"
	"paxos/internal/security/tlsnet"
)

// TLS holds a node's TLS settings. If no files are set, the node does not use TLS.
type TLS struct {
	tlsnet.Files
	Require tlsnet.Requirement // this node's flag; "" without files
	// Policy has the requirement of the whole cluster. It is set when a node with files starts.
	Policy *tlsnet.Policy
}

func (t *TLS) flags(set *pflag.FlagSet) {
	FileVar(set, &t.Certificate, "tls-cert", "file with this node's certificate in PEM; with --tls-key and "+
		"--tls-ca it turns TLS on, and all three are read again when they change")
	FileVar(set, &t.Key, "tls-key", "file with the certificate's key in PEM")
	FileVar(set, &t.Authorities, "tls-ca", "file with the trusted certificate authorities in PEM")
	set.StringVar((*string)(&t.Require), "tls-require", "", "who must use TLS, at every node: "+
		"all (the default with --tls-cert), nodes (but not users), or none (while a cluster moves to TLS); "+
		"certificates is all, and gives keys only to callers with a certificate")
}

// On reports whether the node has a certificate.
func (t *TLS) On() bool { return t.Certificate != "" }

// Enforced returns the requirement now in force: the cluster's, which is at least Require.
func (t *TLS) Enforced() tlsnet.Requirement {
	if t.Policy == nil {
		return t.Require
	}
	return t.Policy.Required()
}

// ForNodes reports whether nodes and operators need certificates.
func (t *TLS) ForNodes() bool { return t.On() && t.Enforced() != tlsnet.RequireNone }

// ForAll reports whether all callers must use TLS.
func (t *TLS) ForAll() bool { return t.On() && t.Enforced().Exceeds(tlsnet.RequireNodes) }

// NeedsCertificate reports whether only callers with a certificate may access the store's keys.
func (t *TLS) NeedsCertificate() bool { return t.On() && t.Enforced() == tlsnet.RequireCertificates }

// Owner returns the identity that this node's certificate must name.
func (s *Settings) Owner() tlsnet.Owner {
	return tlsnet.Owner{Node: certs.Node{Role: s.Role, ID: s.ID}, Cluster: s.Name}
}

func (s *Settings) checkTLS() error {
	t := &s.TLS
	given := 0
	for _, file := range []string{t.Certificate, t.Key, t.Authorities} {
		if file != "" {
			given++
		}
	}
	switch {
	case given == 0 && t.Require != "":
		return fmt.Errorf("--tls-require: %q needs --tls-cert, --tls-key and --tls-ca", t.Require)
	case given == 0:
		return nil
	case given < 3:
		return fmt.Errorf("--tls-cert, --tls-key and --tls-ca: set all three or none, not %d",
			given)
	case t.Require == "":
		t.Require = tlsnet.RequireAll
	case !t.ForAll() && t.Require != tlsnet.RequireNodes && t.Require != tlsnet.RequireNone:
		return fmt.Errorf("--tls-require: %q is not one of certificates, all, nodes, none", t.Require)
	}
	return t.Check(s.Owner())
}
