//go:build unix

package ports

import (
	"fmt"
	"sync"
	"syscall"
	"testing"
)

// Closed returns a local address that refuses connections until the test ends. The port is bound, so no other socket
// gets it, but nobody listens on it. A port that was merely closed might be given to a server of the same test.
func Closed(t testing.TB) string {
	t.Helper()
	return unusedAddress(t, func() (string, func(), error) {
		syscall.ForkLock.RLock()
		fd, err := syscall.Socket(syscall.AF_INET, syscall.SOCK_STREAM, 0)
		if err == nil {
			syscall.CloseOnExec(fd)
		}
		syscall.ForkLock.RUnlock()
		if err != nil {
			return "", nil, err
		}
		release := sync.OnceFunc(func() { _ = syscall.Close(fd) })
		t.Cleanup(release)
		if err := syscall.Bind(fd, &syscall.SockaddrInet4{Addr: [4]byte{127, 0, 0, 1}}); err != nil {
			return "", nil, err
		}
		name, err := syscall.Getsockname(fd)
		if err != nil {
			return "", nil, err
		}
		return fmt.Sprintf("127.0.0.1:%d", name.(*syscall.SockaddrInet4).Port), release, nil
	})
}
