package transport

import (
	"context"
	"crypto/rand"
	"net/http"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/sirupsen/logrus"

	"paxos/internal/security/tlsnet"
	"paxos/paxos"
)

// Resolver locates nodes. Its methods must be safe for concurrent use.
type Resolver interface {
	// Addresses returns the HTTP addresses to try for a node, best first.
	Addresses(paxos.NodeID) []string
	// RoleOf returns a node's role, or "" if the role is unknown.
	RoleOf(paxos.NodeID) paxos.RoleName
	// Changed returns a channel that is closed at the next change.
	Changed() <-chan struct{}
}

// Hub owns all streams of a node. It implements node.Network.
//
// A stream is one open connection to a peer, and carries messages in both directions. A link keeps one outgoing stream
// to a peer open, and queues messages while there is none. The streams that peers have opened are inbound.
type Hub struct {
	Resolver // embedded, so that HTTP requests to other nodes use the same addresses as streams
	// Dialer connects to other nodes. Set it before the first Send.
	Dialer tlsnet.Dialer
	// Protocol is the Upgrade header of the hub's streams. Nodes with different protocols do not connect.
	Protocol string
	// Memory holds the lives (each disk's counts of starts and records) that an acceptor reports in its handshakes.
	// Remember, which may block, passes the lives in a peer's handshake to a proposer or a learner. Each is nil for the
	// other roles. Set them before the first Send.
	Memory   *LifeStore
	Remember func(paxos.Remembered) error

	self   paxos.NodeID
	start  string
	config paxos.Stamp
	log    *logrus.Entry
	handle func(paxos.Envelope) error

	machine *Machine // nil if the process has one node
	offer   func(paxos.Envelope) bool

	mu      sync.RWMutex
	links   map[paxos.NodeID]*link
	inbound map[paxos.NodeID][]*stream
	ctx     context.Context
	stop    context.CancelFunc
	running sync.WaitGroup

	disconnects disconnects
	versions    versions
	cut         atomic.Pointer[[]paxos.NodeID]
	congestedAt atomic.Int64 // when values last came in over a congested link, in Unix nanoseconds

	sending   sync.Mutex
	unflushed []*sendQueue // the queues that the current Send has added to

	// Lost counts the messages that Send drops, not those discarded when a stream fails. Opened counts opened streams.
	Lost, Opened atomic.Uint64
}

// NewHub returns a hub for the node self, whose acceptor configuration is config.
func NewHub(self paxos.NodeID, config paxos.Stamp, resolver Resolver, log *logrus.Entry) *Hub {
	ctx, stop := context.WithCancel(context.Background())
	return &Hub{Resolver: resolver, self: self, start: rand.Text(), config: config, log: log, ctx: ctx, stop: stop,
		Protocol: Protocol, links: map[paxos.NodeID]*link{}, inbound: map[paxos.NodeID][]*stream{},
		versions: versions{reads: map[paxos.NodeID]paxos.Number{}}}
}

// Handle sets the function that receives incoming messages. Call it before the first Send. handle may block. If handle
// returns an error, the stream ends.
func (h *Hub) Handle(handle func(paxos.Envelope) error) { h.handle = handle }

// minSharedBytes is the smallest message whose body is encoded only once for several peers.
const minSharedBytes = 4 << 10

// Send implements node.Network. It never waits for a peer. It flushes each peer's queue once, to save writes.
func (h *Hub) Send(envelopes []paxos.Envelope) {
	h.sending.Lock()
	defer h.sending.Unlock()
	var m queuedMessage
	defer func() { m.shared.release() }()
	for i := range envelopes {
		m.envelope = envelopes[i]
		if message := m.envelope.Message; i == 0 || !sameBody(envelopes[i-1].Message, message) {
			m.shared.release()
			m.size, m.shared = paxos.MessageSize(message), nil
			if m.size >= minSharedBytes && i+1 < len(envelopes) && sameBody(message, envelopes[i+1].Message) {
				m.shared = &sharedBody{}
				m.shared.references.Store(1)
			}
		}
		h.send(m)
	}
	for i, q := range h.unflushed {
		q.flush()
		h.unflushed[i] = nil
	}
	h.unflushed = h.unflushed[:0]
}

