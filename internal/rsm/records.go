package rsm

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"io"

	"paxos/internal/base/codec"
)

// BufferBytes is how much a RecordWriter or RecordReader buffers.
const BufferBytes = 64 << 10

// RecordWriter writes the records of a snapshot. Each is preceded by its length, as a varint.
type RecordWriter struct {
	w io.Writer
	// pending is the output that is not yet written to w, and record is the memory that Buffer reuses.
	pending []byte
	record  []byte
	written int64
	err     error
}

// NewRecordWriter returns a writer whose output begins with mark, which names the format.
func NewRecordWriter(w io.Writer, mark string) *RecordWriter {
	return &RecordWriter{w: w, pending: []byte(mark)}
}

// Buffer returns an empty slice to build the next record in.
func (w *RecordWriter) Buffer() []byte { return w.record[:0] }

// Write writes a record that was appended to Buffer. It reports whether all writes have succeeded so far.
func (w *RecordWriter) Write(record []byte) bool {
	w.record, w.pending = record, codec.PutBytes(w.pending, record)
	if len(w.pending) >= BufferBytes {
		_, _ = w.Flush() // the error is kept
	}
	return w.err == nil
}

// Flush writes the buffered records. It returns the bytes written in all, and the first error.
func (w *RecordWriter) Flush() (int64, error) {
	if w.err == nil {
		var n int
		n, w.err = w.w.Write(w.pending)
		w.written += int64(n)
	}
	w.pending = w.pending[:0]
	return w.written, w.err
}

// RecordReader reads the output of a RecordWriter. Its errors come from the underlying reader, or wrap ErrFormat.
type RecordReader struct {
	r io.Reader
	b []byte // read from r, and not consumed yet
	// buf is the memory behind b. rec collects a record that did not arrive in one read.
	buf  []byte
	rec  []byte
	next codec.Reader // Next returns a pointer to this reader
}

// NewRecordReader returns a reader of r.
func NewRecordReader(r io.Reader) *RecordReader { return &RecordReader{r: r} }

// fill refills s.b. It returns io.EOF only at the end. Like package bufio, it gives up after 100 reads that return
// nothing.
func (s *RecordReader) fill() error {
	if s.buf == nil {
		s.buf = make([]byte, BufferBytes)
	}
	for range 100 {
		n, err := s.r.Read(s.buf)
		if n > 0 {
			s.b = s.buf[:n]
			return nil
		}
		if err != nil {
			return err
		}
	}
	return io.ErrNoProgress
}

// ReadFull fills p with bytes that are not in a record. Its error is never io.EOF.
func (s *RecordReader) ReadFull(p []byte) error {
	for len(p) > 0 {
		if len(s.b) == 0 {
			if err := s.fill(); errors.Is(err, io.EOF) {
				return fmt.Errorf("%w: the state ends early", ErrFormat)
			} else if err != nil {
				return err
			}
		}
		n := copy(p, s.b)
		p, s.b = p[n:], s.b[n:]
	}
	return nil
}

// Next returns the next record, which is valid until the next call. It allocates only for bytes that have arrived,
// whatever the length says.
func (s *RecordReader) Next() (*codec.Reader, error) {
	left, err := s.length()
	if err != nil {
		return nil, err
	}
	if left <= len(s.b) {
		s.next, s.b = codec.NewReader(s.b[:left]), s.b[left:]
		return &s.next, nil
	}
	s.rec = s.rec[:0]
	for left > 0 {
		n := min(left, BufferBytes)
		at := len(s.rec)
		s.rec = append(s.rec, make([]byte, n)...)
		if err := s.ReadFull(s.rec[at:]); err != nil {
			return nil, err
		}
		left -= n
	}
	s.next = codec.NewReader(s.rec)
	return &s.next, nil
}

// length reads the length of a record.
func (s *RecordReader) length() (int, error) {
	var size [binary.MaxVarintLen64]byte
	n := 0
	for more := true; more && n < len(size); n++ {
		if err := s.ReadFull(size[n : n+1]); err != nil {
			return 0, err
		}
		more = size[n] >= 0x80
	}
	r := codec.NewReader(size[:n])
	length := r.Int("length of a record")
	return length, r.End(ErrFormat)
}

// Each calls read for each of the next n records, which read must consume entirely.
func (s *RecordReader) Each(n int, read func(*codec.Reader)) error {
	for range n {
		record, err := s.Next()
		if err != nil {
			return err
		}
		read(record)
		if err := record.End(ErrFormat); err != nil {
			return err
		}
	}
	return nil
}

// End returns an error unless all bytes are consumed.
func (s *RecordReader) End() (err error) {
	if len(s.b) == 0 {
		err = s.fill()
	}
	if err == nil {
		return fmt.Errorf("%w: bytes after the state", ErrFormat)
	} else if errors.Is(err, io.EOF) {
		return nil
	}
	return err
}

// Rest returns a reader of all bytes that are not consumed yet.
func (s *RecordReader) Rest() io.Reader { return io.MultiReader(bytes.NewReader(s.b), s.r) }
