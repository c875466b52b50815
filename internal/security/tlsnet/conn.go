package tlsnet

import (
	"crypto/tls"
	"net"
	"sync"
	"sync/atomic"
)

// DirectWriter writes to a connection without waiting.
type DirectWriter interface {
	// WriteNow gives the number of bytes that the connection has taken. Some of them may be kept here, because the
	// system had no room: they leave with the next Write of the connection, which must follow.
	WriteNow(b []byte) (n int, kept bool)
}

// DirectWriterOf gives nil if only Write can write to a connection.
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
	// OfferedHTTP1 says that the client offered HTTP/1.1. Accept sets it if it is given more protocols.
	OfferedHTTP1 bool

	below *socket
}

// socket is the connection below TLS.
type socket struct {
	net.Conn
	read    []byte // was read of it before the handshake
	direct  *nonBlockingWriter
	closing atomic.Bool

	mu    sync.Mutex
	keeps bool   // WriteNow is at work: nothing is written
	kept  []byte // to be written before all else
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
		// The last words are worth no waiting for somebody who reads nothing.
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

// keep makes Write keep all. It reports false if somebody writes, or something is kept already.
func (s *socket) keep() bool {
	if !s.mu.TryLock() {
		return false
	}
	defer s.mu.Unlock()
	s.keeps = len(s.kept) == 0
	return s.keeps
}

// flush writes of what was kept as much as there is room for, and reports whether something is left.
func (s *socket) flush() (left bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.keeps = false
	n := s.direct.write(s.kept)
	s.kept = s.kept[:copy(s.kept, s.kept[n:])]
	return len(s.kept) > 0
}

// WriteNow implements DirectWriter. It takes all or nothing.
func (c *Conn) WriteNow(b []byte) (n int, kept bool) {
	if !c.below.keep() {
		return 0, false
	}
	n, err := c.Conn.Write(b)
	kept = c.below.flush()
	if err != nil { // the next Write has it too
		return 0, false
	}
	return n, kept
}

// Close implements net.Conn. It waits for nobody.
func (c *Conn) Close() error {
	c.below.closing.Store(true)
	return c.Conn.Close()
}
