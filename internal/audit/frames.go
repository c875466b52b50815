package audit

import (
	"bufio"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"time"

	"paxos/paxos"
)

// frameReader reads the frames of a trace file. See TraceVariable for the format.
type frameReader struct {
	from     *bufio.Reader
	path     string
	at, next int64 // the offsets of the last frame read, and of the next frame
}

func newFrameReader(from io.Reader, path string) *frameReader {
	return &frameReader{from: bufio.NewReaderSize(from, 1<<16), path: path}
}

// errTorn says that the file ends within a frame.
var errTorn = errors.New("the trace ends within a frame")

func (f *frameReader) errorf(format string, args ...any) error {
	return fmt.Errorf("%s: the frame at byte %d: %s", f.path, f.at, fmt.Sprintf(format, args...))
}

// read returns the next frame. The error is io.EOF at the end of the file, and errTorn if the frame is incomplete. The
// caller may keep the payload.
func (f *frameReader) read() (kind byte, payload []byte, err error) {
	f.at = f.next
	var head [4]byte
	if _, err := io.ReadFull(f.from, head[:]); err != nil {
		return 0, nil, tornError(err)
	}
	length := int(binary.LittleEndian.Uint32(head[:]))
	if length < 1 {
		return 0, nil, f.errorf("has no kind")
	}
	// Grow the buffer as bytes arrive, because the length may be damaged.
	frame := append(make([]byte, 0, 4+min(length+frameTail, 1<<20)), head[:]...)
	for len(frame) < 4+length+frameTail {
		n := min(4+length+frameTail-len(frame), 1<<20)
		frame = append(frame, make([]byte, n)...)
		if _, err := io.ReadFull(f.from, frame[len(frame)-n:]); err != nil {
			return 0, nil, tornError(err, true)
		}
	}
	body, tail := frame[:4+length], frame[4+length:]
	f.next += int64(len(frame))
	if crc32.Checksum(body, castagnoli) != binary.LittleEndian.Uint32(tail) {
		return 0, nil, f.errorf("its checksum is wrong")
	}
	return body[4], body[frameHead:], nil
}

// tornError converts an end of file within a frame to errTorn. A plain io.EOF counts only if a second argument is
// passed, which means that a part of the frame was already read.
func tornError(err error, midFrame ...bool) error {
	if errors.Is(err, io.ErrUnexpectedEOF) || len(midFrame) > 0 && errors.Is(err, io.EOF) {
		return errTorn
	}
	return err
}

// decodeStart decodes the first frame of a process: the trace's version (1 byte), the process's id and its start time
// (8 bytes each), and then an identity record, which carries the node's id and its seeds.
func (f *frameReader) decodeStart(payload []byte) (Start, error) {
	if len(payload) < 1 || payload[0] != TraceVersion {
		return Start{}, f.errorf("this program reads only trace version %d", TraceVersion)
	}
	if len(payload) < 17 {
		return Start{}, f.errorf("a start of %d bytes", len(payload))
	}
	s := Start{Process: binary.LittleEndian.Uint64(payload[1:]), Started: time.Unix(0, int64(binary.LittleEndian.Uint64(payload[9:])))}
	r, err := paxos.DecodeRecord(paxos.IdentityKind, payload[17:])
	if err != nil {
		return Start{}, f.errorf("%v", err)
	}
	id := r.(paxos.IdentityRecord).Identity
	s.Node, s.Seeds = id.Node, id.Config
	if err := s.Seeds.Check(); err != nil {
		return Start{}, f.errorf("%v", err)
	}
	return s, nil
}

// payloadDecoder decodes a payload. After an error, its methods return zero values.
type payloadDecoder struct {
	b   []byte
	err error
}

var errShort = errors.New("it is cut short")

func (p *payloadDecoder) fail(err error) {
	if p.err == nil {
		p.err = err
	}
	p.b = nil
}

func (p *payloadDecoder) uvarint() uint64 {
	n, size := binary.Uvarint(p.b)
	if size <= 0 {
		p.fail(errShort)
		return 0
	}
	p.b = p.b[size:]
	return n
}

func (p *payloadDecoder) bytes() []byte {
	n := p.uvarint()
	if n > uint64(len(p.b)) {
		p.fail(errShort)
		return nil
	}
	b := p.b[:n:n]
	p.b = p.b[n:]
	return b
}

func (p *payloadDecoder) record(kind byte) paxos.Record {
	b := p.bytes()
	if p.err != nil {
		return nil
	}
	r, err := paxos.DecodeRecord(paxos.RecordKind(kind), b)
	if err != nil {
		p.fail(err)
	}
	return r
}

func (p *payloadDecoder) records() (list []paxos.Record) {
	for n := p.uvarint(); n > 0 && p.err == nil; n-- {
		if len(p.b) == 0 {
			p.fail(errShort)
			return nil
		}
		kind := p.b[0]
		p.b = p.b[1:]
		list = append(list, p.record(kind))
	}
	return list
}

func (p *payloadDecoder) envelopes() (list []paxos.Envelope) {
	for p.err == nil && len(p.b) > 0 {
		e, err := paxos.DecodeEnvelope(p.bytes())
		if p.err == nil && err != nil {
			p.fail(err)
		}
		list = append(list, e)
	}
	return list
}

// applied decodes an entry that a learner has applied, which is stored in the form of an AcceptedRecord, and its
// outcomes.
func (p *payloadDecoder) applied() (e paxos.Entry, outcomes []paxos.Outcome) {
	r, _ := p.record(byte(paxos.AcceptedKind)).(paxos.AcceptedRecord)
	if p.err == nil && len(r.Proposals) != 1 {
		p.fail(fmt.Errorf("it applies %d slots at once", len(r.Proposals)))
	}
	if p.err != nil {
		return e, nil
	}
	e = paxos.Entry{Slot: r.Proposals[0].Slot, Ballot: r.Ballot, Value: r.Proposals[0].Value}
	for p.err == nil && len(p.b) > 0 {
		o, err := paxos.DecodeOutcome(p.bytes())
		if p.err == nil && err != nil {
			p.fail(err)
		}
		outcomes = append(outcomes, o)
	}
	return e, outcomes
}

// finish returns the first decoding error, or an error if bytes are left over.
func (p *payloadDecoder) finish(f *frameReader) error {
	if p.err == nil && len(p.b) > 0 {
		p.fail(fmt.Errorf("%d bytes too many", len(p.b)))
	}
	if p.err != nil {
		return f.errorf("%v", p.err)
	}
	return nil
}
