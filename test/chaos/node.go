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

	secure   bool    // it speaks TLS
	mistaken *launch // the settings of its next start, if they are wrong
	// neighbours are the other nodes of a machine. They can be asked, but have no host or process of their own.
	neighbours []*node

	// claim is held by whoever breaks, starts or retires the node. The nemesis holds it for as long as a fault lasts.
	claim   sync.Mutex
	retired bool // under claim: its host may be another node's by now
}

// tryClaim claims the node, unless somebody else has, or it is retired.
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
