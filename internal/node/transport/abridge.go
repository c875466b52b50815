package transport

import (
	"bytes"
	"encoding/binary"
	"hash/crc32"
	"iter"
	"slices"
	"sync"
	"time"

	"paxos/internal/base/budget"
	"paxos/internal/base/tuning"
	"paxos/paxos"
)

// A leader does not send a large command back to the machine from which it came. It abridges the Accept: a stub (length
// and checksum) replaces the body of each such command. The receiving machine restores the bodies before its acceptor
// sees the message. If the machine lacks a body, the message counts as lost. A resent slot is never abridged.

const (
	minAbridgedBytes = 4 << 10 // smaller bodies are sent as they are
	stubBytes        = 8       // no other body in an abridgedFrame has this length
	// abridgePause is how long abridging stays off after a lost message. The peer may have no bodies at all, because
	// separate processes can be named like the nodes of one machine.
	abridgePause = 10 * time.Second
)

// stubOf returns the length and the checksum of a body.
func stubOf(body []byte) []byte {
	return binary.BigEndian.AppendUint64(nil, uint64(len(body))<<32|uint64(crc32.Checksum(body, castagnoli)))
}

// abridge returns m with stubs in place of the bodies that the stream's peer already has: those that came from the
// client service of the peer's machine. It returns m unchanged if the slots were sent before, if the result would still
// exceed minWindow, or if a real body has the length of a stub.
func (s *stream) abridge(m queuedMessage, accept paxos.Accept) queuedMessage {
	if accept.Proposals[0].Slot <= s.highestSlot {
		return m
	}
	s.highestSlot = accept.Proposals[len(accept.Proposals)-1].Slot
	client, size := s.Peer.Neighbour(paxos.ClientRole), m.size
	isKnown := func(c *paxos.Command) bool {
		return len(c.Body) >= minAbridgedBytes && c.Client == client && client != ""
	}
	for c := range commandsOf(accept) {
		if len(c.Body) == stubBytes {
			return m
		} else if isKnown(c) {
			size -= len(c.Body) - stubBytes
		}
	}
	if size == m.size || size > minWindow || time.Since(time.Unix(s.lostAt.Load(), 0)) < abridgePause {
		return m
	}
	accept.Proposals = slices.Clone(accept.Proposals)
	for i := range accept.Proposals {
		accept.Proposals[i].Value.Commands = slices.Clone(accept.Proposals[i].Value.Commands)
	}
	for c := range commandsOf(accept) {
		if isKnown(c) {
			c.Body = stubOf(c.Body)
		}
	}
	m.envelope.Message = accept
	return queuedMessage{envelope: m.envelope, size: size, frame: abridgedFrame}
}

func commandsOf(accept paxos.Accept) iter.Seq[*paxos.Command] {
	return func(yield func(*paxos.Command) bool) {
		for _, p := range accept.Proposals {
			for i := range p.Value.Commands {
				if !yield(&p.Value.Commands[i]) {
					return
				}
			}
		}
	}
}

// sentBodies holds the large bodies that a machine has recently sent to the leader, up to as many bytes as a session
// may have pending. A body stays after it has been restored, because a new leader may propose it again.
type sentBodies struct {
	mu        sync.Mutex
	bodies    map[paxos.CommandName][]byte
	order     []sentBody // oldest first
	freeBytes int64
}

type sentBody struct {
	name  paxos.CommandName
	bytes int64
}

func (b *sentBodies) add(commands []paxos.Command) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.bodies == nil {
		b.bodies, b.freeBytes = map[paxos.CommandName][]byte{}, budget.SharesOf(tuning.Memory()).Session
	}
	for i := range commands {
		if c := &commands[i]; len(c.Body) >= minAbridgedBytes && b.bodies[c.Name()] == nil {
			b.bodies[c.Name()], b.freeBytes = c.Body, b.freeBytes-int64(len(c.Body))
			b.order = append(b.order, sentBody{c.Name(), int64(len(c.Body))})
		}
	}
	for ; b.freeBytes < 0; b.order = b.order[1:] {
		delete(b.bodies, b.order[0].name)
		b.freeBytes += b.order[0].bytes
	}
}

func (b *sentBodies) get(name paxos.CommandName) []byte {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.bodies[name]
}

// restore replaces the stubs in the message of an abridgedFrame, and reports whether it had all their bodies.
func (m *Machine) restore(message paxos.Message) bool {
	accept, ok := message.(paxos.Accept)
	if m == nil || !ok {
		return false
	}
	for c := range commandsOf(accept) {
		if stub := c.Body; len(stub) == stubBytes {
			if c.Body = m.sent.get(c.Name()); !bytes.Equal(stubOf(c.Body), stub) {
				return false
			}
		}
	}
	return true
}
