package assembly

import (
	"cmp"
	"slices"
	"sync/atomic"

	"paxos/gossip"
	"paxos/internal/node/config"
	"paxos/paxos"
)

// book resolves node addresses, from the fixed addresses of --peers and from gossip. It implements transport.Resolver.
type book struct {
	seeds  *paxos.Configuration
	known  func() *paxos.Configuration
	fixed  map[paxos.NodeID]string
	gossip atomic.Pointer[gossip.Gossip]
	never  chan struct{}
}

func newBook(s *config.Settings, fixed map[paxos.NodeID]string, known func() *paxos.Configuration) *book {
	return &book{seeds: s.Seeds().Unformed(), known: known, fixed: fixed, never: make(chan struct{})}
}

func (b *book) use(g *gossip.Gossip) { b.gossip.Store(g) }

// Addresses returns fixed addresses first. A process among another cluster's processes must not contact the nodes that
// gossip finds.
func (b *book) Addresses(id paxos.NodeID) []string {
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

// RoleOf asks the configuration, or the seeds until one is known, and then gossip. A node that gossip calls
// dead keeps its role, because it may only be cut off.
func (b *book) RoleOf(id paxos.NodeID) paxos.RoleName {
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
func (b *book) Changed() <-chan struct{} {
	if g := b.gossip.Load(); g != nil {
		return g.Changed()
	}
	return b.never
}
