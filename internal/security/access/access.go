// Package access names the modes that a node's settings can have, and decides from them whether a new cluster is
// closed, so that callers need credentials, or open.
//
// The package does not check a node's start, which config.Settings.CheckExposure does. Nor does it check callers:
// internal/node/routes and internal/store do.
package access

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"paxos/paxos"
)

// Mode says what keeps other hosts from a running node's data.
type Mode string

// Users and Certificates make a closed cluster. Insecure and Loopback make an open cluster.
const (
	Users        Mode = "users"        // TLS and a gossip key
	Certificates Mode = "certificates" // the same, and --tls-require certificates
	Insecure     Mode = "insecure"     // --insecure
	Loopback     Mode = "loopback"     // no other host reaches a port
)

// IsClosed reports whether a cluster of such nodes refuses callers without credentials.
func (m Mode) IsClosed() bool { return m == Users || m == Certificates }

// Advice describes the two remedies for a node that is exposed, and for an error of CheckNewCluster.
func Advice(isReplica bool) string {
	if isReplica {
		return "give all replicas Config.TLSCert, TLSKey, TLSAuthority and GossipKey, or else Config.Insecure"
	}
	return "start all nodes with TLS and a gossip key (see paxosctl certs), or else all with --insecure " +
		"(PAXOS_INSECURE=true)"
}

// UsersAdvice describes the two remedies for a node that needs users, in a cluster that has none.
const UsersAdvice = "give each program a user, and run paxosctl auth enable --add-root as an operator; or else keep " +
	"the cluster open to anybody: start all nodes with --insecure (PAXOS_INSECURE=true)"

// CheckNewCluster reports whether a cluster of these nodes is closed. It fails if only some of them close it.
func CheckNewCluster(nodes map[paxos.NodeID]Mode) (isClosed bool, _ error) {
	var closed, open []string
	for _, id := range slices.Sorted(maps.Keys(nodes)) {
		process := []string{cmp.Or(id.Machine(), string(id))}
		if nodes[id].IsClosed() {
			closed = paxos.Union(closed, process)
		} else {
			open = paxos.Union(open, process)
		}
	}
	if len(closed) > 0 && len(open) > 0 {
		return false, fmt.Errorf("the new cluster would be closed at %s, but open to anybody at %s",
			strings.Join(closed, ", "), strings.Join(open, ", "))
	}
	return len(closed) > 0, nil
}
