package transport

import (
	"bytes"
	"context"
	"errors"
	"hash/crc32"
	"net"
	"os"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"paxos/internal/base/sleep"
	"paxos/paxos"
	"paxos/test/support/testutil"
)

// malformedInputs returns malformed inputs, each of which must end a stream from proposer9.
func malformedInputs() map[string][]byte {
	from := func(peer paxos.NodeID, m paxos.Message) []byte {
		return encodeFrame(nil, paxos.Envelope{From: peer, To: "acceptor1", Message: m})
	}
	good := from("proposer9", paxos.Survey{Question: 1})
	change := func(at int, to byte) []byte { b := bytes.Clone(good); b[at] = to; return b }
	return map[string][]byte{
		"text":                        []byte("GET / HTTP/1.1\r\n\r\n"),
		"a frame too large":           {0xff, 0xff, 0xff, 0xff, 0, 0, 0, 0},
		"a frame just too large":      {2, 0, 0, 1, 0, 0, 0, 0},
		"a wrong checksum":            change(4, good[4]+1),
		"a flipped message":           change(len(good)-1, good[len(good)-1]^1),
		"a keepalive with a checksum": {0, 0, 0, 0, 1, 2, 3, 4},
		"an unknown kind":             frameOf(append([]byte{paxos.FormatVersion, 250}, good[frameHeader+2:]...)),
		"an unknown version":          frameOf(append([]byte{paxos.FormatVersion + 1}, good[frameHeader+1:]...)),
		"a cut message":               frameOf(good[frameHeader : len(good)-1]),
		"a message and more":          frameOf(append(bytes.Clone(good[frameHeader:]), 0)),
		"another node's message":      from("proposer8", paxos.Survey{}),
		"a kind that is refused":      from("proposer9", paxos.Learn{}),
		"a good one, then garbage":    append(bytes.Clone(good), "garbage that is long enough"...),
		"half a frame, then no end":   good[:len(good)-2],
	}
}

func frameOf(message []byte) []byte {
	b := encodeFrame(nil, paxos.Envelope{Message: paxos.Init{}})[:frameHeader]
	n := len(message)
	copy(b, []byte{byte(n >> 24), byte(n >> 16), byte(n >> 8), byte(n)})
	sum := crc32.Checksum(message, castagnoli)
	copy(b[4:], []byte{byte(sum >> 24), byte(sum >> 16), byte(sum >> 8), byte(sum)})
	return append(b, message...)
}

func TestMalformedInputEndsOnlyItsOwnStream(t *testing.T) {
	n := newTestNode(t)
	healthy := dial(t, n, "proposer7", "")
	for name, b := range malformedInputs() {
		s := dial(t, n, "proposer9", "")
		_, err := s.Write(b)
		testutil.Must(t, err)
		if strings.HasPrefix(name, "half") {
			continue // the stream is silent from here on, and ends by timeout
		}
		for err == nil {
			_, err = s.next()
		}
		if timeout, ok := err.(net.Error); ok && timeout.Timeout() {
			t.Errorf("%s: the stream goes on", name)
		}
		healthy.survey(t, 5)
	}
}

func TestTheLargestFrameIsRead(t *testing.T) {
	if b, err := readFrame(bytes.NewReader(frameOf(make([]byte, MaxFrameBytes)))); err != nil ||
		len(b) != MaxFrameBytes {
		t.Errorf("read %d bytes with error %v, want MaxFrameBytes", len(b), err)
	}
}

// frameSeeds returns valid and malformed streams.
func frameSeeds() (list [][]byte) {
	var valid []byte
	value := paxos.Value{Commands: []paxos.Command{{Session: 1, Sequence: 2, Body: []byte("x")}}}
	for _, m := range []paxos.Message{
		paxos.Survey{},
		paxos.Prepare{First: 3},
		paxos.Accept{Proposals: []paxos.Proposal{{Slot: 4, Value: value}}},
		paxos.Learn{Votes: []paxos.Vote{{Slot: 5, Value: &value}}},
		paxos.Propose{Commands: value.Commands},
		paxos.SnapshotPart{Bytes: []byte("y")},
	} {
		list = append(list, encodeFrame(nil, paxos.Envelope{From: "proposer9", To: "acceptor1", Message: m}))
		valid = appendKeepalive(append(valid, list[len(list)-1]...))
	}
	list = append(list, valid, appendKeepalive(nil), nil)
	for _, b := range malformedInputs() {
		list = append(list, b)
	}
	return list
}

// FuzzFrames checks that the frames that are read match the input byte for byte.
func FuzzFrames(f *testing.F) {
	for _, b := range frameSeeds() {
		f.Add(b)
	}
	f.Fuzz(func(t *testing.T, b []byte) {
		in := &frameReader{from: bytes.NewReader(b), onControl: func(frameKind) error { return nil }}
		var again []byte
		for {
			message, err := in.next()
			if err != nil {
				break
			}
			if in.kind != wholeFrame { // these have other encodings, but cannot make a message longer than the input
				again = append(again, b[len(again):len(b)-in.from.(*bytes.Reader).Len()]...)
				if len(message) > len(again) {
					t.Fatalf("%x gave a message of %d bytes", again, len(message))
				}
				continue
			}
			if message == nil {
				again = appendKeepalive(again)
			} else {
				again = append(again, frameOf(message)...)
			}
		}
		if !bytes.HasPrefix(b, again) {
			t.Fatalf("%x was read as %x", b, again)
		}
	})
}

// FuzzStreams sends arbitrary bytes. The stream must end with its connection, and deliver only complete messages from
// the peer itself.
func FuzzStreams(f *testing.F) {
	for _, b := range frameSeeds() {
		f.Add(b)
	}
	f.Fuzz(func(t *testing.T, b []byte) {
		near, far := net.Pipe()
		var taken []byte
		s := &stream{Connection: Connection{Conn: near, Peer: "proposer9"}, queue: newSendQueue(nil)}
		s.Buffered, s.congestedAt = near, new(atomic.Int64)
		s.handle = func(e paxos.Envelope) error {
			if e.From != "proposer9" {
				t.Errorf("a message from %q was accepted", string(e.From))
			}
			taken = encodeFrame(taken, e)
			return nil
		}
		ended := make(chan error, 1)
		go func() { ended <- s.run(context.Background()) }()
		go func() {
			_, _ = far.Write(b)
			_ = far.Close()
		}()
		select {
		case <-ended:
		case <-time.After(testTimeout):
			t.Fatal("the stream does not end")
		}
		if len(taken) > len(b) {
			t.Fatalf("an input of %d bytes delivered messages of %d bytes", len(b), len(taken))
		}
	})
}

func TestStreamOutlastsAFrameThatArrivesSlowly(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		near, far := net.Pipe()
		defer near.Close()
		go func() {
			for _, b := range encodeFrame(nil,
				paxos.Envelope{From: "proposer9", To: "acceptor1", Message: paxos.Survey{}}) {
				if _, err := far.Write([]byte{b}); err != nil || !sleep.For(t.Context(), readTimeout/2) {
					return
				}
			}
		}()
		frames := 0
		s := &stream{Connection: Connection{Conn: near, Buffered: near, Peer: "proposer9"}}
		s.handle = func(paxos.Envelope) error { frames++; return nil }
		if err := s.read(); frames != 1 || !errors.Is(err, os.ErrDeadlineExceeded) {
			t.Errorf("read %d frames until %v, want 1 and then a timeout", frames, err)
		}
	})
}
