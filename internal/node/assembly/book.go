package assembly

import (
	"cmp"
	"slices"
	"sync/atomic"

	"paxos/gossip"
	"paxos/internal/node/config"
	"paxos/paxos"
)

// addressBook resolves node addresses, from the fixed addresses of --peers and from gossip. It implements
// transport.Resolver.
type addressBook struct {
	seeds       *paxos.Configuration
	known       func() *paxos.Configuration
	fixed       map[paxos.NodeID]string
	gossip      atomic.Pointer[gossip.Gossip]
	neverClosed chan struct{}
}

func newAddressBook(s *config.Settings, fixed map[paxos.NodeID]string, known func() *paxos.Configuration) *addressBook {
	return &addressBook{seeds: s.Seeds().Unformed(), known: known, fixed: fixed, neverClosed: make(chan struct{})}
}

func (b *addressBook) setGossip(g *gossip.Gossip) { b.gossip.Store(g) }

// Addresses returns the addresses of a node, the fixed address first. If gossip has found that this process is among
// another cluster's processes, the addresses from gossip are left out.
func (b *addressBook) Addresses(id paxos.NodeID) []string {
	var list []string
	if fixed, ok := b.fixed[id]; ok {
		list = append(list, fixed)
	}
	if g := b.gossip.Load(); g != nil && !g.AmongStrangers() {
		for _, address := range g.Addresses(id) {
			if !slices.Contains(list, address) {
				list = append(list, address)
			}
		}
	}
	return list
}

// RoleOf looks id up in the configuration, or in the seeds until a configuration is known, and then in gossip. A node
// that gossip considers dead keeps its role, because it may only be cut off.
func (b *addressBook) RoleOf(id paxos.NodeID) paxos.RoleName {
	c := cmp.Or(b.known(), b.seeds)
	switch {
	case slices.Contains(c.ListedAcceptors(), id):
		return paxos.AcceptorRole
	case c.ListsLearner(id):
		return paxos.LearnerRole
	}
	if g := b.gossip.Load(); g != nil {
		return g.RoleOf(id)
	}
	return ""
}

// Changed returns a channel that is closed at gossip's next change.
func (b *addressBook) Changed() <-chan struct{} {
	if g := b.gossip.Load(); g != nil {
		return g.Changed()
	}
	return b.neverClosed
}
