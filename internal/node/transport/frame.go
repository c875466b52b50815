package transport

import (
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

func appendKeepalive(b []byte) []byte { return append(b, make([]byte, frameHeader)...) }

// readFrame reads one frame and returns its message, or nil for a keepalive. Each message is newly allocated, because
// the decoded envelope shares its memory.
func readFrame(r io.Reader) ([]byte, error) {
	var head [frameHeader]byte
	if _, err := io.ReadFull(r, head[:]); err != nil {
		return nil, err
	}
	n, sum := binary.BigEndian.Uint32(head[:]), binary.BigEndian.Uint32(head[4:])
	if n > MaxFrameBytes {
		return nil, fmt.Errorf("%w: %d bytes, at most %d are allowed", errFrame, n, MaxFrameBytes)
	}
	if n == 0 {
		if sum != 0 {
			return nil, fmt.Errorf("%w: an empty frame with a checksum", errFrame)
		}
		return nil, nil
	}
	message := make([]byte, n)
	if _, err := io.ReadFull(r, message); err != nil {
		return nil, err
	}
	if crc32.Checksum(message, castagnoli) != sum {
		return nil, fmt.Errorf("%w: the checksum does not match", errFrame)
	}
	return message, nil
}