// enqueue adds m to q, which Send flushes before it returns.
func (h *Hub) enqueue(q *sendQueue, m queuedMessage) {
	if m.shared != nil {
		m.shared.references.Add(1)
	}
	q.add(m)
	if !slices.Contains(h.unflushed, q) {
		h.unflushed = append(h.unflushed, q)
	}
}

// sendOnStream sends m to the peer of an open stream. A peer in this process is offered m in memory, and gets it
// through the stream only if it cannot take m without blocking. Between machines, the hub remembers the commands of a
// large Propose, and leaves the bodies that the peer already has out of a large Accept (see stream.abridge).
func (h *Hub) sendOnStream(s *stream, m queuedMessage) {
	if s.localHub != nil {
		if s.localHub.offer(m.envelope) {
			return
		}
		if m.envelope.Message.Kind() == paxos.KindPropose {
			s.queue.recordLoss() // a later Propose may overtake this one, and the leader then drops it
		}
	} else if h.machine != nil && m.size > minAbridgedBytes {
		switch message := m.envelope.Message.(type) {
		case paxos.Propose:
			h.machine.sent.add(message.Commands)
		case paxos.Accept:
			m = s.abridge(m, message)
		}
	}
	h.enqueue(s.queue, m)
}

// send routes m to the open streams of its receiver, or queues it on the link to the receiver. If the receiver is cut
// off (see Cut), send drops m, and tells the receiver of the loss.
func (h *Hub) send(m queuedMessage) {
	e := &m.envelope
	if slices.Contains(h.CutFrom(), e.To) {
		h.Lost.Add(1)
		h.eachStream(e.To, func(s *stream) {
			s.queue.recordLoss()
			s.queue.flush()
		})
		return
	}
	h.mu.RLock()
	l := h.links[e.To]
	in := h.inbound[e.To]
	h.mu.RUnlock()
	var outbound *stream
	if l != nil {
		outbound = l.open.Load()
	}
	switch {
	case isForOneProcess(e.Message) && outbound == nil && len(in) > 0:
		h.sendOnStream(in[len(in)-1], m)
	case isForOneProcess(e.Message) && outbound != nil:
		h.sendOnStream(outbound, m)
	case outbound != nil || len(in) > 0:
		// On Kubernetes two processes may run under one id for a while. Both receive the answer, and the ballot shows
		// which process asked.
		if outbound != nil {
			h.sendOnStream(outbound, m)
		}
		for _, other := range in {
			if outbound == nil || other.Start != outbound.Start {
				h.sendOnStream(other, m)
			}
		}
	case l != nil:
		h.enqueue(l.queue, m)
	case h.RoleOf(e.To) != "":
		h.enqueue(h.link(e.To).queue, m)
	default:
		// The node is unknown, or was an HTTP caller that has left. There are too many of these to keep a link to each.
		h.Lost.Add(1)
	}
}

// Cut makes the hub drop all messages to these nodes. It replaces the previous list. The streams stay open.
func (h *Hub) Cut(nodes []paxos.NodeID) { h.cut.Store(&nodes) }

// CutFrom returns the nodes of the last Cut.
func (h *Hub) CutFrom() []paxos.NodeID {
	if nodes := h.cut.Load(); nodes != nil {
		return *nodes
	}
	return nil
}

// isForOneProcess reports whether m must reach only one process if two run under the same id. Each process would answer
// for itself, and a refusal by one says nothing about what the other does with its copy. A SnapshotAsk needs only one
// answer.
func isForOneProcess(m paxos.Message) bool {
	switch m.(type) {
	case paxos.Propose, paxos.Finish, paxos.Handover, paxos.SnapshotAsk:
		return true
	}
	return false
}

