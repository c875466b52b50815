package snapshot

import (
	"crypto/sha256"
	"io"

	"paxos/paxos"
)

// Write writes a snapshot of state to any writer, in the format of a learner's files, and returns its digest. It holds
// one chunk in memory. After any error, even from state, the output is incomplete, and Load rejects it as truncated.
func Write(to io.Writer, h Header, state io.WriterTo) (paxos.Digest, error) {
	s, err := newChunkWriter(to, h, ChunkBytes)
	if err != nil {
		return paxos.Digest{}, err
	}
	if _, err := state.WriteTo(s); err != nil {
		return paxos.Digest{}, err
	}
	return s.finish()
}

// Load reads a snapshot from any reader to its end, verifies the checksums and the digest, and decodes the state. An
// error from decode means that it does not understand the state. name is used only in errors. Load returns a
// *DamageError, an *UnknownError or the reader's error.
func Load(from io.Reader, name string, decode func(io.Reader) (paxos.State, error)) (
	Header, paxos.State, paxos.Digest, error) {
	s, err := newChunkReader(from, name, sha256.New())
	if err != nil {
		return Header{}, nil, paxos.Digest{}, err
	}
	state, err := s.decodeState(decode)
	return s.head, state, s.digest, err
}

// Check is like Load, but does not decode the state.
func Check(from io.Reader, name string) error {
	s, err := newChunkReader(from, name, sha256.New())
	if err == nil {
		_, err = io.Copy(io.Discard, s)
	}
	return err
}

// ReadHeader reads only the header of the snapshot at the start of a stream. It returns the same errors as Load.
func ReadHeader(from io.Reader, name string) (Header, error) {
	s, err := newChunkReader(from, name, nil)
	if err != nil {
		return Header{}, err
	}
	return s.head, nil
}
