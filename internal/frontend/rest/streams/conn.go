package streams

import (
	"io"
	"net"
	"time"

	"paxos/client/wire"
	"paxos/internal/node/httpbase"
)

// partBytes is the most that is written under one deadline.
const partBytes = 256 << 10

// Conn is the connection of a stream. The other side may be slow, but not silent: it has
// wire.SilenceLimit for each sign of life, and wire.WriteLimit for each part that it takes,
// however long a frame is. One goroutine may read and one may write.
type Conn struct {
	net.Conn
	first io.Reader // bytes that came with the opening, then the connection
	until time.Time
}

// NewConn makes a Conn. Early, if not nil, has the bytes that came with the opening, and then
// those of the connection.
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
