//go:build full

package replica_test

import (
	"net"
	"net/netip"
	"os"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"paxos/replica/replicatest"
	"paxos/test/support/testutil"
)

// holdSockets keeps a copy of this process's sockets at an address for a while, as a child does until its exec.
func holdSockets(t *testing.T, kind int, at netip.AddrPort) {
	entries, err := os.ReadDir("/proc/self/fd")
	testutil.Must(t, err)
	held := false
	for _, entry := range entries {
		fd, _ := strconv.Atoi(entry.Name())
		name, _ := syscall.Getsockname(fd)
		own, ok := name.(*syscall.SockaddrInet4)
		if !ok || own.Addr != at.Addr().As4() || own.Port != int(at.Port()) {
			continue
		}
		if ownKind, _ := syscall.GetsockoptInt(fd, syscall.SOL_SOCKET, syscall.SO_TYPE); ownKind != kind {
			continue
		}
		if copied, err := syscall.Dup(fd); err == nil {
			held = true
			time.AfterFunc(500*time.Millisecond, func() { _ = syscall.Close(copied) })
		}
	}
	if !held {
		t.Fatalf("no socket is at %v", at)
	}
}

func TestCloseFreesPortsThatAChildHasCopied(t *testing.T) {
	t.Parallel()
	c := replicatest.NewCluster(t, 1, newCounter)
	at := netip.MustParseAddrPort(strings.TrimPrefix(c.Configs[0].Members, "m1="))
	holdSockets(t, syscall.SOCK_STREAM, at)
	c.Stop(0)
	c.Start(0)

	at = netip.AddrPortFrom(at.Addr(), at.Port()+10000)
	holdSockets(t, syscall.SOCK_DGRAM, at)
	c.Stop(0)
	udp, err := net.ListenPacket("udp", at.String())
	testutil.Must(t, err)
	testutil.Must(t, udp.Close())
}
