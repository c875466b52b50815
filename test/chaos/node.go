//go:build linux

package chaos

import (
	"sync"

	"paxos/internal/cluster/local"
	"paxos/test/support/harness"
)

// node is one process of the cluster, running or not. A machine is represented by its client service.
type node struct {
	local.Node
	*host
	harness.Process

	secure      bool          // it speaks TLS
	wrongConfig *launchConfig // the settings of its next start, if they are wrong
	// otherRoles are the other nodes of a machine. They answer requests, but have no host or process of their own.
	otherRoles []*node

	// claim must be held to break, start or retire the node. The fault injector holds it for as long as a fault lasts.
	claim   sync.Mutex
	retired bool // killed for good; guarded by claim; if set, the host may belong to another node
}

// tryClaim locks claim, unless it is already locked or the node is retired.
func (n *node) tryClaim() bool {
	if !n.claim.TryLock() {
		return false
	}
	if n.retired {
		n.claim.Unlock()
		return false
	}
	return true
}
