package certs

import (
	"crypto/x509"
	"net/url"
	"slices"
	"strings"

	"paxos/paxos"
)

// Scheme begins the URIs by which a certificate names nodes and operators:
//
//	paxos:CLUSTER/ROLE/NODE       paxos:paxos/acceptor/acceptor1
//	paxos:CLUSTER/operator/NAME   paxos:paxos/operator/alice
//
// Each part is escaped as in a URL's path. The cluster is what --cluster-name says. A
// certificate may have several of them: one machine may run several nodes.
const Scheme = "paxos"

const operatorRole = "operator"

// Node is a node that a certificate speaks for.
type Node struct {
	Role paxos.RoleName
	ID   paxos.NodeID
}

// Names are those for whom a certificate speaks in one cluster. The zero value is
// that of a connection without a certificate.
type Names struct {
	Nodes    []Node
	Operator string // "" if it is no operator's
	// User is the user of the store whose certificate it is: its common name, unless
	// it names a node or an operator of any cluster.
	User string
}

// NamesIn gives for whom a certificate speaks in a cluster.
func NamesIn(c *x509.Certificate, cluster string) Names {
	var names Names
	ours := false
	for _, uri := range c.URIs {
		if uri.Scheme != Scheme {
			continue
		}
		ours = true
		where, role, name, ok := parts(uri)
		switch {
		case !ok || where != cluster:
		case role == operatorRole:
			names.Operator = name
		default:
			names.Nodes = append(names.Nodes, Node{paxos.RoleName(role), paxos.NodeID(name)})
		}
	}
	if !ours {
		names.User = c.Subject.CommonName
	}
	return names
}

func parts(uri *url.URL) (cluster, role, name string, ok bool) {
	list := strings.Split(uri.Opaque, "/")
	if len(list) != 3 {
		return "", "", "", false
	}
	for i, escaped := range list {
		text, err := url.PathUnescape(escaped)
		if err != nil || text == "" {
			return "", "", "", false
		}
		list[i] = text
	}
	return list[0], list[1], list[2], true
}

func uriOf(cluster, role, name string) *url.URL {
	return &url.URL{Scheme: Scheme,
		Opaque: url.PathEscape(cluster) + "/" + url.PathEscape(role) + "/" + url.PathEscape(name)}
}

// URI names the node in a certificate.
func (n Node) URI(cluster string) *url.URL { return uriOf(cluster, string(n.Role), string(n.ID)) }

// OperatorURI names an operator in a certificate.
func OperatorURI(cluster, name string) *url.URL { return uriOf(cluster, operatorRole, name) }

// IsZero reports whether there is no certificate, or it speaks for nobody.
func (n Names) IsZero() bool { return len(n.Nodes) == 0 && n.Operator == "" && n.User == "" }

// HasRole reports whether the certificate speaks for a node of this role.
func (n Names) HasRole(role paxos.RoleName) bool {
	return slices.ContainsFunc(n.Nodes, func(one Node) bool { return one.Role == role })
}

// RoleOf gives the role of a node for which the certificate speaks, "" if it does not.
func (n Names) RoleOf(id paxos.NodeID) paxos.RoleName {
	for _, one := range n.Nodes {
		if one.ID == id {
			return one.Role
		}
	}
	return ""
}
