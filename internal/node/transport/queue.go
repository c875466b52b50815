package transport

import (
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"paxos/internal/base/budget"
	"paxos/internal/base/tuning"
	"paxos/internal/security/tlsnet"
	"paxos/paxos"
)

// The queue for one peer holds at most QueueBytes bytes and maxQueued messages. Further messages are dropped.
const (
	QueueBytes = 64 << 20
	maxQueued  = 8192
)

// maxImmediateBytes bounds what flush writes itself, because that write delays the loop and its messages to others.
const maxImmediateBytes = 64 << 10

// sendQueue holds the messages for one peer. Either flush writes them at once, or the stream's goroutine takes them.
//
// While a stream is open, messages that carry values first wait in pacing.held. releaseLocked moves them to messages as
// the window, a limit on the bytes that the peer has not read, allows. A mark is a frame that asks the peer to confirm
// what it has read (see pace.go).
type sendQueue struct {
	mu        sync.Mutex
	messages  []queuedMessage
	bytes     int    // total size of messages
	limit     int    // the limit on bytes; only a single message may exceed it
	partial   []byte // the remainder of a partial write, or a keepalive; it precedes messages
	buf       []byte // reused by writeNow
	isWriting bool   // the stream's goroutine is still writing the result of take
	active    bool   // something was written since the last addKeepalive
	// writer writes to the open stream without blocking. It is nil if there is no stream, or the stream cannot do that.
	writer tlsnet.DirectWriter
	// wake wakes the stream's goroutine.
	wake chan struct{}
	// lost counts the messages that were dropped because the queue was full.
	lost *atomic.Uint64
	pacing
}

// queuedMessage is encoded only when it is written, because messages for a stalled peer pile up and may be dropped.
type queuedMessage struct {
	envelope paxos.Envelope
	size     int
	shared   *sharedBody // nil unless several peers or parts share the body
	frame    frameKind
	from, to int // for a partFrame, the range of the message's bytes that it carries
}

// sharedBody is the encoded body of a message to several peers. The first user encodes it, and the last returns the
// buffer to the pool, because each new large buffer would need fresh pages. A dropped message does not release its
// reference, so the garbage collector frees that buffer.
type sharedBody struct {
	once       sync.Once
	buf        *[]byte
	references atomic.Int32 // one per queued message, plus one for Send
}

var bodyBuffers = sync.Pool{New: func() any { return new([]byte) }}

func (s *sharedBody) encode(m *queuedMessage) []byte {
	s.once.Do(func() {
		s.buf = bodyBuffers.Get().(*[]byte)
		*s.buf = paxos.AppendBody(slices.Grow((*s.buf)[:0], m.size), m.envelope.Message)
	})
	return *s.buf
}

func (s *sharedBody) release() {
	if s != nil && s.references.Add(-1) == 0 && s.buf != nil {
		bodyBuffers.Put(s.buf)
	}
}

// appendFrame appends the message's frame to b. For a large message it grows b once, instead of repeatedly.
func (m *queuedMessage) appendFrame(b []byte) []byte {
	if m.frame == partFrame {
		return m.appendPart(b)
	}
	if start := len(b); m.frame == abridgedFrame {
		b = appendFrame(b, &m.envelope)
		b[start] |= byte(abridgedFrame) << (kindShift - 24)
		return b
	}
	if m.frame != wholeFrame {
		return appendHeader(b, m.frame, 0)
	}
	if m.size > maxImmediateBytes {
		b = slices.Grow(b, m.size+1024)
	}
	if m.shared == nil {
		return appendFrame(b, &m.envelope)
	}
	defer m.shared.release()
	body := m.shared.encode(m)
	return append(appendFrameHead(b, &m.envelope, body), body...)
}

// isZeroCopy reports whether writeFrames writes the shared body from its own buffer.
func (m *queuedMessage) isZeroCopy() bool {
	return m.frame == wholeFrame && m.shared != nil && m.size > maxImmediateBytes
}

func newSendQueue(lost *atomic.Uint64) *sendQueue {
	return &sendQueue{limit: int(budget.SharesOf(tuning.Memory()).Link), wake: make(chan struct{}, 1), lost: lost}
}

// add queues m for the next flush, or drops m if the queue is full.
func (q *sendQueue) add(m queuedMessage) {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.addLocked(m)
}

func (q *sendQueue) addLocked(m queuedMessage) {
	list, bytes := &q.messages, &q.bytes
	if q.window != nil && m.envelope.Message.Kind().CarriesValues() && !q.overtakeLocked(m) {
		list, bytes = &q.held, &q.heldBytes
	}
	if len(*list) >= maxQueued || len(*list) > 0 && *bytes+m.size > q.limit {
		q.lost.Add(1)
		q.recordLossLocked()
		return
	}
	*list = append(*list, m)
	*bytes += m.size
	q.unansweredSince = time.Time{}
}

