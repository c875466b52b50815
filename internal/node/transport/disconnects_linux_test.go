package transport

import (
	"fmt"
	"net"
	"syscall"
	"testing"
	"time"

	"paxos/test/support/testutil"
)

// fullListener returns the address of a listener whose backlog is full.
func fullListener(t *testing.T) string {
	t.Helper()
	fd, err := syscall.Socket(syscall.AF_INET, syscall.SOCK_STREAM|syscall.SOCK_CLOEXEC, 0)
	testutil.Must(t, err)
	t.Cleanup(func() { _ = syscall.Close(fd) })
	testutil.Must(t, syscall.Bind(fd, &syscall.SockaddrInet4{Addr: [4]byte{127, 0, 0, 1}}))
	testutil.Must(t, syscall.Listen(fd, 0))
	bound, err := syscall.Getsockname(fd)
	testutil.Must(t, err)
	address := fmt.Sprint("127.0.0.1:", bound.(*syscall.SockaddrInet4).Port)
	for range 10 {
		conn, err := net.DialTimeout("tcp", address, 200*time.Millisecond)
		if err != nil {
			return address
		}
		t.Cleanup(func() { _ = conn.Close() })
	}
	t.Fatal("ten connections wait to be accepted, and there is room for more")
	return ""
}
