package wire

import (
	"encoding/binary"
	"fmt"
	"io"
)

const defaultBufferBytes = 64 << 10

// Frames reads frames from a connection.
type Frames struct {
	from io.Reader
	// If keepsFrames is set, returned frames are never overwritten, because the buffer is not reused. A caller that
	// keeps one frame then keeps the whole buffer alive.
	keepsFrames bool
	buf         []byte
	start, end  int // buf[start:end] has been read, but not yet returned
}

// NewFrames returns a reader whose frames are valid until the next frame is read.
func NewFrames(from io.Reader) *Frames { return &Frames{from: from} }

// NewKeptFrames returns a reader whose frames are never overwritten.
func NewKeptFrames(from io.Reader) *Frames { return &Frames{from: from, keepsFrames: true} }

// Next returns the kind and the content of the next frame. Kind 0 is a heartbeat. Next reads from the connection only
// if no whole frame is buffered.
func (f *Frames) Next() (Kind, []byte, error) {
	if err := f.fill(lengthBytes); err != nil {
		return 0, nil, err
	}
	n := int(binary.BigEndian.Uint32(f.buf[f.start:]))
	switch {
	case n == 0:
		f.start += lengthBytes
		return 0, nil, nil
	case n > MaxFrameBytes:
		return 0, nil, fmt.Errorf("%w: %d bytes, at most %d are allowed", ErrFrame, n, MaxFrameBytes)
	}
	if err := f.fill(lengthBytes + n); err != nil {
		if err == io.EOF {
			err = io.ErrUnexpectedEOF
		}
		return 0, nil, err
	}
	frame := f.buf[f.start+lengthBytes : f.start+lengthBytes+n : f.start+lengthBytes+n]
	f.start += lengthBytes + n
	if frame[0] == 0 {
		return 0, nil, fmt.Errorf("%w: kind 0", ErrFrame)
	}
	return Kind(frame[0]), frame[1:], nil
}

// NextSize waits for the length of the next frame, and returns it. It does not read the frame. Like Next, it
// invalidates the previous frame.
func (f *Frames) NextSize() (int, error) {
	if f.start == f.end && len(f.buf) > 2*defaultBufferBytes { // an idle connection keeps no large buffer
		f.buf, f.start, f.end = nil, 0, 0
	}
	if err := f.fill(lengthBytes); err != nil {
		return 0, err
	}
	return int(binary.BigEndian.Uint32(f.buf[f.start:])), nil
}

// NeedsRead reports whether Next would have to read from the connection, because no whole frame is buffered.
func (f *Frames) NeedsRead() bool {
	n := f.end - f.start
	return n < lengthBytes || n < lengthBytes+int(binary.BigEndian.Uint32(f.buf[f.start:]))
}

// fill reads until n bytes are buffered.
func (f *Frames) fill(n int) error {
	for f.end-f.start < n {
		if f.end == len(f.buf) {
			f.grow(n)
		}
		got, err := f.from.Read(f.buf[f.end:])
		f.end += got
		if err != nil && f.end-f.start < n {
			if err == io.EOF && f.end > f.start {
				err = io.ErrUnexpectedEOF
			}
			return err
		}
	}
	return nil
}

// grow makes room at the end of the buffer. The length n comes from the peer and is not trusted, so the buffer grows
// only as bytes arrive.
func (f *Frames) grow(n int) {
	rest := f.buf[f.start:f.end]
	if !f.keepsFrames && f.start > 0 && len(rest) <= len(f.buf)/2 {
		copy(f.buf, rest)
	} else {
		buf := make([]byte, max(defaultBufferBytes, min(n, 2*len(rest))+defaultBufferBytes/16))
		copy(buf, rest)
		f.buf = buf
	}
	f.start, f.end = 0, len(rest)
}
