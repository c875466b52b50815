package wire

import (
	"io"
	"net"
	"syscall"
	"unsafe"
)

// exchange is a connection that sends a request from within the RawConn.Read call that waits for the response.
//
// This saves one system call per request. The runtime's poller discards readiness from before a wait, so net.Conn.Read
// always begins with a read, which here would find nothing. If the request is sent after the wait has begun, the poller
// cannot miss the response, and that first read is not needed.
type exchange struct {
	net.Conn
	raw     syscall.RawConn
	onReady func(fd uintptr) bool // e.sendAndRead, bound once to avoid allocations

	out      []byte // the unsent part of the request
	in       []byte // the buffer for the response
	n        int
	err      error
	mustSend bool // the request has not been sent in this wait
}

func newExchange(conn net.Conn) (*exchange, error) {
	e := &exchange{Conn: conn}
	e.onReady = e.sendAndRead
	sysConn, ok := conn.(syscall.Conn)
	if !ok {
		return e, nil
	}
	var err error
	e.raw, err = sysConn.SyscallConn()
	return e, err
}

// queueRequest queues a request, which the next Read sends.
func (e *exchange) queueRequest(request []byte) { e.out = request }

// Read implements io.Reader.
func (e *exchange) Read(p []byte) (int, error) {
	if len(e.out) == 0 {
		return e.Conn.Read(p)
	}
	if e.raw != nil {
		e.in, e.n, e.err, e.mustSend = p, 0, nil, true
		if err := e.raw.Read(e.onReady); err != nil {
			return 0, err
		}
		if e.n > 0 || e.err != nil {
			return e.n, e.err
		}
	}
	// The kernel did not take the whole request at once.
	rest := e.out
	e.out = nil
	if _, err := e.Conn.Write(rest); err != nil {
		return 0, err
	}
	return e.Conn.Read(p)
}

// sendAndRead is the callback of RawConn.Read. Its first call sends the request, and later calls read the response. It
// reports whether the wait is over.
func (e *exchange) sendAndRead(fd uintptr) bool {
	if e.mustSend {
		e.mustSend = false
		n, err := syscallIgnoringEINTR(syscall.SYS_WRITE, fd, e.out)
		if err != nil && err != syscall.EAGAIN {
			e.err = err
			return true
		}
		e.out = e.out[n:]
		return len(e.out) > 0
	}
	n, err := syscallIgnoringEINTR(syscall.SYS_READ, fd, e.in)
	switch {
	case err == syscall.EAGAIN:
		return false
	case err != nil:
		e.err = err
	case n == 0:
		e.err = io.EOF
	}
	e.n = n
	return true
}

// syscallIgnoringEINTR repeats a system call while signals interrupt it. The socket never blocks, so the call bypasses
// the runtime's bookkeeping, which costs more than a small read.
func syscallIgnoringEINTR(call, fd uintptr, b []byte) (int, error) {
	for {
		n, _, errno := syscall.RawSyscall(call, fd, uintptr(unsafe.Pointer(unsafe.SliceData(b))), uintptr(len(b)))
		switch errno {
		case 0:
			return int(n), nil
		case syscall.EINTR:
		default:
			return 0, errno
		}
	}
}
