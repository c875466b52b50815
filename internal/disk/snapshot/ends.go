package snapshot

import (
	"bytes"
	"errors"
	"io"

	"paxos/paxos"
)

// Ends tells of what a file of that size is the snapshot, by its header and its end alone:
// one that is cut off is refused, and damage between them is not seen. Its errors are
// those of Load. A sound header is given with an end that is wrong too.
func Ends(file io.ReaderAt, size int64, name string) (Header, paxos.Digest, error) {
	head := make([]byte, min(size, headerBytes))
	if _, err := file.ReadAt(head, 0); err != nil && !errors.Is(err, io.EOF) {
		return Header{}, paxos.Digest{}, err
	}
	s, err := newSource(bytes.NewReader(head), name, nil)
	if err != nil {
		return Header{}, paxos.Digest{}, err
	}
	s.at = max(s.at, size-endBytes)
	s.from = io.NewSectionReader(file, s.at, endBytes)
	err = s.end()
	if errors.Is(err, io.EOF) {
		err = nil
	}
	return s.head, s.digest, err
}
