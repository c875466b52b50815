package memnet

import (
	"bytes"
	"errors"
	"io"
	"net"
	"net/netip"
	"os"
	"slices"
	"syscall"
	"time"
)

const (
	windowBytes  = 1 << 20  // the most bytes written and not yet read, in one direction; then Write waits
	segmentBytes = 16 << 10 // connections that share a link take turns, one segment at a time
	packetBytes  = 1500     // the segment size on the slowest links
	maxUnacked   = 10       // segments that still pass when only the reverse direction is cut

	firstRetryWait = 200 * time.Millisecond // the first wait to resend a lost segment; doubles up to maxRetryWait
	maxRetryWait   = 2 * time.Minute
	maxRetries     = 15
)

// segment is a part of a stream. A segment without data ends the stream.
type segment struct {
	data    []byte
	arrives time.Time
}

// conn is one end of a TCP connection.
type conn struct {
	owner *Process
	addr  netip.AddrPort
	peer  *conn

	readers, writers    waiters
	received            bytes.Buffer
	closed, writeClosed bool  // by Close, and by CloseWrite
	eof                 bool  // the peer has ended its stream
	failure             error // why the connection has failed, or nil

	unsent, inflight []segment
	pending          int // bytes in both lists
	// unacked counts the segments sent since the reverse direction last worked, and retries the failed attempts to send
	// the next segment.
	unacked, retries   int
	nextSend, arrivals alarm
}

func (p *Process) newConn(at netip.AddrPort) *conn {
	c := &conn{owner: p, addr: at}
	c.readers.L, c.writers.L, p.sockets[c] = &p.net.mu, &p.net.mu, true
	return c
}

func (c *conn) Read(b []byte) (int, error) {
	c.readers.L.Lock()
	defer c.readers.L.Unlock()
	for ; ; c.readers.wait(c.owner.net) {
		switch {
		case c.closed:
			return 0, tcpError("read", c.peer.addr, net.ErrClosed)
		case c.readers.expired():
			return 0, tcpError("read", c.peer.addr, os.ErrDeadlineExceeded)
		case c.received.Len() > 0 || len(b) == 0:
			c.peer.writers.Broadcast()
			return c.received.Read(b)
		case c.eof:
			return 0, io.EOF
		case c.failure != nil:
			return 0, tcpError("read", c.peer.addr, c.failure)
		}
	}
}

func (c *conn) Write(b []byte) (written int, _ error) {
	c.writers.L.Lock()
	defer c.writers.L.Unlock()
	for ; ; c.writers.wait(c.owner.net) {
		n, err := c.enqueue(b[written:])
		if err != nil {
			return written, tcpError("write", c.peer.addr, err)
		}
		if written += n; written == len(b) {
			return written, nil
		}
	}
}

// WriteNow implements tlsnet.DirectWriter: it writes as much as fits without waiting. So streams between nodes take the
// same path as on a real socket.
func (c *conn) WriteNow(b []byte) (n int, buffered bool) {
	c.owner.net.locked(func() { n, _ = c.enqueue(b) }) // the next Write returns the error
	return n, false
}

// enqueue sends as much of b as the window allows, and returns how many bytes that is.
func (c *conn) enqueue(b []byte) (int, error) {
	switch {
	case c.closed:
		return 0, net.ErrClosed
	case c.writeClosed:
		return 0, syscall.EPIPE
	case c.writers.expired():
		return 0, os.ErrDeadlineExceeded
	case c.failure != nil:
		return 0, c.failure
	}
	n := min(len(b), windowBytes-c.pending-c.peer.received.Len())
	for data := range slices.Chunk(bytes.Clone(b[:n]), c.segmentSize()) {
		c.unsent = append(c.unsent, segment{data: data})
	}
	c.pending += n
	c.send()
	return n, nil
}

