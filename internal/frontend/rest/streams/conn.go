package streams

import (
	"io"
	"net"
	"time"

	"paxos/internal/node/httpio"
	"paxos/internal/wire"
)

// partBytes is the largest number of bytes that are written under one deadline.
const partBytes = 256 << 10

// Conn is the connection of a stream. The peer may be slow, but not silent: it must send something within
// wire.SilenceLimit, and accept each part of a write within wire.WriteLimit, however long the frame is. One goroutine
// may read while another writes.
type Conn struct {
	net.Conn
	reader       io.Reader // the bytes that came with the handshake, then the connection
	readDeadline time.Time
}

// NewConn wraps conn. If early is not nil, it must yield the bytes that came with the handshake, and then those of
// conn.
func NewConn(conn net.Conn, early io.Reader) *Conn {
	c := &Conn{Conn: conn}
	c.reader = conn
	if early != nil {
		c.reader = early
	}
	return c
}

// Read implements io.Reader. It extends the deadline once per heartbeat interval, not on each call.
func (c *Conn) Read(b []byte) (int, error) {
	if now := time.Now(); c.readDeadline.Sub(now) < wire.SilenceLimit-wire.HeartbeatEvery {
		c.readDeadline = now.Add(wire.SilenceLimit)
		if err := c.SetReadDeadline(c.readDeadline); err != nil {
			return 0, err
		}
	}
	return c.reader.Read(b)
}

// Write implements io.Writer.
func (c *Conn) Write(b []byte) (int, error) {
	return httpio.WriteWithin(c.Conn, b, partBytes, wire.WriteLimit)
}
