package transport

import (
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io"

	"paxos/paxos"
)

// MaxFrameBytes bounds the message in a frame. The limits in internal/store keep all messages far below this size.
const MaxFrameBytes = 32 << 20

const frameHeader = 8 // bytes

// frameKind is in the top bits of a frame's length. The kinds after partFrame are control frames, which have only a
// header. A sender puts marks between its values, and the receiver answers each mark with a receipt, so that the sender
// can limit the unread bytes (see window).
type frameKind uint8

const kindShift = 28

const (
	wholeFrame         frameKind = iota // a message, or a keepalive
	abridgedFrame                       // a message without the bodies that the receiver has (abridge.go)
	beginFrame                          // the length and checksum of the message that the next parts make up
	partFrame                           // bytes of that message
	markFrame                           // asks for a receiptFrame
	congestedMarkFrame                  // the same, and reports that the sender's link is congested
	receiptFrame                        // everything before the oldest unanswered mark has been read
	lossFrame                           // the sender has dropped a message
	lagFrame                            // messages keep arriving, and the sender has not answered yet
)

// header is the start of a frame.
type header struct {
	kind   frameKind
	length int
	sum    uint32
}

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

var errFrame = errors.New("malformed frame")

func appendFrame(b []byte, e *paxos.Envelope) []byte {
	start := len(b)
	b = paxos.AppendBody(paxos.AppendHead(append(b, make([]byte, frameHeader)...), *e), e.Message)
	fillHeader(b[start:], nil)
	return b
}

// appendFrameHead appends e's frame without its body, which the caller writes after it.
func appendFrameHead(b []byte, e *paxos.Envelope, body []byte) []byte {
	start := len(b)
	b = paxos.AppendHead(append(b, make([]byte, frameHeader)...), *e)
	fillHeader(b[start:], body)
	return b
}

// fillHeader writes the length and checksum at the start of frame. The message continues in rest, which may be nil.
func fillHeader(frame, rest []byte) {
	message := frame[frameHeader:]
	binary.BigEndian.PutUint32(frame, uint32(len(message)+len(rest)))
	binary.BigEndian.PutUint32(frame[4:], crc32.Update(crc32.Checksum(message, castagnoli), castagnoli, rest))
}

// sameBody reports whether a and b have the same encoded body. It detects only Accept and Learn, which are broadcast.
func sameBody(a, b paxos.Message) bool {
	switch a := a.(type) {
	case paxos.Accept:
		b, ok := b.(paxos.Accept)
		return ok && a.Ballot == b.Ballot && a.Chosen == b.Chosen && sameList(a.Proposals, b.Proposals)
	case paxos.Learn:
		b, ok := b.(paxos.Learn)
		return ok && a.Store == b.Store && a.Life == b.Life && sameList(a.Votes, b.Votes)
	}
	return false
}

// sameList reports whether a and b are the same non-empty slice in memory.
func sameList[T any](a, b []T) bool {
	return len(a) == len(b) && len(a) > 0 && &a[0] == &b[0]
}

// appendHeader appends a header without a checksum.
func appendHeader(b []byte, kind frameKind, length int) []byte {
	return append(binary.BigEndian.AppendUint32(b, uint32(kind)<<kindShift|uint32(length)), 0, 0, 0, 0)
}

func appendKeepalive(b []byte) []byte { return appendHeader(b, wholeFrame, 0) }

// frameReader reads the frames of one stream.
type frameReader struct {
	from      io.Reader
	bodies    io.Reader             // if not nil, it replaces from for the bytes of messages
	onControl func(frameKind) error // handles control frames
	parts     assembler
	kind      frameKind // of the last frame
	head      [frameHeader]byte
}

// next reads one frame, and returns the message that it completes, or nil. Each message is newly allocated, because the
// decoded envelope shares its memory.
func (r *frameReader) next() ([]byte, error) {
	if _, err := io.ReadFull(r.from, r.head[:]); err != nil {
		return nil, err
	}
	kindAndLength := binary.BigEndian.Uint32(r.head[:])
	h := header{frameKind(kindAndLength >> kindShift), int(kindAndLength % (1 << kindShift)),
		binary.BigEndian.Uint32(r.head[4:])}
	r.kind = h.kind
	switch {
	case h.length > MaxFrameBytes:
		return nil, fmt.Errorf("%w: %d bytes, at most %d are allowed", errFrame, h.length, MaxFrameBytes)
	case h.kind > lagFrame || h.kind > partFrame && h.length > 0:
		return nil, fmt.Errorf("%w: kind %d with %d bytes", errFrame, h.kind, h.length)
	case h.kind > partFrame:
		return nil, r.onControl(h.kind)
	case h.kind > abridgedFrame:
		return r.parts.read(cmp.Or(r.bodies, r.from), h)
	case h.length == 0:
		return nil, h.check(nil)
	}
	message := make([]byte, h.length)
	if _, err := io.ReadFull(cmp.Or(r.bodies, r.from), message); err != nil {
		return nil, err
	}
	return message, h.check(message)
}

func (h header) check(message []byte) error {
	if crc32.Checksum(message, castagnoli) != h.sum {
		return fmt.Errorf("%w: the checksum does not match", errFrame)
	}
	return nil
}
