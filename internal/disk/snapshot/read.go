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

// source reads and verifies a snapshot from its beginning. It holds one chunk in memory.
type source struct {
	from   io.Reader
	name   string
	at     int64 // all bytes before this offset are verified
	index  uint64
	head   Header
	sum    hash.Hash // of all bytes before at; if nil, the trailer's digest is not verified
	heads  uint32    // checksum over the length and CRC of every chunk
	digest paxos.Digest
	err    error  // the first error from next, which all later calls return
	buf    []byte // bytes read from at onwards
	rest   []byte // the part of the current payload that Read has not returned yet
}

func sourceOf(file wal.File, name string, sum hash.Hash) (*source, error) {
	size, err := file.Size()
	if err != nil {
		return nil, err
	}
	return newSource(&uncachedFile{file: file, size: size}, name, sum)
}

// newSource reads the header. If sum is not nil, the source also verifies the digest. newSource and next return a
// *DamageError, an *UnknownError or the reader's error. next returns io.EOF after the last chunk of an intact file.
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

// take returns the n bytes at s.at without advancing. n must not decrease until pass is called.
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

// pass advances past the bytes that take returned.
func (s *source) pass() {
	if s.sum != nil {
		s.sum.Write(s.buf)
	}
	s.at += int64(len(s.buf))
	s.buf = s.buf[:0]
}

// next returns the next chunk's payload, which is valid until the next call.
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

// end verifies the trailer, and that no data follows it. It returns io.EOF on success.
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

// uncachedFile reads a file from its beginning. It drops what it has read from the page cache, so that a large file
// reuses a few pages instead of taking as much memory as the state does.
type uncachedFile struct {
	file     wal.File
	at, size int64
}

func (f *uncachedFile) Read(b []byte) (int, error) {
	if f.at == f.size {
		return 0, io.EOF
	}
	n, err := f.file.ReadAt(b[:min(int64(len(b)), f.size-f.at)], f.at)
	before, piece := f.at, f.size/forgetPieces+1
	if f.at += int64(n); err == nil && before/piece != f.at/piece {
		err = wal.ForgetBefore(f.file, f.at)
	}
	return n, err
}

const forgetPieces = 256

// verify reads a synced file in full, checks its checksums and its digest, and returns its header and identity.
func verify(file wal.File, name string, betweenSteps func() error) (Header, fileID, error) {
	s, err := readAll(file, name, sha256.New(), betweenSteps)
	if err != nil {
		return Header{}, fileID{}, err
	}
	return s.head, fileID{s.head.Slot, s.at, s.digest}, nil
}

// readAll reads a file to its end, from the disk instead of the page cache if possible. It calls betweenSteps after
// each chunk.
func readAll(file wal.File, name string, sum hash.Hash, betweenSteps func() error) (*source, error) {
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
		if err = betweenSteps(); err != nil {
			break
		}
	}
	if !errors.Is(err, io.EOF) {
		return nil, err
	}
	return s, nil
}

// load decodes the state in a file that is already verified.
func load(file wal.File, name string, decode func(io.Reader) (paxos.State, error)) (paxos.State, error) {
	s, err := sourceOf(file, name, nil)
	if err != nil {
		return nil, err
	}
	return s.state(decode)
}

// state decodes the state and reads the rest of the file. Damage takes precedence over an error from decode.
func (s *source) state(decode func(io.Reader) (paxos.State, error)) (paxos.State, error) {
	failed := &errorRecorder{from: s}
	state, err := decode(failed)
	left, _ := io.Copy(io.Discard, failed)
	switch {
	case failed.err != nil:
		return nil, failed.err // the original error, not the decoder's version of it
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

// errorRecorder is a reader that records its first error other than io.EOF.
type errorRecorder struct {
	from io.Reader
	err  error
}

func (r *errorRecorder) Read(p []byte) (int, error) {
	n, err := r.from.Read(p)
	if err != nil && !errors.Is(err, io.EOF) && r.err == nil {
		r.err = err
	}
	return n, err
}
