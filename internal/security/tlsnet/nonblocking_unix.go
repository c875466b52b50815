//go:build unix

package tlsnet

import (
	"net"
	"syscall"
)

// nonBlockingWriter writes what a connection's send buffer has room for, and never waits.
type nonBlockingWriter struct {
	conn    syscall.RawConn
	try     func(fd uintptr) bool // writes pending and sets written; created once, so no write allocates a closure
	pending []byte
	written int
}

// newNonBlockingWriter returns nil if conn is not a socket of the operating system.
func newNonBlockingWriter(conn net.Conn) *nonBlockingWriter {
	system, ok := conn.(syscall.Conn)
	if !ok {
		return nil
	}
	raw, err := system.SyscallConn()
	if err != nil {
		return nil
	}
	w := &nonBlockingWriter{conn: raw}
	w.try = func(fd uintptr) bool {
		if n, err := syscall.Write(int(fd), w.pending); err == nil {
			w.written = n
		}
		return true
	}
	return w
}

// write returns the number of bytes written. It ignores errors, because the connection's next Write returns them.
func (w *nonBlockingWriter) write(b []byte) int {
	if len(b) == 0 {
		return 0
	}
	w.pending, w.written = b, 0
	_ = w.conn.Write(w.try)
	w.pending = nil
	return w.written
}

// WriteNow implements DirectWriter.
func (w *nonBlockingWriter) WriteNow(b []byte) (n int, buffered bool) { return w.write(b), false }

// SegmentBytes returns how many bytes a full TCP packet of a connection carries, or 0 if that is unknown.
func SegmentBytes(conn net.Conn) (bytes int) {
	w := newNonBlockingWriter(conn)
	if secure, ok := conn.(*Conn); ok {
		w = secure.socket.direct
	}
	if w != nil {
		_ = w.conn.Control(func(fd uintptr) {
			bytes, _ = syscall.GetsockoptInt(int(fd), syscall.IPPROTO_TCP, syscall.TCP_MAXSEG)
		})
	}
	return bytes
}
