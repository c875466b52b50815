package transport

import (
	"fmt"
	"io"
)

// A stream holds back messages with values until its window has room (pace.go). It cuts a large message into parts, so
// that other messages can pass between them. On the wire, a beginFrame has the length and the checksum of the whole
// message, and partFrames follow with its bytes.

// nextPart returns the next part of a held message, of up to the given size, and whether that part is the last. It
// advances m.from and m.to, the part's range of bytes. A message that is not yet cut is returned whole if it fits.
func (m *queuedMessage) nextPart(bytes int) (_ queuedMessage, last bool) {
	if m.frame <= abridgedFrame && m.size <= max(bytes, minWindow) {
		return *m, true
	}
	if m.shared == nil {
		m.shared = &sharedBody{}
		m.shared.references.Store(1)
	}
	m.frame, m.from, m.to = partFrame, m.to, min(m.to+min(bytes, maxWriteBytes), m.size)
	return *m, m.to == m.size
}

// length estimates how many bytes m adds to the stream.
func (m *queuedMessage) length() int {
	if m.frame == partFrame {
		return m.to - m.from
	}
	return m.size
}

// appendPart appends the frames of a part to b. Before the first part it appends the beginFrame, which is the header of
// the whole message with another kind, and a partFrame with the rest of the message's head. The message was cut before
// it was encoded, so m.from and m.to refer to its estimated size, and appendPart scales them to the encoded size.
func (m *queuedMessage) appendPart(b []byte) []byte {
	body := m.shared.encode(m)
	if m.from == 0 {
		head := appendFrameHead(nil, &m.envelope, body)
		head[0] |= byte(beginFrame) << (kindShift - 24)
		b = appendPartFrame(append(b, head[:frameHeader]...), head[frameHeader:])
	}
	if m.to == m.size {
		defer m.shared.release()
	}
	scale := func(at int) int64 { return int64(at) * int64(len(body)) / int64(m.size) }
	return appendPartFrame(b, body[scale(m.from):scale(m.to)])
}

func appendPartFrame(b, part []byte) []byte {
	return append(appendHeader(b, partFrame, len(part)), part...)
}

// assembler joins the parts of one message after another. begin is the header of the current message's beginFrame.
type assembler struct {
	begin   header
	message []byte // the parts so far; nil between messages
}

// read reads the rest of a beginFrame or partFrame. It returns the message once that is complete, and otherwise nil.
func (a *assembler) read(r io.Reader, h header) ([]byte, error) {
	have := len(a.message)
	switch {
	case h.kind == beginFrame && a.message == nil:
		a.begin, a.message = h, make([]byte, 0, h.length)
		return nil, nil
	case h.kind == beginFrame || a.message == nil || have+h.length > a.begin.length:
		return nil, fmt.Errorf("%w: the parts do not add up to their message", errFrame)
	}
	message := a.message[:have+h.length]
	if _, err := io.ReadFull(r, message[have:]); err != nil || len(message) < a.begin.length {
		a.message = message
		return nil, err
	}
	a.message = nil
	return message, a.begin.check(message)
}
