// Package access decides from the settings of its nodes whether a new cluster is closed, so that callers need
// credentials, or open to anybody. An existing cluster keeps the mode with which it was created.
//
// The package does not check callers: internal/node/routes and internal/store do.
package access

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"paxos/paxos"
)

// Mode is the kind of access that a node's settings would give a new cluster.
type Mode string

// Users and Certificates make a closed cluster. Insecure and Loopback make an open cluster. Exposed means that other
// hosts can reach an unprotected port, and no cluster is created with such a node.
const (
	Users        Mode = "users"        // TLS and a gossip key
	Certificates Mode = "certificates" // the same, and --tls-require certificates
	Insecure     Mode = "insecure"     // --insecure
	Loopback     Mode = "loopback"     // no other host reaches a port
	Exposed      Mode = "exposed"
)

// IsClosed reports whether a cluster of such nodes refuses callers without credentials.
func (m Mode) IsClosed() bool { return m == Users || m == Certificates }

// Advice describes the two remedies for an error of CheckNewCluster.
func Advice(isReplica bool) string {
	if isReplica {
		return "give all replicas Config.TLSCert, TLSKey, TLSAuthority and GossipKey, or else Config.Insecure"
	}
	return "start all nodes with TLS and a gossip key (see paxosctl certs), or else all with --insecure " +
		"(PAXOS_INSECURE=true)"
}

// CheckNewCluster reports whether a cluster of these nodes is closed. It returns an error unless all nodes close it, or
// all are on loopback or have --insecure. It ignores nodes of the previous release, which report no Mode.
func CheckNewCluster(nodes map[paxos.NodeID]Mode) (isClosed bool, _ error) {
	var closed, open, exposed []string
	for _, id := range slices.Sorted(maps.Keys(nodes)) {
		process := []string{string(id)}
		if machine := id.Machine(); machine != "" {
			process[0] = machine
		}
		switch mode := nodes[id]; {
		case mode.IsClosed():
			closed = paxos.Union(closed, process)
		case mode == Exposed:
			exposed = paxos.Union(exposed, process)
		case mode != "":
			open = paxos.Union(open, process)
		}
	}
	switch {
	case len(closed) > 0 && len(open)+len(exposed) > 0:
		return false, fmt.Errorf("the new cluster would be closed at %s, but open to anybody at %s",
			strings.Join(closed, ", "), strings.Join(paxos.Union(exposed, open), ", "))
	case len(exposed) > 0:
		return false, fmt.Errorf("other hosts can reach %s, and without TLS and a gossip key they could read and "+
			"change all data of the new cluster", strings.Join(exposed, ", "))
	}
	return len(closed) > 0, nil
}
