package tlsnet

import (
	"crypto/tls"
	"net"
	"sync"
	"sync/atomic"
)

// DirectWriter writes to a connection without waiting.
type DirectWriter interface {
	// WriteNow returns the number of bytes that the connection has accepted. If buffered is true, some of them are
	// still in memory because the socket had no room. The caller must then call Write, which sends them first.
	WriteNow(b []byte) (n int, buffered bool)
}

// DirectWriterOf returns the DirectWriter of a connection, or nil if the connection supports only Write.
func DirectWriterOf(c net.Conn) DirectWriter {
	switch c := c.(type) {
	case *Conn:
		if c.socket.direct != nil {
			return c
		}
	case DirectWriter:
		return c
	default:
		if w := newNonBlockingWriter(c); w != nil {
			return w
		}
	}
	return nil
}

// Conn is a connection with TLS.
type Conn struct {
	*tls.Conn
	// OfferedHTTP1 reports whether the client offered HTTP/1.1. Accept sets it only if the Terms have Protocols or need
	// a certificate.
	OfferedHTTP1 bool

	socket *socket
}

// socket is the connection below TLS. Its Write can collect the encrypted bytes in memory, so that Conn.WriteNow never
// waits. closing is set once Conn.Close has been called.
type socket struct {
	net.Conn
	prefix  []byte // bytes that were read before the handshake
	direct  *nonBlockingWriter
	closing atomic.Bool
	onClose func() // may be nil; set before the connection is shared

	mu          sync.Mutex
	isBuffering bool   // set during WriteNow: Write only appends to buffered
	buffered    []byte // the next write sends these bytes first
}

func newSocket(c net.Conn, prefix []byte) *socket {
	return &socket{Conn: c, prefix: prefix, direct: newNonBlockingWriter(c)}
}

// Read implements io.Reader.
func (s *socket) Read(b []byte) (int, error) {
	if len(s.prefix) > 0 {
		n := copy(b, s.prefix)
		s.prefix = s.prefix[n:]
		return n, nil
	}
	return s.Conn.Read(b)
}

// Write implements io.Writer.
func (s *socket) Write(b []byte) (int, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	switch {
	case s.isBuffering:
		s.buffered = append(s.buffered, b...)
		return len(b), nil
	case s.closing.Load() && s.direct != nil:
		// Do not wait to send TLS's closing alert to a peer that does not read.
		if len(s.buffered) == 0 {
			s.direct.write(b)
		}
		return len(b), nil
	case len(s.buffered) > 0:
		all := append(s.buffered, b...)
		s.buffered = s.buffered[:0]
		if _, err := s.Conn.Write(all); err != nil {
			return 0, err
		}
		return len(b), nil
	}
	return s.Conn.Write(b)
}

// Close implements io.Closer.
func (s *socket) Close() error {
	if s.onClose != nil {
		s.onClose()
	}
	return s.Conn.Close()
}

// startBuffering makes Write append its bytes to s.buffered. It returns false if another goroutine is writing, or if
// bytes are already buffered.
func (s *socket) startBuffering() bool {
	if !s.mu.TryLock() {
		return false
	}
	defer s.mu.Unlock()
	s.isBuffering = len(s.buffered) == 0
	return s.isBuffering
}

// flush writes as many buffered bytes as the socket has room for, and reports whether any are left.
func (s *socket) flush() (left bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.isBuffering = false
	n := s.direct.write(s.buffered)
	s.buffered = s.buffered[:copy(s.buffered, s.buffered[n:])]
	return len(s.buffered) > 0
}

// WriteNow implements DirectWriter. It accepts all of b or none of it.
func (c *Conn) WriteNow(b []byte) (n int, buffered bool) {
	if !c.socket.startBuffering() {
		return 0, false
	}
	n, err := c.Conn.Write(b)
	buffered = c.socket.flush()
	if err != nil { // the next Write returns the same error
		return 0, false
	}
	return n, buffered
}

// Close implements net.Conn. It does not wait for the peer.
func (c *Conn) Close() error {
	c.socket.closing.Store(true)
	return c.Conn.Close()
}
