package ports

import (
	"net"
	"testing"

	"paxos/test/support/testutil"
)

// An offset is added to all default ports of a cluster. Each role then uses portsPerRole ports from its first one on.
func TestReserveReturnsOffsetsThatShareNoPort(t *testing.T) {
	owners := map[int]int{}
	for range offsets / 3 { // enough for a collision; other packages need offsets too
		offset := Offset(t)
		for _, first := range rolePorts {
			for port := first + offset; port < first+offset+portsPerRole; port++ {
				if other, taken := owners[port]; taken {
					t.Fatalf("offsets %d and %d share port %d", other, offset, port)
				}
				owners[port] = offset
			}
		}
	}
}

func TestInUseSeesTheLastPortOfAnOffset(t *testing.T) {
	offset := Offset(t)
	if inUse(offset) {
		t.Fatalf("offset %d was reserved although it is in use", offset)
	}
	l, err := net.Listen("tcp", address(rolePorts[len(rolePorts)-1]+offset+portsPerRole-1))
	testutil.Must(t, err)
	defer func() { _ = l.Close() }()
	if !inUse(offset) {
		t.Errorf("offset %d counts as free although %s is taken", offset, l.Addr())
	}
}
