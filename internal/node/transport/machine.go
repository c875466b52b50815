package transport

import (
	"sync"

	"paxos/paxos"
)

// Machine holds the state that the hubs of one process share. The zero value is ready to use.
//
// Two such hubs open an ordinary stream, which is checked, exchanges versions and ends like any other. But they pass
// their messages in memory. A message uses the stream only if the receiver's inbox is full, and later messages may then
// overtake it. The stream's queue is bounded and never blocks the sender.
type Machine struct {
	mu   sync.Mutex
	hubs map[paxos.NodeID]*Hub
	sent sentBodies
}

// Join makes h one of the machine's hubs, until Leave. Call it before the first Send. offer delivers a message from the
// same process to h's node if it can do so without blocking, and reports whether it did.
func (m *Machine) Join(h *Hub, offer func(paxos.Envelope) bool) {
	h.machine, h.offer = m, offer
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.hubs == nil {
		m.hubs = map[paxos.NodeID]*Hub{}
	}
	m.hubs[h.self] = h
}

// Leave removes h. Otherwise h's offer would keep the whole stopped node in memory.
func (m *Machine) Leave(h *Hub) {
	m.mu.Lock()
	defer m.mu.Unlock()
	delete(m.hubs, h.self)
}

// hubOf returns the hub of a stream's peer, or nil if the peer is another process.
func (m *Machine) hubOf(s *stream) *Hub {
	if m == nil {
		return nil
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	if h := m.hubs[s.Peer]; h != nil && h.start == s.Start {
		return h
	}
	return nil
}
