package network

import (
	"cmp"
	"context"
	"fmt"
	"net"
	"net/netip"
	"strconv"
	"sync"
	"time"
)

// nextAddressAfter is how long a dial waits for one address of a host before it also tries the next (RFC 8305).
const nextAddressAfter = 250 * time.Millisecond

// Network listens and dials by host:port. It is safe for concurrent use.
type Network struct {
	System System

	mu    sync.Mutex
	names map[string]*hostEntry
}

// New returns a Network on a system.
func New(s System) *Network { return &Network{System: s, names: map[string]*hostEntry{}} }

// ResolveAddress is Resolve for host:port.
func (n *Network) ResolveAddress(ctx context.Context, address string) (all []netip.AddrPort, err error) {
	host, text, err := net.SplitHostPort(address)
	if err != nil {
		return nil, fmt.Errorf("%q is not host:port", address)
	}
	port, err := strconv.ParseUint(text, 10, 16)
	if err != nil {
		return nil, fmt.Errorf("%q: the port must be from 0 to 65535", address)
	}
	ips, err := n.Resolve(ctx, host)
	for _, ip := range ips {
		all = append(all, netip.AddrPortFrom(ip, uint16(port)))
	}
	return all, err
}

// Listen opens a TCP port at the first address of the host.
func (n *Network) Listen(ctx context.Context, address string) (net.Listener, error) {
	at, err := n.ResolveAddress(ctx, address)
	if err != nil {
		return nil, err
	}
	return n.System.Listen(at[0])
}

// ListenBoth opens a port for both TCP and UDP. A port that the system chose for TCP may be in use for UDP, so for
// port 0 it tries up to ten ports.
func (n *Network) ListenBoth(ctx context.Context, address string) (net.Listener, net.PacketConn, error) {
	at, err := n.ResolveAddress(ctx, address)
	if err != nil {
		return nil, nil, err
	}
	for try := 1; ; try++ {
		tcp, err := n.System.Listen(at[0])
		if err != nil {
			return nil, nil, err
		}
		udp, err := n.System.ListenPacket(netip.AddrPortFrom(at[0].Addr(), uint16(tcp.Addr().(*net.TCPAddr).Port)))
		if err == nil {
			return tcp, udp, nil
		}
		if _ = tcp.Close(); at[0].Port() != 0 || try == 10 {
			return nil, nil, err
		}
	}
}

// Dial opens a TCP connection within the timeout, which includes the lookup. Its error is a *net.OpError.
func (n *Network) Dial(ctx context.Context, address string, timeout time.Duration) (net.Conn, error) {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	to, err := n.ResolveAddress(ctx, address)
	if err != nil {
		return nil, &net.OpError{Op: "dial", Net: "tcp", Err: err}
	}
	return n.DialAny(ctx, to)
}

// DialAny returns the first connection that one of the addresses accepts, or the first address's error. It needs at
// least one address.
func (n *Network) DialAny(ctx context.Context, to []netip.AddrPort) (net.Conn, error) {
	if len(to) == 1 {
		return n.System.Dial(ctx, to[0])
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	var other net.Conn
	var dialing sync.WaitGroup
	failed := make(chan struct{})
	dialing.Go(func() {
		select {
		case <-ctx.Done():
			return
		case <-failed:
		case <-time.After(nextAddressAfter):
		}
		if other, _ = n.DialAny(ctx, to[1:]); other != nil {
			cancel()
		}
	})
	first, err := n.System.Dial(ctx, to[0])
	if err == nil {
		cancel()
	} else {
		close(failed)
	}
	dialing.Wait()
	switch {
	case first == nil && other == nil:
		return nil, err
	case first != nil && other != nil:
		_ = other.Close()
	}
	return cmp.Or(first, other), nil
}

// CloseAtEnd returns a connection that is closed when ctx ends, if not before. It is for connections that a library
// would keep beyond their owner's life.
func CloseAtEnd(ctx context.Context, conn net.Conn) net.Conn {
	return ownedConn{conn, context.AfterFunc(ctx, func() { _ = conn.Close() })}
}

type ownedConn struct {
	net.Conn
	release func() bool
}

func (c ownedConn) Close() error {
	c.release()
	return c.Conn.Close()
}
