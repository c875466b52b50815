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

// once draws addresses until it has one that this process was not given before.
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

// Free gives an address of this machine on which nobody listens now, for a
// server that the caller starts later. Neither Free nor Closed gives it to this
// process again; another may take it in between.
func Free(t testing.TB) string {
	t.Helper()
	return once(t, func() (string, func(), error) {
		l, err := net.Listen("tcp", "127.0.0.1:0")
		if err != nil {
			return "", nil, err
		}
		return l.Addr().String(), func() {}, l.Close()
	})
}
