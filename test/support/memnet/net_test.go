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

var a, b = netip.MustParseAddr("127.0.0.1"), netip.MustParseAddr("127.0.0.2")

// connect returns a connection from a to b, and the process at b.
func connect(t *testing.T, n *Net) (near, far net.Conn, server *Process) {
	server = n.Start(b)
	l, err := server.Listen(netip.AddrPortFrom(b, 0))
	testutil.Must(t, err)
	near, err = n.Start(a).Dial(t.Context(), netip.MustParseAddrPort(l.Addr().String()))
	testutil.Must(t, err)
	far, err = l.Accept()
	testutil.Must(t, err)
	return near, far, server
}

func TestConnKeepsTheContractOfNetConn(t *testing.T) {
	nettest.TestConn(t, func() (_, _ net.Conn, _ func(), _ error) {
		near, far, server := connect(t, New())
		return near, far, func() { _ = near.Close(); server.Kill() }, nil
	})
}

func TestConnectionsShareTheBandwidth(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := New()
		var transfers []func()
		for range 2 {
			near, far, _ := connect(t, n)
			transfers = append(transfers, func() { _, _ = near.Write(make([]byte, 2e6)) }, func() {
				began := time.Now()
				_, err := io.CopyN(io.Discard, far, 2e6)
				took := time.Since(began).Round(100 * time.Millisecond)
				if err != nil || took != 4300*time.Millisecond {
					t.Errorf("one of two transfers of 2 MB at 1 MB/s, 300 ms away, took %v: %v", took, err)
				}
			})
		}
		n.SetLink(a, b, Link{Bandwidth: 8e6, Delay: 300 * time.Millisecond})
		var running sync.WaitGroup
		for _, transfer := range transfers {
			running.Go(transfer)
		}
		running.Wait()
	})
}

func TestSmallWriteWaitsForABoundedQueue(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := New()
		near, far, _ := connect(t, n)
		var bulk []net.Conn
		for range 16 {
			conn, _, _ := connect(t, n)
			bulk = append(bulk, conn)
		}
		n.SetLink(a, b, Link{Bandwidth: 5e6})
		for _, conn := range bulk {
			_, _ = conn.Write(make([]byte, windowBytes))
		}
		_, _ = near.Write([]byte{1})
		testutil.Must(t, readWithin(far, 50*time.Millisecond))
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
		near, far, _ := connect(t, n)
		n.SetLink(a, b, Link{Cut: true})
		_, _ = near.Write([]byte{1})
		_, _ = far.Write([]byte{2})
		testutil.Must(t, readWithin(near, time.Second))
		if err := readWithin(far, time.Second); !errors.Is(err, os.ErrDeadlineExceeded) {
			t.Errorf("a read behind the cut returns %v", err)
		}
		n.Heal()
		testutil.Must(t, readWithin(far, time.Second))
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
			near, _, server := connect(t, n)
			c.end(server)
			ctx, cancel := context.WithTimeout(t.Context(), time.Second)
			defer cancel()
			_, dial := n.Start(a).Dial(ctx, netip.MustParseAddrPort(near.RemoteAddr().String()))
			if read := readWithin(near, time.Second); !errors.Is(read, c.read) || !errors.Is(dial, c.dial) {
				t.Errorf("a read returns %v and a dial %v, want %v and %v", read, dial, c.read, c.dial)
			}
		})
	}
}
