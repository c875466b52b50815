package transport

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"time"

	"paxos/internal/base/random"
	"paxos/paxos"
)

// A stream holds back messages with values until its window has room, and cuts large ones into parts. All other
// messages overtake them. The window limits the bytes that the peer has not read yet: the sender puts marks between the
// values, and the peer answers each mark with a receipt.
//
// The caller of a sendQueue method whose name ends in Locked must hold q.mu.

// answerTime is how long a peer may take to answer, in addition to the round trip.
const answerTime = 400 * time.Millisecond

// pacing is the part of a sendQueue that is in use while its stream is open. held has the messages that wait for room
// in the window. A lossFrame tells the peer that a message for it was dropped. A lagFrame tells the peer that its bytes
// arrive although this node has not answered yet (lag.go).
type pacing struct {
	window      *window         // nil while no stream is open
	held        []queuedMessage // oldest first
	heldBytes   int
	heldSince   time.Time // when held last became non-empty; zero while it is empty
	overtaken   int       // bytes that have overtaken held since the last receipt
	losses      int64     // messages that either side has dropped, counted from a random start
	congestedAt time.Time // when either side last saw congestion and progress
	lossDue     bool      // a lossFrame has yet to be sent

	unansweredSince time.Time // since when bytes have arrived without an answer, or zero
	laggedAt        time.Time // when a lagFrame was last sent or received
}

// startPacing turns pacing on, until drop. Call it before attach.
func (q *sendQueue) startPacing() {
	q.mu.Lock()
	defer q.mu.Unlock()
	waiting := q.messages
	q.messages, q.bytes, q.pacing = nil, 0, pacing{window: newWindow(time.Now()), losses: int64(random.ID())}
	q.markLocked() // measures the round trip
	for _, m := range waiting {
		q.addLocked(m)
	}
	q.releaseLocked()
}

// releaseLocked queues as much of the held messages as the window allows.
func (q *sendQueue) releaseLocked() {
	if q.lossDue && len(q.messages) < maxQueued {
		q.messages, q.lossDue = append(q.messages, queuedMessage{frame: lossFrame}), false
	}
	if len(q.held) == 0 {
		return
	}
	w, done := q.window, 0
	for w.advance(time.Now()); done < len(q.held) && w.room() > 0; {
		m, last := q.held[done].nextPart(w.markSpacing())
		if last {
			done++
		}
		q.messages, q.bytes, q.heldBytes = append(q.messages, m), q.bytes+m.length(), q.heldBytes-m.length()
		if w.write(m.length()) {
			q.markLocked()
		}
	}
	if clear(q.held[:done]); done == len(q.held) {
		q.held, q.heldSince = q.held[:0], time.Time{}
	} else {
		q.held, q.heldSince = q.held[done:], cmp.Or(q.heldSince, w.now)
	}
}

// overtakeLocked reports whether m may overtake the held messages, outside the window, and if so counts its bytes. Only
// a small Propose may, and only while no other small Propose is held. Few bytes may overtake between two receipts. A
// Propose that is to be forwarded keeps its order, because a leader drops an attempt that has been overtaken.
func (q *sendQueue) overtakeLocked(m queuedMessage) bool {
	if len(q.held) == 0 || q.overtaken >= minWindow/marksPerWindow || !isSmallPropose(m) ||
		m.envelope.Message.(paxos.Propose).Forward || slices.ContainsFunc(q.held, isSmallPropose) {
		return false
	}
	q.overtaken += m.size
	return true
}

func isSmallPropose(m queuedMessage) bool {
	p, ok := m.envelope.Message.(paxos.Propose)
	return ok && p.IsSmall()
}

// markLocked queues a mark, which the peer answers with a receipt.
func (q *sendQueue) markLocked() {
	m := queuedMessage{frame: markFrame}
	if q.isCongestedLocked() {
		m.frame = congestedMarkFrame
	}
	q.window.mark()
	q.messages = append(q.messages, m)
}

