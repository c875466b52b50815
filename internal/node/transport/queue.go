package transport

import (
	"slices"
	"sync"
	"sync/atomic"

	"paxos/internal/security/tlsnet"
	"paxos/paxos"
)

// QueueBytes is about how much may wait for one peer, and maxQueued how many messages. More is lost.
const (
	QueueBytes = 64 << 20
	maxQueued  = 8192
)

// maxImmediateBytes bounds what flush writes itself: the loop waits for it, with all that its turn sends to others.
const maxImmediateBytes = 64 << 10

// sendQueue holds the messages that wait for one peer. Either flush writes them at once, or the stream's own goroutine
// takes them.
type sendQueue struct {
	mu       sync.Mutex
	messages []queuedMessage
	bytes    int    // of messages
	partial  []byte // the rest of frames that were written in part; it goes before messages
	buf      []byte // of what flush writes
	taken    bool   // the stream's goroutine has not written yet what it took
	active   bool   // something was written since the last addKeepalive
	writer   tlsnet.DirectWriter
	wake     chan struct{}
	lost     *atomic.Uint64
}

// queuedMessage is encoded only when it is written: many may wait for a peer that is stuck, and be lost in the end.
type queuedMessage struct {
	envelope paxos.Envelope
	size     int
	shared   *sharedBody // nil if nobody else gets the message
}

// sharedBody is the encoded body of a message to several peers. The first that needs it encodes it, and the last one
// gives the buffer back: a large one would be new pages each time. Messages that are lost release nothing, which leaves
// the buffer to the collector.
type sharedBody struct {
	once       sync.Once
	buf        *[]byte
	references atomic.Int32 // queued messages that have it, and Send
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

// appendFrame appends the message's frame to b. It makes room for a large one at once, not by doubling.
func (m *queuedMessage) appendFrame(b []byte) []byte {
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

// isUncopied reports whether writeFrames writes the shared body from its own buffer.
func (m *queuedMessage) isUncopied() bool { return m.shared != nil && m.size > maxImmediateBytes }

func newSendQueue(lost *atomic.Uint64) *sendQueue {
	return &sendQueue{wake: make(chan struct{}, 1), lost: lost}
}

// add adds a message, which the next flush sends.
func (q *sendQueue) add(m queuedMessage) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if len(q.messages) >= maxQueued || q.bytes+m.size > QueueBytes {
		q.lost.Add(1)
		return
	}
	q.messages = append(q.messages, m)
	q.bytes += m.size
}

// flush writes what waits if it is little and the connection takes it without waiting. Else it wakes the stream's
// goroutine, which costs more.
func (q *sendQueue) flush() {
	q.mu.Lock()
	if !q.taken && q.writer != nil && len(q.partial) == 0 && len(q.messages) > 0 && q.bytes <= maxImmediateBytes {
		q.writeNow()
	}
	more := !q.taken && len(q.partial)+len(q.messages) > 0
	q.mu.Unlock()
	if more {
		q.wakeStream()
	}
}

func (q *sendQueue) writeNow() {
	q.buf = q.buf[:0]
	for i := range q.messages {
		q.buf = q.messages[i].appendFrame(q.buf)
	}
	clear(q.messages)
	q.messages, q.bytes, q.active = q.messages[:0], 0, true
	n, kept := q.writer.WriteNow(q.buf)
	q.partial = q.buf[n:]
	if kept {
		q.partial = appendKeepalive(q.partial) // what is kept leaves with it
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

// take gives all that waits: the rest of frames, and the messages that go after it. Until the next take only its caller
// writes. The queue uses the list spare for what comes.
func (q *sendQueue) take(spare []queuedMessage) (partial []byte, messages []queuedMessage) {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.taken = len(q.partial)+len(q.messages) > 0
	q.active = q.active || q.taken
	partial, messages = q.partial, q.messages
	q.partial, q.messages, q.bytes = nil, spare[:0], 0
	return partial, messages
}

// writeFrames writes what take gave, and clears the messages as it goes. It gives buf back for the next call: up to
// QueueBytes may have waited, of which buf never holds much more than one write, or one frame.
func writeFrames(buf, partial []byte, messages []queuedMessage, write func([]byte) error) ([]byte, error) {
	buf = append(buf[:0], partial...)
	for i := range messages {
		m := messages[i]
		messages[i] = queuedMessage{} // with the shared body, which nobody else may need
		var body []byte
		if m.isUncopied() {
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

// empty reports whether everything was written, or lost.
func (q *sendQueue) empty() bool {
	q.mu.Lock()
	defer q.mu.Unlock()
	return len(q.partial)+len(q.messages) == 0 && !q.taken
}

// attach begins a stream; w may be nil.
func (q *sendQueue) attach(w tlsnet.DirectWriter) {
	q.mu.Lock()
	q.writer = w
	q.mu.Unlock()
	q.wakeStream()
}

// detach ends the stream. It drops what waits: part of a frame may have been written, whose rest is of no use to
// another stream.
func (q *sendQueue) detach() {
	q.mu.Lock()
	q.writer = nil
	q.mu.Unlock()
	q.drop()
}

func (q *sendQueue) drop() {
	q.mu.Lock()
	q.messages, q.bytes, q.partial, q.taken = nil, 0, nil, false
	q.mu.Unlock()
}
