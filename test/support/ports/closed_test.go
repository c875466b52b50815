//go:build unix

package ports

import (
	"errors"
	"net"
	"syscall"
	"testing"
)

// Closed must return a new address each time, which refuses connections and on which no server can listen.
func TestClosedAddressRefusesAndStaysBound(t *testing.T) {
	t.Parallel()
	closed := map[string]bool{}
	for range 200 {
		addr := Closed(t)
		if closed[addr] {
			t.Fatalf("%s was returned twice", addr)
		}
		closed[addr] = true
		if c, err := net.Dial("tcp", addr); !errors.Is(err, syscall.ECONNREFUSED) {
			t.Fatalf("Dial(%s) = %v, %v; want ECONNREFUSED", addr, c, err)
		}
		if l, err := net.Listen("tcp", addr); !errors.Is(err, syscall.EADDRINUSE) {
			t.Fatalf("Listen(%s) = %v, %v; want EADDRINUSE", addr, l, err)
		}
	}
}

func TestFreeNeverRepeatsAnAddress(t *testing.T) {
	t.Parallel()
	seen := map[string]bool{}
	for range 2000 {
		addr := Free(t)
		if seen[addr] {
			t.Fatalf("%s was returned twice", addr)
		}
		seen[addr] = true
	}
	l, err := net.Listen("tcp", Free(t))
	if err != nil {
		t.Fatal(err)
	}
	_ = l.Close()
}