// flush writes the queued messages itself if they are small and the connection accepts them without blocking. Otherwise
// it wakes the stream's goroutine, which costs more.
func (q *sendQueue) flush() {
	q.mu.Lock()
	q.releaseLocked()
	if !q.isWriting && q.writer != nil && len(q.partial) == 0 && len(q.messages) > 0 && q.bytes <= maxImmediateBytes {
		q.writeNow()
	}
	more := !q.isWriting && len(q.partial)+len(q.messages) > 0
	q.mu.Unlock()
	if more {
		q.wakeStream()
	}
}

// writeNow writes the queued messages without blocking, and keeps the unwritten rest in q.partial.
func (q *sendQueue) writeNow() {
	q.buf = q.buf[:0]
	for i := range q.messages {
		q.buf = q.messages[i].appendFrame(q.buf)
	}
	clear(q.messages)
	q.messages, q.bytes, q.active = q.messages[:0], 0, true
	n, buffered := q.writer.WriteNow(q.buf)
	q.partial = q.buf[n:]
	if buffered {
		q.partial = appendKeepalive(q.partial) // forces a Write, which sends the bytes that the writer has buffered
	}
}

func (q *sendQueue) wakeStream() {
	select {
	case q.wake <- struct{}{}:
	default:
	}
}

// addKeepalive adds a keepalive if nothing was written since the last call.
func (q *sendQueue) addKeepalive() {
	q.mu.Lock()
	defer q.mu.Unlock()
	if !q.active && len(q.partial)+len(q.messages) == 0 {
		q.partial = appendKeepalive(nil)
	}
	q.active = false
}

// probe adds keepalives that fill a packet, to detect a link that loses large packets. It also restarts the measurement
// of the round trip.
func (q *sendQueue) probe(bytes int) {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.partial = append(q.partial, make([]byte, bytes)...)
	if q.window != nil && q.window.remeasure() {
		q.markLocked() // otherwise the bytes after the last mark would inflate the measured round trip
	}
}

// take empties the queue. It returns the remainder of a partial write, and the messages that follow it. If it returns
// anything, only its caller writes until the next take. The queue reuses spare for new messages.
func (q *sendQueue) take(spare []queuedMessage) (partial []byte, messages []queuedMessage) {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.releaseLocked()
	q.isWriting = len(q.partial)+len(q.messages) > 0
	q.active = q.active || q.isWriting
	partial, messages = q.partial, q.messages
	q.partial, q.messages, q.bytes = nil, spare[:0], 0
	return partial, messages
}

// writeFrames writes the results of take, and clears each message as it goes. It returns buf for reuse. Although up to
// QueueBytes may be queued, buf never holds much more than maxWriteBytes or one frame.
func writeFrames(buf, partial []byte, messages []queuedMessage, write func([]byte) error) ([]byte, error) {
	buf = append(buf[:0], partial...)
	for i := range messages {
		m := messages[i]
		messages[i] = queuedMessage{} // let the garbage collector free the message and its shared body
		var body []byte
		if m.isZeroCopy() {
			body = m.shared.encode(&m)
			buf = appendFrameHead(buf, &m.envelope, body)
		} else if buf = m.appendFrame(buf); len(buf) < maxWriteBytes {
			continue
		}
		if err := write(buf); err != nil {
			return nil, err
		}
		buf = buf[:0]
		if body == nil {
			continue
		}
		if err := write(body); err != nil {
			return nil, err
		}
		m.shared.release()
	}
	if len(buf) > 0 {
		return buf, write(buf)
	}
	return buf, nil
}

// empty reports whether all messages have been written or dropped.
func (q *sendQueue) empty() bool {
	q.mu.Lock()
	defer q.mu.Unlock()
	return len(q.partial)+len(q.messages)+len(q.held) == 0 && !q.isWriting
}

// attach connects the queue to a new stream. w may be nil.
func (q *sendQueue) attach(w tlsnet.DirectWriter) {
	q.mu.Lock()
	q.writer = w
	q.mu.Unlock()
	q.wakeStream()
}

// detach disconnects the queue from its stream and drops its contents: a new stream cannot finish a half-written frame.
func (q *sendQueue) detach() {
	q.mu.Lock()
	q.writer = nil
	q.mu.Unlock()
	q.drop()
}

func (q *sendQueue) drop() {
	q.mu.Lock()
	q.messages, q.bytes, q.partial, q.isWriting = nil, 0, nil, false
	q.pacing = pacing{}
	q.mu.Unlock()
}