// segmentSize returns how many bytes the link carries in a millisecond, within limits. A write waits for one segment of
// each other connection, so a slow link needs small segments.
func (c *conn) segmentSize() int {
	if bits := c.owner.net.link(c.addr.Addr(), c.peer.addr.Addr()).Bandwidth; bits > 0 {
		return min(max(bits/8/1000, packetBytes), segmentBytes)
	}
	return segmentBytes
}

// send puts unsent segments on the link, each when the previous one has left. If the link drops a segment, or too many
// lack an acknowledgement, it retries with backoff.
func (c *conn) send() {
	n := c.owner.net
	for len(c.unsent) > 0 && !time.Now().Before(c.nextSend.at) {
		if !n.drops(c.peer.addr, c.addr, 0) {
			c.unacked = 0
		}
		data := c.unsent[0].data
		if n.drops(c.addr, c.peer.addr, len(data)) || c.unacked >= maxUnacked {
			c.nextSend.set(n, time.Now().Add(min(firstRetryWait<<c.retries, maxRetryWait)), c.send)
			if c.retries++; c.retries > maxRetries {
				c.fail(syscall.ETIMEDOUT)
			}
			break
		}
		departs, arrives := n.transmit(c.addr.Addr(), c.peer.addr.Addr(), len(data))
		c.unsent, c.inflight = c.unsent[1:], append(c.inflight, segment{data, arrives})
		c.unacked, c.retries = c.unacked+1, 0
		if departs.After(time.Now()) {
			c.nextSend.set(n, departs, c.send)
		}
	}
	c.deliver()
}

// deliver passes the segments that have arrived to the peer.
func (c *conn) deliver() {
	for ; len(c.inflight) > 0; c.inflight = c.inflight[1:] {
		s := c.inflight[0]
		switch {
		case s.arrives.After(time.Now()):
			c.arrivals.set(c.owner.net, s.arrives, c.deliver)
			return
		case s.data == nil:
			c.peer.eof = true
		case !c.peer.closed:
			c.peer.received.Write(s.data)
		case !c.owner.net.drops(c.peer.addr, c.addr, 0):
			c.failAfterPeerData()
		}
		c.pending -= len(s.data)
		c.peer.readers.Broadcast()
	}
}

// failAfterPeerData resets a connection whose peer is closed. The reset does not overtake what the peer has sent.
func (c *conn) failAfterPeerData() {
	if len(c.peer.inflight) == 0 {
		c.fail(syscall.ECONNRESET)
	}
	c.writers.Broadcast()
}

func (c *conn) fail(err error) {
	c.failure, c.unsent = err, nil
	c.readers.Broadcast()
	c.writers.Broadcast()
}

func (c *conn) endStream() {
	if !c.writeClosed && c.failure == nil {
		c.writeClosed, c.unsent = true, append(c.unsent, segment{})
		c.send()
	}
}

func (c *conn) release() {
	delete(c.owner.sockets, c)
	if c.owner.net.poweredOff[c.addr.Addr()] {
		c.fail(syscall.ENETDOWN)
	}
	c.closed, c.received = true, bytes.Buffer{}
	c.endStream()
	c.readers.Broadcast()
	c.writers.Broadcast()
	c.peer.writers.Broadcast()
}

func (c *conn) CloseWrite() error {
	c.owner.net.locked(c.endStream)
	return nil
}

func (c *conn) SetDeadline(t time.Time) error {
	return errors.Join(c.SetReadDeadline(t), c.SetWriteDeadline(t))
}

func (c *conn) SetReadDeadline(t time.Time) error  { return c.readers.setDeadline(t) }
func (c *conn) SetWriteDeadline(t time.Time) error { return c.writers.setDeadline(t) }
func (c *conn) Close() error                       { return c.owner.close(c) }
func (c *conn) LocalAddr() net.Addr                { return net.TCPAddrFromAddrPort(c.addr) }
func (c *conn) RemoteAddr() net.Addr               { return net.TCPAddrFromAddrPort(c.peer.addr) }
func (c *conn) String() string                     { return "tcp " + c.addr.String() + " to " + c.peer.addr.String() }
