package wire

import (
	"time"

	"paxos/internal/base/codec"
	"paxos/paxos"
)

// ReadsProtocol is the value of the HTTP Upgrade header that turns a connection to a learner into a stream of reads. On
// that stream the caller sends Read frames, and the learner replies to each with an Answer frame.
const ReadsProtocol = "x-paxos-reads/1"

// The kinds of frames on a stream of reads. Their numbers differ from those on the stream of commands.
const (
	KindRead   Kind = 6 // a Read of one key
	KindAnswer Kind = 7 // the Answer to a Read
	KindReadAs Kind = 8 // a Read with the token of a user
)

// Consistency is how fresh the answer to a Read must be.
type Consistency byte

// The values of Consistency. Never reuse their numbers.
const (
	Linearizable Consistency = 0
	AfterSession Consistency = 1 // the state must include the slot Read.Seen
	Stale        Consistency = 2
)

// Read asks for a key.
type Read struct {
	// ID identifies the read in its answer. It must be unique among the reads in flight.
	ID uint64
	// Timeout is how long the learner may wait. It is sent in whole microseconds.
	Timeout     time.Duration
	Consistency Consistency
	Binary      bool       // asks a learner of release 7 for the binary form, which later ones always send
	Seen        paxos.Slot // for AfterSession; 0 for none
	Key         []byte     // not percent-encoded
}

// binaryFlag encodes Read.Binary. It shares a byte with the freshness.
const binaryFlag = 0x40

// AppendRead appends the frame of a Read.
func AppendRead(b []byte, r Read, key string) []byte {
	start := len(b)
	return endFrame(appendRead(beginFrame(b, KindRead), r, key), start)
}

// AppendReadAs appends the frame of a Read with a user's token.
func AppendReadAs(b []byte, token string, r Read, key string) []byte {
	start := len(b)
	return endFrame(appendRead(codec.PutBytes(beginFrame(b, KindReadAs), token), r, key), start)
}

func appendRead(b []byte, r Read, key string) []byte {
	b = codec.PutUint(codec.PutUint(b, r.ID), uint64(r.Timeout/time.Microsecond))
	mode := byte(r.Consistency)
	if r.Binary {
		mode |= binaryFlag
	}
	b = codec.PutUint(append(b, mode), r.Seen)
	return append(b, key...)
}

// DecodeReadAs decodes the content of a KindReadAs frame. The token and the key share b's memory.
func DecodeReadAs(b []byte) (token []byte, q Read, err error) {
	r := codec.NewReader(b)
	token = r.Bytes("token")
	rest := r.Rest()
	if err := r.Err(ErrFrame); err != nil {
		return nil, q, err
	}
	q, err = DecodeRead(rest)
	return token, q, err
}

// DecodeRead decodes the content of a KindRead frame. Key shares b's memory.
func DecodeRead(b []byte) (q Read, err error) {
	r := codec.NewReader(b)
	q.ID, q.Timeout = r.Uint("id"), readTimeout(&r)
	mode := r.Enum(binaryFlag|int(Stale), "freshness")
	q.Binary, q.Consistency = mode&binaryFlag != 0, Consistency(mode&^binaryFlag)
	if q.Consistency > Stale {
		r.Fail("freshness")
	}
	q.Seen, q.Key = paxos.Slot(r.Uint("seen")), r.Rest()
	return q, r.Err(ErrFrame)
}

// Answer is a learner's answer to a Read, in the form of an HTTP response: a status, header lines with their line ends,
// and a body. Status 0 means that the learner does not answer this read on the stream, and the sender must repeat it as
// an HTTP request.
type Answer struct {
	ID         uint64
	Status     int
	Head, Body []byte
}

// AppendAnswer appends the frame of an Answer.
func AppendAnswer(b []byte, a Answer) []byte {
	start := len(b)
	b = codec.PutBytes(codec.PutUint(codec.PutUint(beginFrame(b, KindAnswer), a.ID), a.Status), a.Head)
	return endFrame(append(b, a.Body...), start)
}

// DecodeAnswer decodes the content of a KindAnswer frame. Head and Body share b's memory.
func DecodeAnswer(b []byte) (a Answer, err error) {
	r := codec.NewReader(b)
	a.ID, a.Status = r.Uint("id"), r.Int("status")
	if a.Status != 0 && (a.Status < 200 || a.Status > 599) {
		r.Fail("status")
	}
	a.Head, a.Body = r.Bytes("head"), r.Rest()
	return a, r.Err(ErrFrame)
}
