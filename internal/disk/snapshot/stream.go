package snapshot

import (
	"crypto/sha256"
	"io"

	"paxos/paxos"
)

// Write writes a snapshot, of a state that says itself what it is in bytes, to anything:
// a learner at that slot keeps the same bytes. It holds one chunk in memory. After an
// error, the state's own among them, what was written is no whole snapshot, and is
// refused as one that is cut off.
func Write(to io.Writer, h Header, state io.WriterTo) (paxos.Digest, error) {
	s, err := newSink(to, h, ChunkBytes)
	if err != nil {
		return paxos.Digest{}, err
	}
	if _, err := state.WriteTo(s); err != nil {
		return paxos.Digest{}, err
	}
	return s.finish()
}

// Load reads a snapshot from anything, to its end: all checksums, and the state by way of
// decode, whose error says that it does not understand it. The name is for errors, which
// are a *DamageError, an *UnknownError, or the reader's.
func Load(from io.Reader, name string, decode func(io.Reader) (paxos.State, error)) (
	Header, paxos.State, paxos.Digest, error) {
	s, err := newSource(from, name, sha256.New())
	if err != nil {
		return Header{}, nil, paxos.Digest{}, err
	}
	state, err := s.state(decode)
	return s.head, state, s.digest, err
}

// ReadHeader reads only of what the snapshot at the beginning of a stream is. Its errors
// are those of Load.
func ReadHeader(from io.Reader, name string) (Header, error) {
	s, err := newSource(from, name, nil)
	if err != nil {
		return Header{}, err
	}
	return s.head, nil
}
