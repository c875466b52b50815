package snapshot

import (
	"bytes"
	"crypto/sha256"
	"errors"
	"fmt"
	"hash"
	"hash/crc32"
	"io"
	"slices"

	"paxos/internal/disk/wal"
	"paxos/paxos"
)

// source reads a snapshot from its beginning, chunk by chunk, and finds out whether
// it is whole. It holds one chunk in memory.
type source struct {
	from   io.Reader
	name   string
	at     int64 // everything before it was found sound
	index  uint64
	head   Header
	sum    hash.Hash // over everything before at; nil: the digest is believed
	heads  uint32    // checksum of the heads of all chunks
	digest paxos.Digest
	err    error  // of the last call of next, for all later ones
	buf    []byte // what was read behind at
	rest   []byte // of the chunk that Read is giving
}

// sourceOf reads a file of a disk.
func sourceOf(file wal.File, name string, sum hash.Hash) (*source, error) {
	size, err := file.Size()
	if err != nil {
		return nil, err
	}
	return newSource(io.NewSectionReader(file, 0, size), name, sum)
}

// newSource reads the header; with a sum it compares the digest. Its errors, and those of next, are io.EOF behind
// the last chunk of a sound file, a *DamageError, an *UnknownError, or the
// reader's.
func newSource(from io.Reader, name string, sum hash.Hash) (*source, error) {
	s := &source{from: from, name: name, sum: sum}
	b, err := s.take(headerBytes)
	if begin := s.buf[:min(len(s.buf), len(magic))]; !bytes.HasPrefix(magic, begin) {
		return nil, &DamageError{File: name, Reason: "not a snapshot", Begins: s.buf}
	}
	if err != nil {
		return nil, err
	}
	h, reason, unknown := decodeHeader(b)
	switch {
	case unknown:
		return nil, &UnknownError{name, reason}
	case reason != "":
		return nil, s.damage("%s", reason)
	}
	s.head = h
	s.pass()
	return s, nil
}

func (s *source) damage(format string, args ...any) error {
	return &DamageError{File: s.name, Offset: s.at, Reason: fmt.Sprintf(format, args...)}
}

// take gives the next n bytes, without going on. It is never asked for fewer than
// before.
func (s *source) take(n int) ([]byte, error) {
	have := len(s.buf)
	s.buf = slices.Grow(s.buf, n-have)[:n]
	got, err := io.ReadFull(s.from, s.buf[have:])
	if err == nil {
		return s.buf, nil
	}
	s.buf = s.buf[:have+got]
	if !errors.Is(err, io.EOF) && !errors.Is(err, io.ErrUnexpectedEOF) {
		return nil, err
	}
	ends := s.at + int64(len(s.buf))
	return nil, &DamageError{File: s.name, Offset: s.at, Reason: fmt.Sprintf("the file ends at byte %d", ends),
		Cut: true}
}

// pass goes on behind what was taken.
func (s *source) pass() {
	if s.sum != nil {
		s.sum.Write(s.buf)
	}
	s.at += int64(len(s.buf))
	s.buf = s.buf[:0]
}

// next gives the next chunk's payload, which is valid until the next call.
func (s *source) next() (payload []byte, err error) {
	if s.err == nil {
		payload, s.err = s.chunk()
	}
	return payload, s.err
}

func (s *source) chunk() ([]byte, error) {
	b, err := s.take(chunkHeadBytes)
	if err != nil {
		return nil, err
	}
	length := le.Uint32(b)
	if length == endMark {
		return nil, s.end()
	}
	if length == 0 || length > ChunkBytes {
		return nil, s.damage("a chunk of %d bytes", length)
	}
	if b, err = s.take(chunkHeadBytes + int(length)); err != nil {
		return nil, err
	}
	payload := b[chunkHeadBytes:]
	if le.Uint32(b[4:]) != chunkSum(b[:4], payload, s.index) {
		return nil, s.damage("the checksum of a chunk does not match")
	}
	s.index++
	s.heads = crc32.Update(s.heads, castagnoli, b[:chunkHeadBytes])
	s.pass()
	return payload, nil
}

// end checks the end of the file; io.EOF says that all is sound.
func (s *source) end() error {
	b, err := s.take(endBytes)
	switch {
	case err != nil:
		return err
	case le.Uint32(b[4:]) != endSum(b):
		return s.damage("the checksum of the trailer does not match")
	case le.Uint64(b[8:]) != uint64(s.at):
		return s.damage("the trailer counts %d bytes before it", le.Uint64(b[8:]))
	case s.sum != nil && !bytes.Equal(b[16:], s.sum.Sum(nil)):
		return s.damage("the content does not match its digest")
	}
	copy(s.digest[:], b[16:])
	s.at += endBytes
	var one [1]byte
	if _, err := io.ReadFull(s.from, one[:]); err == nil {
		return s.damage("data follows the trailer")
	} else if !errors.Is(err, io.EOF) {
		return err
	}
	return io.EOF
}

// Read implements io.Reader over the payloads.
func (s *source) Read(p []byte) (int, error) {
	if len(p) == 0 {
		return 0, nil
	}
	for len(s.rest) == 0 {
		payload, err := s.next()
		if err != nil {
			return 0, err
		}
		s.rest = payload
	}
	n := copy(p, s.rest)
	s.rest = s.rest[n:]
	return n, nil
}

// verify reads all of a file that is synced, and tells what it is.
func verify(file wal.File, name string, breathe func() error) (Header, which, error) {
	s, err := readAll(file, name, sha256.New(), breathe)
	if err != nil {
		return Header{}, which{}, err
	}
	return s.head, which{s.head.Slot, s.at, s.digest}, nil
}

// readAll reads from the disk, where that can be had; breathe is called after every
// chunk.
func readAll(file wal.File, name string, sum hash.Hash, breathe func() error) (*source, error) {
	if err := wal.Forget(file); err != nil {
		return nil, err
	}
	s, err := sourceOf(file, name, sum)
	if err != nil {
		return nil, err
	}
	for {
		if _, err = s.next(); err != nil {
			break
		}
		if err = breathe(); err != nil {
			break
		}
	}
	if !errors.Is(err, io.EOF) {
		return nil, err
	}
	return s, nil
}

// load reads the state out of a file that was verified.
func load(file wal.File, name string, decode func(io.Reader) (paxos.State, error)) (paxos.State, error) {
	s, err := sourceOf(file, name, nil)
	if err != nil {
		return nil, err
	}
	return s.state(decode)
}

// state reads the state and the end of the file. What is damaged is told before what
// is not understood.
func (s *source) state(decode func(io.Reader) (paxos.State, error)) (paxos.State, error) {
	failed := &remembering{from: s}
	state, err := decode(failed)
	left, _ := io.Copy(io.Discard, failed)
	switch {
	case failed.err != nil:
		return nil, failed.err // the disk's word, and not what the decoder made of it
	case err != nil:
		return nil, &UnknownError{s.name, err.Error()}
	case state.Applied() != s.head.Slot+1:
		return nil, &UnknownError{s.name, fmt.Sprintf("its header says slot %d, but its state has applied "+
			"all slots below %d", s.head.Slot, state.Applied())}
	case left > 0:
		return nil, &UnknownError{s.name, "the state ends before the file does"}
	}
	return state, nil
}

// remembering keeps the first error of a reader that is not its end.
type remembering struct {
	from io.Reader
	err  error
}

func (r *remembering) Read(p []byte) (int, error) {
	n, err := r.from.Read(p)
	if err != nil && !errors.Is(err, io.EOF) && r.err == nil {
		r.err = err
	}
	return n, err
}
