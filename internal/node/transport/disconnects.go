package transport

import (
	"context"
	"errors"
	"net"
	"sync"
	"syscall"
	"time"

	"paxos/paxos"
)

// A proposer whose stream ended is dialled up to maxProbes times; the first pause is probePause, and each is twice the
// one before. A process that is killed closes its streams and its port one after the other, so one probe is not enough.
const (
	maxProbes  = 4
	probePause = 20 * time.Millisecond
)

// disconnects finds out whether proposers whose streams ended are down. Only a port that refuses connections says so: a
// host that is cut off, down or overloaded does not answer, and may lead on.
type disconnects struct {
	mu    sync.Mutex
	ended map[paxos.NodeID]int // streams that ended since the probes began
	down  func(paxos.NodeID)   // nil if it is of no use to this node
}

// OnProposerDown sets the function that is called when no process listens any more where a proposer was, before the
// first Send. It may wait.
func (h *Hub) OnProposerDown(down func(paxos.NodeID)) { h.disconnects.down = down }

// streamEnded begins to probe a proposer, unless that is being done. Its caller is a goroutine that Close waits for.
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

// probe begins again if another stream has ended meanwhile: it may have been the last one.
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

// isDown reports whether a node has no stream, and refuses connections at every address.
func (h *Hub) isDown(peer paxos.NodeID) bool {
	for n := range maxProbes {
		if n > 0 && !h.pause(probePause<<(n-1)) {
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

// pause reports false if the hub closes meanwhile.
func (h *Hub) pause(d time.Duration) bool {
	select {
	case <-time.After(d):
		return true
	case <-h.ctx.Done():
		return false
	}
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
		if !refusesConnection(h.ctx, address) {
			return false
		}
	}
	return len(addresses) > 0
}

func refusesConnection(ctx context.Context, address string) bool {
	conn, err := (&net.Dialer{Timeout: dialTimeout}).DialContext(ctx, "tcp", address)
	if err == nil {
		_ = conn.Close()
	}
	return errors.Is(err, syscall.ECONNREFUSED)
}