// recordLoss records that a message for the peer was dropped. The next flush tells the peer.
func (q *sendQueue) recordLoss() {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.recordLossLocked()
}

func (q *sendQueue) recordLossLocked() {
	q.losses, q.lossDue, q.unansweredSince = q.losses+1, q.window != nil, time.Time{}
}

// handleControlFrame handles a frame from the peer that has only a header: a report of a loss or of lag, a receipt, or
// a mark, which it answers with a receipt.
func (q *sendQueue) handleControlFrame(kind frameKind) error {
	defer q.flush()
	q.mu.Lock()
	defer q.mu.Unlock()
	now := time.Now()
	switch {
	case kind == lossFrame:
		q.losses++
	case kind == lagFrame:
		q.laggedAt = now
	case kind == receiptFrame:
		q.overtaken = 0
		if q.window.advance(now); !q.window.confirm() {
			return fmt.Errorf("%w: a receipt without a mark", errFrame)
		}
	case len(q.messages) >= 4*maxQueued:
		return fmt.Errorf("%w: more marks than a window holds", errFrame)
	default:
		q.messages = append(q.messages, queuedMessage{frame: receiptFrame})
	}
	if kind == congestedMarkFrame || kind == receiptFrame && q.isCongestedLocked() {
		q.congestedAt = now
	}
	return nil
}

// isCongestedLocked reports whether values queue in the network, or have long been waiting for the window.
func (q *sendQueue) isCongestedLocked() bool {
	return q.window.congested || !q.heldSince.IsZero() && q.window.now.Sub(q.heldSince) > congestedDelay
}

// describe returns the state of q's stream, for the role's timeouts and flow control. Calm and Lag are the ticks since
// the last congestion and the last lagFrame, Patience the ticks to wait for an answer, and Room the bytes that may
// still be sent. Losses is 0 while no stream is open.
func (q *sendQueue) describe(now time.Time, tick time.Duration) paxos.Link {
	q.mu.Lock()
	defer q.mu.Unlock()
	w := q.window
	if w == nil {
		return paxos.Link{Calm: math.MaxInt, Room: math.MaxInt}
	}
	w.advance(now)
	// Room includes some held values, so that the link stays busy until the role's next turn.
	return paxos.Link{Losses: q.losses, Calm: inTicks(now.Sub(q.congestedAt), tick),
		Lag:      max(1, inTicks(now.Sub(q.laggedAt), tick)),
		Patience: 1 + inTicks(answerTime+2*w.roundTrip, tick),
		Room:     w.room() + w.markSpacing() + maxImmediateBytes - q.heldBytes}
}

func inTicks(d, tick time.Duration) int { return int(min(d/tick, math.MaxInt32)) }

// Link describes the streams with a peer, in ticks of the given length.
func (h *Hub) Link(peer paxos.NodeID, tick time.Duration) (all paxos.Link) {
	now, first := time.Now(), true
	h.eachStream(peer, func(s *stream) {
		l := s.queue.describe(now, tick)
		if s.localHub != nil {
			// Values from a node in this process come as fast as that node receives them.
			l.Room, l.Calm = math.MaxInt, inTicks(now.Sub(time.Unix(0, s.localHub.congestedAt.Load())), tick)
			if peer == h.self.Neighbour(paxos.AcceptorRole) && len(h.CutFrom())+len(s.localHub.CutFrom()) == 0 {
				l.Lag = 1 // messages in memory always arrive
			}
		}
		if first {
			all, first = l, false
		} else {
			all.Losses, all.Calm, all.Lag = all.Losses+l.Losses, min(all.Calm, l.Calm), min(all.Lag, l.Lag)
		}
	})
	return all
}

// eachStream calls f for every open stream with a peer.
func (h *Hub) eachStream(peer paxos.NodeID, f func(*stream)) {
	h.mu.RLock()
	l, inbound := h.links[peer], h.inbound[peer]
	h.mu.RUnlock()
	if l != nil {
		if outbound := l.open.Load(); outbound != nil {
			f(outbound)
		}
	}
	for _, s := range inbound {
		f(s)
	}
}
