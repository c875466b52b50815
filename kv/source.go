package kv

import (
	"encoding/binary"
	"errors"
	"fmt"
	"io"

	"paxos/internal/base/codec"
)

// source reads records.
type source struct {
	r     io.Reader
	b     []byte // read, and not taken yet
	space []byte
	rec   []byte
}

// more reads on; it gives io.EOF only at the end.
func (s *source) more() error {
	if s.space == nil {
		s.space = make([]byte, mostBuffered)
	}
	for range 100 {
		n, err := s.r.Read(s.space)
		if n > 0 {
			s.b = s.space[:n]
			return nil
		}
		if err != nil {
			return err
		}
	}
	return io.ErrNoProgress
}

// take fills p; its error is never io.EOF.
func (s *source) take(p []byte) error {
	for len(p) > 0 {
		if len(s.b) == 0 {
			if err := s.more(); errors.Is(err, io.EOF) {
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

// record gives the next record, until the one after it is read. It allocates
// in step with what is really there, whatever the length says.
func (s *source) record() (*codec.Reader, error) {
	var size []byte
	for len(size) == 0 || size[len(size)-1] >= 0x80 && len(size) < binary.MaxVarintLen64 {
		var one [1]byte
		if err := s.take(one[:]); err != nil {
			return nil, err
		}
		size = append(size, one[0])
	}
	r := codec.NewReader(size)
	left := r.Int("length of a record")
	if err := r.End(ErrFormat); err != nil {
		return nil, err
	}
	s.rec = s.rec[:0]
	for left > 0 {
		n := min(left, mostBuffered)
		at := len(s.rec)
		s.rec = append(s.rec, make([]byte, n)...)
		if err := s.take(s.rec[at:]); err != nil {
			return nil, err
		}
		left -= n
	}
	r = codec.NewReader(s.rec)
	return &r, nil
}
