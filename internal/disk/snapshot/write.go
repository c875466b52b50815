package snapshot

import (
	"crypto/sha256"
	"hash"
	"hash/crc32"
	"io"

	"paxos/internal/base/failpoint"
	"paxos/internal/base/pace"
	"paxos/internal/disk/wal"
	"paxos/paxos"
)

// syncBytes is the default number of bytes between two syncs. A single large sync at the end would delay all other
// syncs on the same disk until it finished.
const syncBytes = 4 << 20

// syncedFile writes a file sequentially and syncs it at intervals.
type syncedFile struct {
	file        wal.File
	at          int64
	unsynced    int64
	writtenBack int64 // writeback was started for the bytes before this offset
	syncEvery   int64 // bytes between two syncs
}

// NewSyncingWriter returns a writer of an empty file, which syncs at intervals. The caller must sync at the end.
func NewSyncingWriter(file wal.File) io.Writer { return &syncedFile{file: file, syncEvery: syncBytes} }

func (f *syncedFile) Write(b []byte) (int, error) {
	n, err := f.file.WriteAt(b, f.at)
	if err != nil {
		return n, err
	}
	f.at += int64(n)
	if f.unsynced += int64(n); f.unsynced < f.syncEvery {
		return n, f.writeBack()
	}
	f.unsynced, f.writtenBack = 0, f.at
	if err := f.file.Sync(); err != nil {
		return n, err
	}
	// Free the page cache for newer data.
	return n, wal.Forget(f.file)
}

// writeBack starts the disk's writeback after each pace.StepBytes, so that the next sync has little left to write.
func (f *syncedFile) writeBack() error {
	from := f.writtenBack
	if f.at-from < pace.StepBytes {
		return nil
	}
	f.writtenBack = f.at
	return wal.WriteBack(f.file, from, f.at-from)
}

// chunkWriter splits the bytes of a state into chunks. It holds one chunk in memory.
type chunkWriter struct {
	to            io.Writer
	offset        int64
	index         uint64
	sum           hash.Hash
	chunkHeadsCRC uint32 // checksum over the length and CRC of every chunk
	chunk         []byte // room for the length and CRC, then the payload so far
	// betweenSteps is called after each piece of work. It may pause the writer, or end it with an error.
	betweenSteps func() error
}

// newChunkWriter writes the header. chunk is the payload size of a full chunk, in bytes.
func newChunkWriter(to io.Writer, h Header, chunk int) (*chunkWriter, error) {
	s := &chunkWriter{
		to:           to,
		sum:          sha256.New(),
		chunk:        make([]byte, chunkHeadBytes, chunkHeadBytes+chunk),
		betweenSteps: func() error { return nil },
	}
	return s, s.put(h.encode())
}

func (s *chunkWriter) put(b []byte) error {
	if _, err := s.to.Write(b); err != nil {
		return err
	}
	s.sum.Write(b)
	s.offset += int64(len(b))
	return nil
}

func (s *chunkWriter) Write(p []byte) (written int, err error) {
	for len(p) > 0 {
		n := min(len(p), cap(s.chunk)-len(s.chunk))
		s.chunk = append(s.chunk, p[:n]...)
		p, written = p[n:], written+n
		if err := s.betweenSteps(); err != nil {
			return written, err
		}
		if len(s.chunk) == cap(s.chunk) {
			if err := s.flush(); err != nil {
				return written, err
			}
		}
	}
	return written, nil
}

func (s *chunkWriter) flush() error {
	if len(s.chunk) == chunkHeadBytes {
		return nil
	}
	sealChunk(s.chunk, s.index)
	s.chunkHeadsCRC = crc32.Update(s.chunkHeadsCRC, castagnoli, s.chunk[:chunkHeadBytes])
	failpoint.Hit("snapshot-before-chunk")
	if err := s.put(s.chunk); err != nil {
		return err
	}
	failpoint.Hit("snapshot-after-chunk")
	s.index++
	s.chunk = s.chunk[:chunkHeadBytes]
	return s.betweenSteps()
}

// finish writes the last chunk and the trailer, and returns the digest.
func (s *chunkWriter) finish() (paxos.Digest, error) {
	if err := s.flush(); err != nil {
		return paxos.Digest{}, err
	}
	digest := paxos.Digest(s.sum.Sum(nil))
	return digest, s.put(encodeTrailer(s.offset, digest))
}
