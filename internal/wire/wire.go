package wire

import (
	"encoding/binary"
	"errors"
	"math"
	"time"

	"paxos/internal/base/codec"
	"paxos/paxos"
)

// Protocol is the value of the Upgrade header that opens a stream of commands.
const Protocol = "x-paxos-commands/1"

// Headers of the answer that opens a stream.
const (
	HeaderFrom   = "Paxos-From"   // the id of the node that answers
	HeaderWindow = "Paxos-Window" // how many commands may be in flight
)

// Each side sends a heartbeat every HeartbeatEvery. It ends the stream if it receives nothing for SilenceLimit, or if a
// write takes longer than WriteLimit.
const (
	HeartbeatEvery = 500 * time.Millisecond
	SilenceLimit   = 3 * time.Second
	WriteLimit     = 10 * time.Second
)

// MaxFrameBytes is the maximum size of a frame, not counting its length. It exceeds the largest command and the largest
// result.
const MaxFrameBytes = 8 << 20

// Kind is the type of a frame. Never reuse a number.
type Kind byte

// The kinds of frames on a stream of commands. KindWrite goes to the client service, and the others come from it.
const (
	KindWrite   Kind = 1 // a command
	KindApplied Kind = 2 // chosen, applied, and on a quorum of disks
	KindRefused Kind = 3 // a problem, as JSON
	KindLeaving Kind = 4 // the service is stopping, and accepts no more commands
	KindFault   Kind = 5 // why the service ends the stream
)

// ErrFrame is wrapped by every error about a malformed frame.
var ErrFrame = errors.New("malformed frame")

// lengthBytes is the size of the length that begins a frame. A length of 0 is a heartbeat.
const lengthBytes = 4

// AppendHeartbeat appends a heartbeat frame.
func AppendHeartbeat(b []byte) []byte { return append(b, 0, 0, 0, 0) }

func beginFrame(b []byte, kind Kind) []byte { return append(b, 0, 0, 0, 0, byte(kind)) }

// endFrame writes the length of the frame that began at start.
func endFrame(b []byte, start int) []byte {
	binary.BigEndian.PutUint32(b[start:], uint32(len(b)-start-lengthBytes))
	return b
}

// Write asks for a command to be applied.
type Write struct {
	// ID identifies the command in its answer. It must be unique among the commands in flight.
	ID uint64
	// Timeout is how long the service may wait. It is sent in whole microseconds. 0 selects the service's default.
	Timeout time.Duration
	Key     []byte // the idempotency key, UTF-8; empty for none
	Body    []byte // the command, encoded by package kv
}

// AppendWrite appends the frame of a Write.
func AppendWrite(b []byte, id uint64, timeout time.Duration, key string, body []byte) []byte {
	start := len(b)
	b = codec.PutUint(beginFrame(b, KindWrite), id)
	b = codec.PutBytes(codec.PutUint(b, uint64(timeout/time.Microsecond)), key)
	return endFrame(append(b, body...), start)
}

// DecodeWrite decodes the content of a KindWrite frame. The result shares b's memory.
func DecodeWrite(b []byte) (w Write, err error) {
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

// Applied holds the position in the log at which a command took effect, and its result.
type Applied struct {
	ID       uint64
	Slot     paxos.Slot
	Position uint32
	Name     paxos.CommandName
	Result   []byte // encoded by package kv
}

// AppendApplied appends the frame of an Applied.
func AppendApplied(b []byte, a Applied) []byte {
	start := len(b)
	b = codec.PutUint(codec.PutUint(codec.PutUint(beginFrame(b, KindApplied), a.ID), a.Slot), a.Position)
	b = codec.PutUint(codec.PutID(b, a.Name.Session), a.Name.Sequence)
	return endFrame(append(b, a.Result...), start)
}

// DecodeApplied decodes the content of a KindApplied frame. Result shares b's memory.
func DecodeApplied(b []byte) (a Applied, err error) {
	r := codec.NewReader(b)
	a = Applied{ID: r.Uint("id"), Slot: paxos.Slot(r.Uint("slot")), Position: r.Uint32("position")}
	a.Name = paxos.CommandName{Session: paxos.SessionID(r.ID("session")), Sequence: paxos.Sequence(r.Uint("sequence"))}
	a.Result = r.Rest()
	return a, r.Err(ErrFrame)
}

// AppendRefused appends a KindRefused frame. problem is a body of the type application/problem+json.
func AppendRefused(b []byte, id uint64, problem []byte) []byte {
	start := len(b)
	return endFrame(append(codec.PutUint(beginFrame(b, KindRefused), id), problem...), start)
}

// DecodeRefused decodes the content of a KindRefused frame. problem shares b's memory.
func DecodeRefused(b []byte) (id uint64, problem []byte, err error) {
	r := codec.NewReader(b)
	id, problem = r.Uint("id"), r.Rest()
	return id, problem, r.Err(ErrFrame)
}

// AppendText appends a frame whose content is a sentence: KindLeaving or KindFault.
func AppendText(b []byte, kind Kind, text string) []byte {
	start := len(b)
	return endFrame(append(beginFrame(b, kind), text...), start)
}
