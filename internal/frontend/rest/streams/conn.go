package streams

import (
	"io"
	"net"
	"time"

	"paxos/internal/node/httpbase"
	"paxos/internal/wire"
)

// partBytes is the most that is written under one deadline.
const partBytes = 256 << 10

// Conn is the connection of a stream. The peer may be slow, but not silent: it must send something within
// wire.SilenceLimit, and accept each part of a write within wire.WriteLimit, however long the frame is. One goroutine
// may read while another writes.
type Conn struct {
	net.Conn
	first io.Reader // the bytes that came with the handshake, then the connection
	until time.Time
}

// NewConn wraps conn. If early is not nil, it must yield the bytes that came with the handshake, and then those of
// conn.
func NewConn(conn net.Conn, early io.Reader) *Conn {
	c := &Conn{Conn: conn}
	c.first = conn
	if early != nil {
		c.first = early
	}
	return c
}

// Read implements io.Reader. It moves the deadline once for each beat, and not for each call.
func (c *Conn) Read(b []byte) (int, error) {
	if now := time.Now(); c.until.Sub(now) < wire.SilenceLimit-wire.BeatEvery {
		c.until = now.Add(wire.SilenceLimit)
		if err := c.SetReadDeadline(c.until); err != nil {
			return 0, err
		}
	}
	return c.first.Read(b)
}

// Write implements io.Writer.
func (c *Conn) Write(b []byte) (int, error) {
	return httpbase.WriteWithin(c.Conn, b, partBytes, wire.WriteLimit)
}
