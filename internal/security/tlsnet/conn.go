package tlsnet

import (
	"crypto/tls"
	"net"
	"sync"
	"sync/atomic"
)

// DirectWriter writes to a connection without waiting.
type DirectWriter interface {
	// WriteNow returns the number of bytes that the connection has accepted. If kept is true, some of them are still
	// buffered because the socket had no room. The caller must then call Write, which sends them first.
	WriteNow(b []byte) (n int, kept bool)
}

// DirectWriterOf returns the DirectWriter of a connection, or nil if the connection supports only Write.
func DirectWriterOf(c net.Conn) DirectWriter {
	switch c := c.(type) {
	case *Conn:
		if c.below.direct != nil {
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

	below *socket
}

// socket is the connection below TLS.
type socket struct {
	net.Conn
	read    []byte // bytes that were read before the handshake
	direct  *nonBlockingWriter
	closing atomic.Bool

	mu    sync.Mutex
	keeps bool   // set during WriteNow: Write only appends to kept
	kept  []byte // buffered bytes, which the next write sends first
}

func newSocket(c net.Conn, read []byte) *socket {
	return &socket{Conn: c, read: read, direct: newNonBlockingWriter(c)}
}

// Read implements io.Reader.
func (s *socket) Read(b []byte) (int, error) {
	if len(s.read) > 0 {
		n := copy(b, s.read)
		s.read = s.read[n:]
		return n, nil
	}
	return s.Conn.Read(b)
}

// Write implements io.Writer.
func (s *socket) Write(b []byte) (int, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	switch {
	case s.keeps:
		s.kept = append(s.kept, b...)
		return len(b), nil
	case s.closing.Load() && s.direct != nil:
		// Do not wait to send TLS's closing alert to a peer that does not read.
		if len(s.kept) == 0 {
			s.direct.write(b)
		}
		return len(b), nil
	case len(s.kept) > 0:
		all := append(s.kept, b...)
		s.kept = s.kept[:0]
		if _, err := s.Conn.Write(all); err != nil {
			return 0, err
		}
		return len(b), nil
	}
	return s.Conn.Write(b)
}

// keep makes Write buffer its bytes in kept. It returns false if another goroutine is writing, or if bytes are already
// buffered.
func (s *socket) keep() bool {
	if !s.mu.TryLock() {
		return false
	}
	defer s.mu.Unlock()
	s.keeps = len(s.kept) == 0
	return s.keeps
}

// flush writes as many buffered bytes as the socket has room for, and reports whether any are left.
func (s *socket) flush() (left bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.keeps = false
	n := s.direct.write(s.kept)
	s.kept = s.kept[:copy(s.kept, s.kept[n:])]
	return len(s.kept) > 0
}

// WriteNow implements DirectWriter. It accepts all of b or none of it.
func (c *Conn) WriteNow(b []byte) (n int, kept bool) {
	if !c.below.keep() {
		return 0, false
	}
	n, err := c.Conn.Write(b)
	kept = c.below.flush()
	if err != nil { // the next Write returns the same error
		return 0, false
	}
	return n, kept
}

// Close implements net.Conn. It does not wait for the peer.
func (c *Conn) Close() error {
	c.below.closing.Store(true)
	return c.Conn.Close()
}
