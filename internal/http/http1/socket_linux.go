//go:build !race

package http1

import (
	"encoding/binary"
	"io"
	"net"
	"syscall"
	"unsafe"

	"golang.org/x/sys/unix"
)

// socket reads a TCP connection in one wait of the runtime for as long as it is
// served here.
//
// A new wait does not know what came before it, so net.Conn reads once before each,
// mostly in vain: a system call for every request. This wait goes on between
// requests, and the kernel says with all it gives whether there is more (TCP_INQ,
// tcp(7); since Linux 4.18).
//
// The race detector does not see that such a read happens after the write at the
// other end, and would report what a test did before its request. With it,
// connections are read as on other systems.
type socket struct {
	raw     syscall.RawConn
	control [64]byte // the kernel's messages beside the bytes
	iovec   unix.Iovec
	message unix.Msghdr
	fd      int // noFD outside of readEach

	layer   Layer // between the socket and HTTP; nil for none
	drained bool  // the layer has read all that the kernel had
}

// maxDirectBytes are written without telling the scheduler: a longer call might keep
// others from the processor.
const maxDirectBytes = 16 << 10

const noFD = -1

// newSocket returns nil for a connection that can only be read as any other.
func newSocket(nc net.Conn) *socket {
	has, ok := nc.(syscall.Conn)
	if !ok {
		return nil
	}
	raw, err := has.SyscallConn()
	if err != nil {
		return nil
	}
	var refused error
	err = raw.Control(func(fd uintptr) { refused = unix.SetsockoptInt(int(fd), unix.SOL_TCP, unix.TCP_INQ, 1) })
	if err != nil || refused != nil {
		return nil
	}
	s := &socket{raw: raw, fd: noFD}
	s.message.Iov, s.message.Control = &s.iovec, &s.control[0]
	s.message.SetIovlen(1)
	return s
}

// readEach reads into buf() and calls handle for each read, until handle returns
// false or the wait fails: at the deadline, or when the connection is closed. Close
// waits for a call of handle.
func (s *socket) readEach(buf func() []byte, handle func(n int, err error) bool) error {
	defer func() { s.fd = noFD }()
	if s.layer != nil {
		return s.readEachOfLayer(buf, handle)
	}
	return s.raw.Read(func(fd uintptr) bool {
		for more := true; more; {
			var n int
			var err error
			s.fd = int(fd)
			if n, more, err = s.read(buf()); err == unix.EAGAIN {
				return false
			}
			if !handle(n, err) {
				return true
			}
		}
		return false
	})
}

func (s *socket) setLayer(l Layer) { s.layer = l }

// readEachOfLayer waits only when the layer asks for bytes in vain: it may hold
// some that the kernel no longer has.
func (s *socket) readEachOfLayer(buf func() []byte, handle func(n int, err error) bool) error {
	s.layer.SetSocketIO(s.readForLayer, s.writeNow)
	defer s.layer.SetSocketIO(nil, nil)
	return s.raw.Read(func(fd uintptr) bool {
		s.fd, s.drained = int(fd), false
		for {
			n, err := s.layer.Read(buf())
			if n == 0 && err == unix.EAGAIN {
				return false
			}
			if !handle(n, err) {
				return true
			}
		}
	})
}

func (s *socket) readForLayer(buf []byte) (int, error) {
	if s.drained {
		return 0, unix.EAGAIN
	}
	n, more, err := s.read(buf)
	s.drained = !more
	return n, err
}

// read reads once. It reports more unless the kernel says that neither bytes nor the
// end of input follow. It is unix.Recvmsg without an allocation, and without telling
// the scheduler of a call that cannot block.
func (s *socket) read(buf []byte) (n int, more bool, err error) {
	s.iovec.Base = &buf[0]
	s.iovec.SetLen(len(buf))
	for {
		s.message.SetControllen(len(s.control))
		// #nosec G103 -- the kernel uses the memory during the call only
		got, _, errno := unix.RawSyscall(unix.SYS_RECVMSG, uintptr(s.fd), uintptr(unsafe.Pointer(&s.message)), 0)
		if errno == unix.EINTR {
			continue
		}
		s.iovec.Base = nil // a large buffer goes back to the pool
		if errno != 0 {
			return 0, false, errno
		}
		if got == 0 {
			return 0, false, io.EOF
		}
		header := unix.CmsgLen(0)
		more = int(s.message.Controllen) < header+4 || binary.NativeEndian.Uint32(s.control[header:]) != 0
		return int(got), more, nil
	}
}

// write writes what the kernel takes at once, during readEach. An ordinary write of
// the rest reports what goes wrong.
func (s *socket) write(b []byte) int {
	if s.layer != nil {
		return 0 // all must go through it
	}
	return s.writeNow(b)
}

func (s *socket) writeNow(b []byte) int {
	if s.fd == noFD || len(b) == 0 || len(b) > maxDirectBytes {
		return 0
	}
	// #nosec G103 -- the kernel uses the memory during the call only
	n, _, errno := unix.RawSyscall(unix.SYS_WRITE, uintptr(s.fd), uintptr(unsafe.Pointer(&b[0])), uintptr(len(b)))
	if errno != 0 {
		return 0
	}
	return int(n)
}

// shutdown ends both directions at once, also during readEach.
func (s *socket) shutdown() {
	_ = s.raw.Control(func(fd uintptr) { _ = unix.Shutdown(int(fd), unix.SHUT_RDWR) })
}
