package wire

import (
	"time"

	"paxos/internal/base/codec"
	"paxos/paxos"
)

// ReadsProtocol is what the Upgrade header asks for at a learner, for a stream of
// reads: Reads go to the learner, Answers come from it.
const ReadsProtocol = "x-paxos-reads/1"

// The kinds of a stream of reads. Their numbers are none of the other stream's.
const (
	KindRead   Kind = 6 // of one key
	KindAnswer Kind = 7 // to a Read
	KindReadAs Kind = 8 // a Read of somebody, with a token that proves who it is
)

// Freshness is how fresh the answer to a Read must be.
type Freshness byte

// The freshnesses. Their numbers are never used again for something else.
const (
	Linearizable Freshness = 0
	AfterSession Freshness = 1 // at least as fresh as what Seen says
	Stale        Freshness = 2
)

// Read asks for a key.
type Read struct {
	// ID names it in the answer; no other that is in flight has the same.
	ID uint64
	// Timeout is how long the learner shall wait, in whole microseconds.
	Timeout   time.Duration
	Freshness Freshness
	JSON      bool       // the answer shall be JSON; else it is the bare value
	Binary    bool       // the answer shall be that of a query (internal/store/query)
	Seen      paxos.Slot // of AfterSession; 0 for none
	Key       []byte     // not percent-encoded
}

// The forms of an answer, beside the freshness.
const (
	inJSON   = 0x80
	inBinary = 0x40
)

// AppendRead appends the frame of a Read.
func AppendRead(b []byte, r Read, key string) []byte {
	start := len(b)
	return end(appendRead(begin(b, KindRead), r, key), start)
}

// AppendReadAs appends the frame of a Read of somebody.
func AppendReadAs(b []byte, token string, r Read, key string) []byte {
	start := len(b)
	return end(appendRead(codec.PutBytes(begin(b, KindReadAs), token), r, key), start)
}

func appendRead(b []byte, r Read, key string) []byte {
	b = codec.PutUint(codec.PutUint(b, r.ID), uint64(r.Timeout/time.Microsecond))
	how := byte(r.Freshness)
	if r.JSON {
		how |= inJSON
	}
	if r.Binary {
		how |= inBinary
	}
	b = codec.PutUint(append(b, how), r.Seen)
	return append(b, key...)
}

// ReadReadAs reads what follows the kind. The token and the key share b's memory.
func ReadReadAs(b []byte) (token []byte, q Read, err error) {
	r := codec.NewReader(b)
	token = r.Bytes("token")
	rest := r.Rest()
	if err := r.Err(ErrFrame); err != nil {
		return nil, q, err
	}
	q, err = ReadRead(rest)
	return token, q, err
}

// ReadRead reads what follows the kind. Key shares b's memory.
func ReadRead(b []byte) (q Read, err error) {
	r := codec.NewReader(b)
	q.ID, q.Timeout = r.Uint("id"), readTimeout(&r)
	how := r.Enum(inJSON|int(Stale), "freshness")
	q.JSON, q.Binary, q.Freshness = how&inJSON != 0, how&inBinary != 0, Freshness(how&^(inJSON|inBinary))
	if q.Freshness > Stale {
		r.Fail("freshness")
	}
	q.Seen, q.Key = paxos.Slot(r.Uint("seen")), r.Rest()
	return q, r.Err(ErrFrame)
}

// Answer is the learner's, as it would be to a request: its status, its header
// lines, each with its end, and its body. Status 0 says that the learner gives no
// answer on a stream, and is to be asked by a request.
type Answer struct {
	ID         uint64
	Status     int
	Head, Body []byte
}

// AppendAnswer appends a frame.
func AppendAnswer(b []byte, a Answer) []byte {
	start := len(b)
	b = codec.PutBytes(codec.PutUint(codec.PutUint(begin(b, KindAnswer), a.ID), a.Status), a.Head)
	return end(append(b, a.Body...), start)
}

// ReadAnswer reads what follows the kind. Head and Body share b's memory.
func ReadAnswer(b []byte) (a Answer, err error) {
	r := codec.NewReader(b)
	a.ID, a.Status = r.Uint("id"), r.Int("status")
	if a.Status != 0 && (a.Status < 200 || a.Status > 599) {
		r.Fail("status")
	}
	a.Head, a.Body = r.Bytes("head"), r.Rest()
	return a, r.Err(ErrFrame)
}