// link returns the link to a node, and creates the link if necessary.
func (h *Hub) link(to paxos.NodeID) *link {
	h.mu.Lock()
	defer h.mu.Unlock()
	if l := h.links[to]; l != nil {
		return l
	}
	l := &link{hub: h, to: to, queue: newSendQueue(&h.Lost)}
	h.links[to] = l
	if h.ctx.Err() == nil {
		h.running.Go(func() { l.run(h.ctx) })
	}
	return l
}

// Start returns the random name that distinguishes this process from others with the same node id.
func (h *Hub) Start() string { return h.start }

// Accept completes the handshake, and serves the stream until it ends. The caller must have checked the request.
func (h *Hub) Accept(c Connection) {
	stop, err := h.closeAtNewRule(c)
	if err != nil {
		_ = c.Conn.Close()
		return
	}
	defer stop()
	answer := http.Response{StatusCode: http.StatusSwitchingProtocols, ProtoMajor: 1, ProtoMinor: 1,
		Header: http.Header{"Connection": {"Upgrade"}, "Upgrade": {h.Protocol}, HeaderFrom: {string(h.self)},
			HeaderStart: {h.start}, headerPadding: {padding[:c.paddingBytes()]}}}
	h.SetVersions(answer.Header)
	h.Dialer.SetCluster(answer.Header)
	h.setLifeHeaders(answer.Header)
	if err := writeAtOnce(c.Conn, answer.Write); err != nil {
		_ = c.Conn.Close()
		return
	}
	s := &stream{Connection: c, queue: newSendQueue(&h.Lost), handle: h.handle, machine: h.machine}
	s.localHub, s.congestedAt = h.machine.hubOf(s), &h.congestedAt
	h.mu.Lock()
	if h.ctx.Err() != nil {
		h.mu.Unlock()
		_ = c.Conn.Close()
		return
	}
	h.inbound[s.Peer] = append(h.inbound[s.Peer], s)
	h.running.Add(1)
	h.mu.Unlock()
	h.Opened.Add(1)
	defer h.running.Done()
	err = s.run(h.ctx)
	h.log.WithField("peer", string(s.Peer)).Debugf("incoming stream ended: %v", err)
	h.removeInbound(s)
	h.streamEnded(s.Peer)
}

func (h *Hub) removeInbound(s *stream) {
	h.mu.Lock()
	defer h.mu.Unlock()
	rest := slices.DeleteFunc(slices.Clone(h.inbound[s.Peer]), func(other *stream) bool { return other == s })
	if len(rest) == 0 {
		delete(h.inbound, s.Peer)
		return
	}
	h.inbound[s.Peer] = rest
}

// Drain waits until the messages queued on the link to a node are written or lost, or until ctx ends. A leader that
// stops calls Drain so that its Handover is sent.
func (h *Hub) Drain(ctx context.Context, to paxos.NodeID) {
	h.mu.RLock()
	l := h.links[to]
	h.mu.RUnlock()
	if l == nil {
		return
	}
	ticker := time.NewTicker(time.Millisecond)
	defer ticker.Stop()
	for !l.queue.empty() {
		select {
		case <-ctx.Done():
			return
		case <-ticker.C:
		}
	}
}

// Close closes all streams and waits for their goroutines to exit.
func (h *Hub) Close() {
	h.mu.Lock()
	h.stop()
	h.mu.Unlock()
	h.running.Wait()
}

// Streams returns the peers that have an open stream, sorted.
func (h *Hub) Streams() []paxos.NodeID {
	h.mu.RLock()
	defer h.mu.RUnlock()
	var peers []paxos.NodeID
	for id, l := range h.links {
		if l.open.Load() != nil {
			peers = append(peers, id)
		}
	}
	for id, streams := range h.inbound {
		// An incoming stream counts only after its first control frame: the handshake's response may have been lost.
		if slices.ContainsFunc(streams, func(s *stream) bool { return s.gotControlFrame.Load() }) {
			peers = append(peers, id)
		}
	}
	slices.Sort(peers)
	return slices.Compact(peers)
}
