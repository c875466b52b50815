package ports

import (
	"net"
	"sync"
	"testing"
)

var (
	handedOutMu sync.Mutex
	handedOut   = map[string]bool{} // the addresses that Free and Closed have returned
)

// unusedAddress calls pick until it returns an address that this process has not used before. It releases the others.
func unusedAddress(t testing.TB, pick func() (address string, release func(), err error)) string {
	t.Helper()
	handedOutMu.Lock()
	defer handedOutMu.Unlock()
	for {
		address, release, err := pick()
		if err != nil {
			t.Fatal(err)
		}
		if !handedOut[address] {
			handedOut[address] = true
			return address
		}
		release()
	}
}

// Free returns a local address on which nobody listens now, for a server that the caller starts later. Neither Free nor
// Closed returns that address again in this process. Free leaves a connection of the port in TIME_WAIT, so for a minute
// the system assigns the port to no other socket. A listener with SO_REUSEADDR, as in Go, can still bind it.
func Free(t testing.TB) string {
	t.Helper()
	return unusedAddress(t, func() (string, func(), error) {
		l, err := net.Listen("tcp", "127.0.0.1:0")
		if err != nil {
			return "", nil, err
		}
		defer l.Close()
		client, err := net.Dial("tcp", l.Addr().String())
		if err != nil {
			return "", nil, err
		}
		defer client.Close()
		server, err := l.Accept()
		if err != nil {
			return "", nil, err
		}
		return l.Addr().String(), func() {}, server.Close()
	})
}
