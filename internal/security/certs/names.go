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
// Each part is escaped as in a URL's path. CLUSTER is the value of --cluster-name. A certificate may have several such
// URIs, because one machine runs several nodes.
const Scheme = "paxos"

const operatorRole = "operator"

// Node is a node that a certificate names.
type Node struct {
	Role paxos.RoleName
	ID   paxos.NodeID
}

// Names holds the identities that a certificate names in one cluster. The zero value stands for a connection without a
// certificate.
type Names struct {
	Nodes    []Node
	Operator string // "" unless it is an operator's certificate
	// User is a user of the store: the certificate's common name. It is "" if the certificate names a node or an
	// operator of any cluster.
	User string
	// Stamp is zero unless User is set.
	Stamp Stamp
}

// NamesIn returns the identities that a certificate names in a cluster.
func NamesIn(c *x509.Certificate, cluster string) Names {
	var names Names
	hasScheme := false
	for _, uri := range c.URIs {
		if uri.Scheme != Scheme {
			continue
		}
		hasScheme = true
		uriCluster, role, name, ok := splitURI(uri)
		switch {
		case !ok || uriCluster != cluster:
		case role == operatorRole:
			names.Operator = name
		default:
			names.Nodes = append(names.Nodes, Node{paxos.RoleName(role), paxos.NodeID(name)})
		}
	}
	if !hasScheme {
		names.User = c.Subject.CommonName
	}
	if names.User != "" && c.SerialNumber != nil { // a template has no stamp
		names.Stamp = stampOf(c)
	}
	return names
}

func splitURI(uri *url.URL) (cluster, role, name string, ok bool) {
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

// URI returns the URI that names the node in a certificate.
func (n Node) URI(cluster string) *url.URL { return uriOf(cluster, string(n.Role), string(n.ID)) }

// OperatorURI returns the URI that names an operator in a certificate.
func OperatorURI(cluster, name string) *url.URL { return uriOf(cluster, operatorRole, name) }

// IsZero reports whether there is no certificate, or it names nobody.
func (n Names) IsZero() bool { return len(n.Nodes) == 0 && n.Operator == "" && n.User == "" }

// HasRole reports whether the certificate names a node of this role.
func (n Names) HasRole(role paxos.RoleName) bool {
	return slices.ContainsFunc(n.Nodes, func(node Node) bool { return node.Role == role })
}

// RoleOf returns the role of the node id, or "" if the certificate does not name that node.
func (n Names) RoleOf(id paxos.NodeID) paxos.RoleName {
	for _, node := range n.Nodes {
		if node.ID == id {
			return node.Role
		}
	}
	return ""
}
