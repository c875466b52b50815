package ports

import (
	"net"
	"sync"
	"testing"
)

var (
	givenMu sync.Mutex
	given   = map[string]bool{} // to this process, by Free and Closed
)

// once draws addresses until it has one that this process has not used before.
func once(t testing.TB, draw func() (address string, drop func(), err error)) string {
	t.Helper()
	givenMu.Lock()
	defer givenMu.Unlock()
	for {
		address, drop, err := draw()
		if err != nil {
			t.Fatal(err)
		}
		if !given[address] {
			given[address] = true
			return address
		}
		drop()
	}
}

// Free returns a local address on which nobody listens now, for a server that the caller starts later. Neither Free nor
// Closed returns it to this process again. Free leaves a connection of that port in TIME_WAIT, so for a minute the
// system picks the port for no other socket. A listener with SO_REUSEADDR, as Go's are, can still name it.
func Free(t testing.TB) string {
	t.Helper()
	return once(t, func() (string, func(), error) {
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
