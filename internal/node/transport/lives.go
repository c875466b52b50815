package transport

import (
	"encoding/json"
	"fmt"
	"net/http"
	"slices"
	"sync"

	"paxos/paxos"
)

// A life is a disk's counts of starts and records, which reveal a clone: a disk that was copied or rolled back. An
// acceptor's handshake reports the lives that its process has seen. Each value of these headers is the JSON of a
// paxos.Remembered. Only release 7 sends HeaderOtherLives, for the disks of other machines than the receiver's.
const (
	HeaderLife       = "Paxos-Life"
	HeaderOtherLives = "Paxos-Other-Lives"
)

// LifeStore holds the lives of the acceptors' disks, as a process has seen them. The zero value is ready to use, and
// any goroutine may use it.
type LifeStore struct {
	mu    sync.Mutex
	lives paxos.Lives
}

// Hear records the Life in a message that a node of this process has received, if c lists the sender's disk.
func (m *LifeStore) Hear(e paxos.Envelope, c *paxos.Configuration) {
	store, life := paxos.LifeIn(e.Message)
	if disk := (paxos.StoreOf{Acceptor: e.From, Store: store}); life.Starts > 0 && c != nil && c.Lists(disk) {
		m.Remember(paxos.Remembered{Disk: disk, Life: life})
	}
}

// Remember records a life that was seen earlier, or by another node.
func (m *LifeStore) Remember(r paxos.Remembered) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.lives.Remember(r)
}

// All returns all recorded lives.
func (m *LifeStore) All() []paxos.Remembered {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.lives.All()
}

// setLifeHeaders adds the lives in h.Memory to the header of a handshake.
func (h *Hub) setLifeHeaders(header http.Header) {
	if h.Memory == nil {
		return
	}
	for _, r := range h.Memory.All() {
		if r.Disk.Acceptor == h.self {
			continue // the acceptor's own messages carry its life
		}
		text, _ := json.Marshal(r) // numbers and strings always encode
		header.Add(HeaderLife, string(text))
	}
}

// ReceiveLives passes the lives in an acceptor's handshake to this node. Call it before the stream carries any message.
// role is the role in the peer's certificate, or "" without TLS.
func (h *Hub) ReceiveLives(role paxos.RoleName, header http.Header) error {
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
