package transport

import (
	"encoding/json"
	"fmt"
	"net/http"
	"slices"
	"sync"

	"paxos/paxos"
)

// An acceptor's handshake reports what its process has heard of disks. Each value of these headers is the JSON of a
// paxos.Remembered. HeaderLife has the disks of the receiver's own machine, and the last release reads no other.
const (
	HeaderLife       = "Paxos-Life"
	HeaderOtherLives = "Paxos-Other-Lives"
)

// Memory is what a process knows of the acceptors' disks. The zero value is ready, and any goroutine may use it.
type Memory struct {
	mu    sync.Mutex
	lives paxos.Lives
}

// Hear records the Life in a message that a node of this process has received, if c lists the sender's disk.
func (m *Memory) Hear(e paxos.Envelope, c *paxos.Configuration) {
	store, life := paxos.LifeIn(e.Message)
	if disk := (paxos.StoreOf{Acceptor: e.From, Store: store}); life.Starts > 0 && c != nil && c.Lists(disk) {
		m.Remember(paxos.Remembered{Disk: disk, Life: life})
	}
}

// Remember records what was heard earlier, or by another node.
func (m *Memory) Remember(r paxos.Remembered) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.lives.Remember(r)
}

// All returns what is known.
func (m *Memory) All() []paxos.Remembered {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.lives.All()
}

func (h *Hub) tellLives(peer paxos.NodeID, header http.Header) {
	if h.Memory == nil {
		return
	}
	for _, r := range h.Memory.All() {
		if r.Disk.Acceptor == h.self {
			continue // its own messages say that
		}
		name := HeaderOtherLives
		if peer.Machine() != "" && r.Disk.Acceptor == peer.Neighbour(paxos.AcceptorRole) {
			name = HeaderLife
		}
		text, _ := json.Marshal(r) // numbers and strings always encode
		header.Add(name, string(text))
	}
}

// HearLives passes what an acceptor remembers to this node. Call it before the stream carries any message. role is that
// of the peer's certificate, or "" without TLS.
func (h *Hub) HearLives(role paxos.RoleName, header http.Header) error {
	if h.Remember == nil || role != "" && role != paxos.AcceptorRole {
		return nil
	}
	for _, text := range slices.Concat(header.Values(HeaderLife), header.Values(HeaderOtherLives)) {
		var r paxos.Remembered
		if err := json.Unmarshal([]byte(text), &r); err != nil {
			return fmt.Errorf("header %s or %s: %w", HeaderLife, HeaderOtherLives, err)
		}
		if err := h.Remember(r); err != nil {
			return err
		}
	}
	return nil
}
