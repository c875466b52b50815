package transport

import (
	"errors"
	"sync"
	"syscall"
	"time"

	"paxos/internal/base/sleep"
	"paxos/paxos"
)

// When a proposer's stream ends, the hub probes the proposer up to maxProbes times. The pause starts at probePause and
// doubles. One probe is not enough, because a killed process does not close its streams and its port at the same time.
const (
	maxProbes  = 4
	probePause = 20 * time.Millisecond
)

// disconnects detects whether a proposer whose stream has ended is down. Only a refused connection counts as evidence:
// a host that is cut off, down or overloaded does not answer at all, and its proposer may still lead.
//
// The result speeds up elections. Before a proposer campaigns, it waits a random time. If a quorum of acceptors has
// found the leader's port closed, it waits only about a quarter as long.
//
// A firewall can make a live leader's port look closed. High load cannot: when the listen backlog is full, Linux drops
// new connections instead of refusing them, unless tcp_abort_on_overflow is set.
type disconnects struct {
	mu    sync.Mutex
	ended map[paxos.NodeID]int // per proposer, the streams that have ended since probing began
	down  func(paxos.NodeID)   // set by OnProposerDown; nil disables probing
}

// OnProposerDown sets the function that the hub calls when no process listens at a proposer's addresses any more. Call
// it before the first Send. down may block.
func (h *Hub) OnProposerDown(down func(paxos.NodeID)) { h.disconnects.down = down }

// streamEnded starts probing a proposer, unless a probe is running. Call it only in a goroutine that Close waits for.
func (h *Hub) streamEnded(peer paxos.NodeID) {
	d := &h.disconnects
	if d.down == nil || h.ctx.Err() != nil || h.RoleOf(peer) != paxos.ProposerRole {
		return
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.ended == nil {
		d.ended = map[paxos.NodeID]int{}
	}
	if d.ended[peer]++; d.ended[peer] == 1 {
		h.running.Go(func() { h.probe(peer) })
	}
}

// probe reports peer if it is down. It starts over if another stream ends meanwhile, which may have been the last.
func (h *Hub) probe(peer paxos.NodeID) {
	d := &h.disconnects
	for down, ended := false, 0; !down; {
		d.mu.Lock()
		if d.ended[peer] == ended {
			delete(d.ended, peer)
			d.mu.Unlock()
			return
		}
		ended = d.ended[peer]
		d.mu.Unlock()
		down = h.isDown(peer)
	}
	d.mu.Lock()
	delete(d.ended, peer)
	d.mu.Unlock()
	h.log.WithField("peer", string(peer)).Debug("the peer no longer listens")
	d.down(peer)
}

// isDown reports whether a node has no stream and refuses connections at every address.
func (h *Hub) isDown(peer paxos.NodeID) bool {
	for n := range maxProbes {
		if n > 0 && !sleep.For(h.ctx, probePause<<(n-1)) {
			return false
		}
		if h.connected(peer) {
			continue
		}
		if h.refuses(peer) {
			return !h.connected(peer)
		}
	}
	return false
}

// connected reports whether any stream with a node is open.
func (h *Hub) connected(peer paxos.NodeID) bool {
	h.mu.RLock()
	defer h.mu.RUnlock()
	l := h.links[peer]
	return len(h.inbound[peer]) > 0 || l != nil && l.open.Load() != nil
}

// refuses reports whether every known address of a node refuses connections.
func (h *Hub) refuses(peer paxos.NodeID) bool {
	addresses := h.Addresses(peer)
	for _, address := range addresses {
		if !h.refusesConnection(address) {
			return false
		}
	}
	return len(addresses) > 0
}

func (h *Hub) refusesConnection(address string) bool {
	conn, err := h.Dialer.Connect(h.ctx, address)
	if err == nil {
		_ = conn.Close()
	}
	return errors.Is(err, syscall.ECONNREFUSED)
}
