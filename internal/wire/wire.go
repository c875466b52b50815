package wire

import (
	"encoding/binary"
	"errors"
	"math"
	"time"

	"paxos/internal/base/codec"
	"paxos/paxos"
)

// Protocol is what the Upgrade header asks for.
const Protocol = "x-paxos-commands/1"

// Headers of the answer that opens a stream.
const (
	HeaderFrom   = "Paxos-From"   // the id of the node that answers
	HeaderWindow = "Paxos-Window" // how many commands may be in flight
)

// How the two sides know that the other one lives: each sends a beat so often,
// and gives the stream up when it heard nothing for so long, or when a write
// takes so long.
const (
	BeatEvery    = 500 * time.Millisecond
	SilenceLimit = 3 * time.Second
	WriteLimit   = 10 * time.Second
)

// MostBytes is the most that a frame may have after its length: the largest
// command, or the largest result, with room to spare.
const MostBytes = 8 << 20

// Kind tells frames apart. Numbers are never used again for something else.
type Kind byte

// The kinds: Write goes to the service, the others come from it.
const (
	KindWrite   Kind = 1 // a command
	KindApplied Kind = 2 // chosen, applied, and on a quorum of disks
	KindRefused Kind = 3 // a problem, as JSON
	KindLeaving Kind = 4 // the service is going away, and takes no more
	KindFault   Kind = 5 // why the service ends the stream
)

// ErrFrame is wrapped by every error of reading a frame that is malformed.
var ErrFrame = errors.New("malformed frame")

// head is the length that begins a frame; 0 is a beat.
const head = 4

// AppendBeat appends the frame that says only that its sender lives.
func AppendBeat(b []byte) []byte { return append(b, 0, 0, 0, 0) }

func begin(b []byte, kind Kind) []byte { return append(b, 0, 0, 0, 0, byte(kind)) }

// end writes the length of the frame that began at start.
func end(b []byte, start int) []byte {
	binary.BigEndian.PutUint32(b[start:], uint32(len(b)-start-head))
	return b
}

// Write asks for a command to be applied.
type Write struct {
	// ID names it in the answer; no other that is in flight has the same.
	ID uint64
	// Timeout is how long the service shall wait, in whole microseconds; 0: as
	// long as it does by itself.
	Timeout time.Duration
	Key     []byte // the idempotency key, UTF-8; empty for none
	Body    []byte // as package kv writes commands
}

// AppendWrite appends the frame of a Write.
func AppendWrite(b []byte, id uint64, timeout time.Duration, key string, body []byte) []byte {
	start := len(b)
	b = codec.PutUint(begin(b, KindWrite), id)
	b = codec.PutBytes(codec.PutUint(b, uint64(timeout/time.Microsecond)), key)
	return end(append(b, body...), start)
}

// ReadWrite reads what follows the kind. What it gives shares b's memory.
func ReadWrite(b []byte) (w Write, err error) {
	r := codec.NewReader(b)
	w.ID, w.Timeout = r.Uint("id"), readTimeout(&r)
	w.Key, w.Body = r.Bytes("key"), r.Rest()
	return w, r.Err(ErrFrame)
}

func readTimeout(r *codec.Reader) time.Duration {
	micros := r.Uint("timeout")
	if micros > math.MaxInt64/1000 {
		r.Fail("timeout")
	}
	return time.Duration(micros) * time.Microsecond
}

// Applied says where a command took effect, and what it gave.
type Applied struct {
	ID       uint64
	Slot     paxos.Slot
	Position uint32
	Name     paxos.CommandName
	Result   []byte // as package kv writes results
}

// AppendApplied appends a frame.
func AppendApplied(b []byte, a Applied) []byte {
	start := len(b)
	b = codec.PutUint(codec.PutUint(codec.PutUint(begin(b, KindApplied), a.ID), a.Slot), a.Position)
	b = codec.PutUint(codec.PutID(b, a.Name.Session), a.Name.Sequence)
	return end(append(b, a.Result...), start)
}

// ReadApplied reads what follows the kind. Result shares b's memory.
func ReadApplied(b []byte) (a Applied, err error) {
	r := codec.NewReader(b)
	a = Applied{ID: r.Uint("id"), Slot: paxos.Slot(r.Uint("slot")), Position: r.Uint32("position")}
	a.Name = paxos.CommandName{Session: paxos.SessionID(r.ID("session")), Sequence: paxos.Sequence(r.Uint("sequence"))}
	a.Result = r.Rest()
	return a, r.Err(ErrFrame)
}

// AppendRefused appends a frame; problem is what a body of application/problem+json is.
func AppendRefused(b []byte, id uint64, problem []byte) []byte {
	start := len(b)
	return end(append(codec.PutUint(begin(b, KindRefused), id), problem...), start)
}

// ReadRefused reads what follows the kind. Problem shares b's memory.
func ReadRefused(b []byte) (id uint64, problem []byte, err error) {
	r := codec.NewReader(b)
	id, problem = r.Uint("id"), r.Rest()
	return id, problem, r.Err(ErrFrame)
}

// AppendWords appends a frame of a kind whose content is a sentence: KindLeaving,
// KindFault.
func AppendWords(b []byte, kind Kind, words string) []byte {
	start := len(b)
	return end(append(begin(b, kind), words...), start)
}
