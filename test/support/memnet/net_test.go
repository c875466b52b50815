package memnet

import (
	"context"
	"errors"
	"io"
	"net"
	"net/netip"
	"os"
	"sync"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"golang.org/x/net/nettest"

	"paxos/test/support/testutil"
)

var hostA, hostB = netip.MustParseAddr("127.0.0.1"), netip.MustParseAddr("127.0.0.2")

// connect returns both ends of a connection from hostA to hostB, and the process at hostB.
func connect(t *testing.T, n *Net) (local, remote net.Conn, server *Process) {
	server = n.Start(hostB)
	l, err := server.Listen(netip.AddrPortFrom(hostB, 0))
	testutil.Must(t, err)
	local, err = n.Start(hostA).Dial(t.Context(), netip.MustParseAddrPort(l.Addr().String()))
	testutil.Must(t, err)
	remote, err = l.Accept()
	testutil.Must(t, err)
	return local, remote, server
}

func TestConnKeepsTheContractOfNetConn(t *testing.T) {
	nettest.TestConn(t, func() (_, _ net.Conn, _ func(), _ error) {
		local, remote, server := connect(t, New())
		return local, remote, func() { _ = local.Close(); server.Kill() }, nil
	})
}

func TestConnectionsShareTheBandwidth(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := New()
		var transfers []func()
		for range 2 {
			local, remote, _ := connect(t, n)
			transfers = append(transfers, func() { _, _ = local.Write(make([]byte, 2e6)) }, func() {
				began := time.Now()
				_, err := io.CopyN(io.Discard, remote, 2e6)
				took := time.Since(began).Round(100 * time.Millisecond)
				if err != nil || took != 4300*time.Millisecond {
					t.Errorf("one of two transfers of 2 MB at 1 MB/s, 300 ms away, took %v: %v", took, err)
				}
			})
		}
		n.SetLink(hostA, hostB, Link{Bandwidth: 8e6, Delay: 300 * time.Millisecond})
		var running sync.WaitGroup
		for _, transfer := range transfers {
			running.Go(transfer)
		}
		running.Wait()
	})
}

// Sixteen connections fill a slow link. A one-byte write on another must wait for only one segment of each, not for all
// their data.
func TestSmallWriteWaitsForABoundedQueue(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := New()
		local, remote, _ := connect(t, n)
		var bulk []net.Conn
		for range 16 {
			conn, _, _ := connect(t, n)
			bulk = append(bulk, conn)
		}
		n.SetLink(hostA, hostB, Link{Bandwidth: 5e6})
		for _, conn := range bulk {
			_, _ = conn.Write(make([]byte, windowBytes))
		}
		_, _ = local.Write([]byte{1})
		testutil.Must(t, readWithin(remote, 50*time.Millisecond))
	})
}

func readWithin(c net.Conn, limit time.Duration) error {
	_ = c.SetReadDeadline(time.Now().Add(limit))
	_, err := c.Read(make([]byte, 1))
	return err
}

func TestCutHoldsOneDirectionUntilHeal(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := New()
		local, remote, _ := connect(t, n)
		n.SetLink(hostA, hostB, Link{Cut: true})
		_, _ = local.Write([]byte{1})
		_, _ = remote.Write([]byte{2})
		testutil.Must(t, readWithin(local, time.Second))
		if err := readWithin(remote, time.Second); !errors.Is(err, os.ErrDeadlineExceeded) {
			t.Errorf("a read behind the cut returns %v", err)
		}
		n.Heal()
		testutil.Must(t, readWithin(remote, time.Second))
	})
}

func TestPeerNoticesKillButNotPowerOff(t *testing.T) {
	for _, c := range []struct {
		end        func(*Process)
		read, dial error
	}{
		{(*Process).Kill, io.EOF, syscall.ECONNREFUSED},
		{(*Process).PowerOff, os.ErrDeadlineExceeded, context.DeadlineExceeded},
	} {
		synctest.Test(t, func(t *testing.T) {
			n := New()
			local, _, server := connect(t, n)
			c.end(server)
			ctx, cancel := context.WithTimeout(t.Context(), time.Second)
			defer cancel()
			_, dial := n.Start(hostA).Dial(ctx, netip.MustParseAddrPort(local.RemoteAddr().String()))
			if read := readWithin(local, time.Second); !errors.Is(read, c.read) || !errors.Is(dial, c.dial) {
				t.Errorf("a read returns %v and a dial %v, want %v and %v", read, dial, c.read, c.dial)
			}
		})
	}
}
