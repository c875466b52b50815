package snapshot

import (
	"bytes"
	"errors"
	"io"

	"paxos/paxos"
)

// ReadEnds returns the header and the digest of a snapshot file of the given size. It reads only the header and the
// trailer, so it detects a truncated file but not damage in between. It returns the same errors as Load. If only the
// trailer is invalid, ReadEnds returns the header along with the error.
func ReadEnds(file io.ReaderAt, size int64, name string) (Header, paxos.Digest, error) {
	head := make([]byte, min(size, headerBytes))
	if _, err := file.ReadAt(head, 0); err != nil && !errors.Is(err, io.EOF) {
		return Header{}, paxos.Digest{}, err
	}
	s, err := newChunkReader(bytes.NewReader(head), name, nil)
	if err != nil {
		return Header{}, paxos.Digest{}, err
	}
	s.offset = max(s.offset, size-trailerBytes)
	s.from = io.NewSectionReader(file, s.offset, trailerBytes)
	err = s.readTrailer()
	if errors.Is(err, io.EOF) {
		err = nil
	}
	return s.head, s.digest, err
}
