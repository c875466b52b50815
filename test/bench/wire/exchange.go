package wire

import (
	"io"
	"net"
	"syscall"
	"unsafe"
)

// exchange is a connection that sends a request inside the same wait that reads the start of its answer.
//
// The runtime's poller forgets readiness from before a wait, so net.Conn first makes a read that finds nothing. A
// request that is sent after the wait has begun cannot miss its answer, which saves that system call.
type exchange struct {
	net.Conn
	raw  syscall.RawConn
	turn func(fd uintptr) bool // e.sendAndRead, made once

	out  []byte // what is not sent yet
	in   []byte // where the answer goes
	n    int
	err  error
	asks bool // the request has not been sent in this wait
}

func newExchange(conn net.Conn) (*exchange, error) {
	e := &exchange{Conn: conn}
	e.turn = e.sendAndRead
	has, ok := conn.(syscall.Conn)
	if !ok {
		return e, nil
	}
	var err error
	e.raw, err = has.SyscallConn()
	return e, err
}

// ask queues a request, which the next Read sends.
func (e *exchange) ask(request []byte) { e.out = request }

// Read implements io.Reader.
func (e *exchange) Read(p []byte) (int, error) {
	if len(e.out) == 0 {
		return e.Conn.Read(p)
	}
	if e.raw != nil {
		e.in, e.n, e.err, e.asks = p, 0, nil, true
		if err := e.raw.Read(e.turn); err != nil {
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

// sendAndRead is called when the wait begins, and whenever there may be something
// to read. It reports whether the wait is over.
func (e *exchange) sendAndRead(fd uintptr) bool {
	if e.asks {
		e.asks = false
		n, err := again(syscall.SYS_WRITE, fd, e.out)
		if err != nil && err != syscall.EAGAIN {
			e.err = err
			return true
		}
		e.out = e.out[n:]
		return len(e.out) > 0
	}
	n, err := again(syscall.SYS_READ, fd, e.in)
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

// again repeats a system call while signals interrupt it. The socket never blocks, so the call bypasses the runtime's
// bookkeeping, which costs more than a small read.
func again(call, fd uintptr, b []byte) (int, error) {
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
