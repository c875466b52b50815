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

// chunkReader reads and verifies a snapshot file from its beginning: a header, chunks with checksums, and a trailer. It
// holds one chunk in memory.
type chunkReader struct {
	from   io.Reader
	name   string
	offset int64 // all bytes before this offset are verified
	// index is the number of the next chunk, which its checksum covers.
	index         uint64
	head          Header
	sum           hash.Hash // of all bytes before offset; if nil, the trailer's digest is not verified
	chunkHeadsCRC uint32    // checksum over the length and CRC of every chunk
	digest        paxos.Digest
	err           error  // the first error from next, which all later calls return
	buf           []byte // bytes read from offset onwards
	rest          []byte // the part of the current payload that Read has not returned yet
}

func openChunkReader(file wal.File, name string, sum hash.Hash) (*chunkReader, error) {
	size, err := file.Size()
	if err != nil {
		return nil, err
	}
	return newChunkReader(&uncachedFile{file: file, size: size}, name, sum)
}

// newChunkReader reads the header. If sum is not nil, the reader also verifies the digest. newChunkReader and next
// return a *DamageError, an *UnknownError or the reader's error. next returns io.EOF after the last chunk of an intact
// file.
func newChunkReader(from io.Reader, name string, sum hash.Hash) (*chunkReader, error) {
	s := &chunkReader{from: from, name: name, sum: sum}
	b, err := s.peek(headerBytes)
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
	s.advance()
	return s, nil
}

func (s *chunkReader) damage(format string, args ...any) error {
	return &DamageError{File: s.name, Offset: s.offset, Reason: fmt.Sprintf(format, args...)}
}

// peek returns the n bytes at s.offset without advancing. n must not decrease until advance is called.
func (s *chunkReader) peek(n int) ([]byte, error) {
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
	endOffset := s.offset + int64(len(s.buf))
	return nil, &DamageError{File: s.name, Offset: s.offset, Reason: fmt.Sprintf("the file ends at byte %d", endOffset),
		Cut: true}
}

// advance moves past the bytes that peek returned.
func (s *chunkReader) advance() {
	if s.sum != nil {
		s.sum.Write(s.buf)
	}
	s.offset += int64(len(s.buf))
	s.buf = s.buf[:0]
}

// next returns the next chunk's payload, which is valid until the next call.
func (s *chunkReader) next() (payload []byte, err error) {
	if s.err == nil {
		payload, s.err = s.chunk()
	}
	return payload, s.err
}

func (s *chunkReader) chunk() ([]byte, error) {
	b, err := s.peek(chunkHeadBytes)
	if err != nil {
		return nil, err
	}
	length := le.Uint32(b)
	if length == trailerMark {
		return nil, s.readTrailer()
	}
	if length == 0 || length > ChunkBytes {
		return nil, s.damage("a chunk of %d bytes", length)
	}
	if b, err = s.peek(chunkHeadBytes + int(length)); err != nil {
		return nil, err
	}
	payload := b[chunkHeadBytes:]
	if le.Uint32(b[4:]) != chunkSum(b[:4], payload, s.index) {
		return nil, s.damage("the checksum of a chunk does not match")
	}
	s.index++
	s.chunkHeadsCRC = crc32.Update(s.chunkHeadsCRC, castagnoli, b[:chunkHeadBytes])
	s.advance()
	return payload, nil
}

// readTrailer verifies the trailer, and that no data follows it. It returns io.EOF on success.
func (s *chunkReader) readTrailer() error {
	b, err := s.peek(trailerBytes)
	switch {
	case err != nil:
		return err
	case le.Uint32(b[4:]) != trailerSum(b):
		return s.damage("the checksum of the trailer does not match")
	case le.Uint64(b[8:]) != uint64(s.offset):
		return s.damage("the trailer counts %d bytes before it", le.Uint64(b[8:]))
	case s.sum != nil && !bytes.Equal(b[16:], s.sum.Sum(nil)):
		return s.damage("the content does not match its digest")
	}
	copy(s.digest[:], b[16:])
	s.offset += trailerBytes
	var one [1]byte
	if _, err := io.ReadFull(s.from, one[:]); err == nil {
		return s.damage("data follows the trailer")
	} else if !errors.Is(err, io.EOF) {
		return err
	}
	return io.EOF
}

// Read implements io.Reader over the payloads.
func (s *chunkReader) Read(p []byte) (int, error) {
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
	before, piece := f.at, f.size/evictionSteps+1
	if f.at += int64(n); err == nil && before/piece != f.at/piece {
		err = wal.ForgetBefore(f.file, f.at)
	}
	return n, err
}

// evictionSteps is the number of steps in which uncachedFile drops a file from the page cache.
const evictionSteps = 256

// verify reads a synced file in full, checks its checksums and its digest, and returns its header and identity. It
// calls betweenSteps after each chunk, so that the caller can pause the work, or end it with an error.
func verify(file wal.File, name string, betweenSteps func() error) (Header, fileID, error) {
	s, err := readAll(file, name, sha256.New(), betweenSteps)
	if err != nil {
		return Header{}, fileID{}, err
	}
	return s.head, fileID{s.head.Slot, s.offset, s.digest}, nil
}

// readAll reads a file to its end, from the disk instead of the page cache if possible. It calls betweenSteps after
// each chunk.
func readAll(file wal.File, name string, sum hash.Hash, betweenSteps func() error) (*chunkReader, error) {
	if err := wal.Forget(file); err != nil {
		return nil, err
	}
	s, err := openChunkReader(file, name, sum)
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
	s, err := openChunkReader(file, name, nil)
	if err != nil {
		return nil, err
	}
	return s.decodeState(decode)
}

// decodeState decodes the state and reads the rest of the file. Damage takes precedence over an error from decode.
func (s *chunkReader) decodeState(decode func(io.Reader) (paxos.State, error)) (paxos.State, error) {
	recorder := &errorRecorder{from: s}
	state, err := decode(recorder)
	left, _ := io.Copy(io.Discard, recorder)
	switch {
	case recorder.err != nil:
		return nil, recorder.err // the original error, not the decoder's version of it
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
