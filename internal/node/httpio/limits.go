package httpio

import (
	"net"
	"time"
)

const (
	// SmallRequestBytes bounds the size of a request's header, and of a body that holds no value.
	SmallRequestBytes = 64 << 10
	// PartBytes is the maximum number of bytes written under one deadline.
	PartBytes = 64 << 10
	// MessageBytes bounds the body of a message, whether in JSON or binary.
	MessageBytes = 8 << 20
)

// WriteInParts calls write with at most size bytes of b at a time, so that each part can have its own deadline.
func WriteInParts(b []byte, size int, write func([]byte) (int, error)) (written int, err error) {
	for n := 0; written < len(b) && err == nil; written += n {
		n, err = write(b[written:min(len(b), written+size)])
	}
	return written, err
}

// WriteWithin writes b to c in parts of at most size bytes, and gives up if one part takes longer than limit.
func WriteWithin(c net.Conn, b []byte, size int, limit time.Duration) (int, error) {
	return WriteInParts(b, size, func(part []byte) (int, error) {
		if err := c.SetWriteDeadline(time.Now().Add(limit)); err != nil {
			return 0, err
		}
		return c.Write(part)
	})
}
