package gossip

import (
	"math/rand/v2"
	"net"
	"net/netip"

	"paxos/paxos"
)

// Ping sends one small packet to a random other live process with the role, and reports whether that process answers in
// time. A member's state may be seconds old, but this result is current.
func (g *Gossip) Ping(role paxos.RoleName) bool {
	var others []process
	for _, p := range g.table.sorted() {
		if p.meta.Role == role && p.state.live() && p.address != g.address {
			others = append(others, p)
		}
	}
	if len(others) == 0 {
		return false
	}
	other := others[rand.N(len(others))] // #nosec G404 -- the choice needs no secret
	address, err := netip.ParseAddrPort(other.address)
	if err == nil {
		_, err = g.list.Ping(other.name, net.UDPAddrFromAddrPort(address))
	}
	return err == nil
}
