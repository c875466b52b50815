package memnet

import (
	"bytes"
	"net"
	"net/netip"
	"os"
	"time"
)

// maxPackets is how many unread packets a UDP port keeps. It drops further ones.
const maxPackets = 256

type packet struct {
	from netip.AddrPort
	data []byte
}

// packetConn is a UDP port.
type packetConn struct {
	owner    *Process
	addr     netip.AddrPort
	readers  waiters
	received []packet
}

// ListenPacket implements network.System.
func (p *Process) ListenPacket(at netip.AddrPort) (net.PacketConn, error) {
	p.net.mu.Lock()
	defer p.net.mu.Unlock()
	at, err := bind(p, at, p.net.packetConns)
	c := &packetConn{owner: p, addr: at}
	if err != nil {
		return nil, c.error("listen", err)
	}
	c.readers.L, p.net.packetConns[at], p.sockets[c] = &p.net.mu, c, true
	return c, nil
}

func (c *packetConn) ReadFrom(b []byte) (int, net.Addr, error) {
	c.readers.L.Lock()
	defer c.readers.L.Unlock()
	for ; c.owner.sockets[c]; c.readers.wait(c.owner.net) {
		if c.readers.expired() {
			return 0, nil, c.error("read", os.ErrDeadlineExceeded)
		}
		if len(c.received) > 0 {
			p := c.received[0]
			c.received = c.received[1:]
			return copy(b, p.data), net.UDPAddrFromAddrPort(p.from), nil
		}
	}
	return 0, nil, c.error("read", net.ErrClosed)
}

func (c *packetConn) WriteTo(b []byte, address net.Addr) (int, error) {
	n, to := c.owner.net, netip.MustParseAddrPort(address.String())
	n.mu.Lock()
	defer n.mu.Unlock()
	if !c.owner.sockets[c] {
		return 0, c.error("write", net.ErrClosed)
	}
	if !n.drops(c.addr, to, len(b)) {
		p := packet{c.addr, bytes.Clone(b)}
		_, arrives := n.transmit(c.addr.Addr(), to.Addr(), len(b))
		new(alarm).set(n, arrives, func() {
			if remote := n.packetConns[to]; remote != nil && len(remote.received) < maxPackets {
				remote.received = append(remote.received, p)
				remote.readers.Broadcast()
			}
		})
	}
	return len(b), nil
}

func (c *packetConn) release() {
	delete(c.owner.sockets, c)
	delete(c.owner.net.packetConns, c.addr)
	c.readers.Broadcast()
}

func (c *packetConn) error(op string, err error) error {
	return &net.OpError{Op: op, Net: "udp", Addr: c.LocalAddr(), Err: err}
}

func (c *packetConn) SetDeadline(t time.Time) error     { return c.readers.setDeadline(t) }
func (c *packetConn) SetReadDeadline(t time.Time) error { return c.readers.setDeadline(t) }
func (c *packetConn) SetWriteDeadline(time.Time) error  { return nil } // a write never waits
func (c *packetConn) Close() error                      { return c.owner.close(c) }
func (c *packetConn) LocalAddr() net.Addr               { return net.UDPAddrFromAddrPort(c.addr) }
func (c *packetConn) String() string                    { return "udp " + c.addr.String() }
