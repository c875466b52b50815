package testcluster

import (
	"context"
	"net"
	"net/netip"

	"paxos/paxos"
	"paxos/test/support/greedy"
)

// Target returns the addresses of the host's client service, for the load generators of package greedy. They call from
// the test's own host.
func (h *Host) Target() greedy.Target {
	address := func(port int) string { return netip.AddrPortFrom(h.IP, uint16(port)).String() }
	return greedy.Target{
		Name:   h.Name,
		Dial:   h.cluster.dialTCPOrUDP,
		REST:   address(Port(paxos.ClientRole)),
		Etcd:   address(EtcdPort),
		Consul: address(ConsulPort),
		DNS:    address(DNSPort),
	}
}

func (b *bubble) dialTCPOrUDP(ctx context.Context, network, address string) (net.Conn, error) {
	if network != "udp" {
		return b.Dial(ctx, network, address)
	}
	conn, err := b.User.System.ListenPacket(netip.AddrPortFrom(UserIP, 0))
	return udpConn{conn, net.UDPAddrFromAddrPort(netip.MustParseAddrPort(address))}, err
}

// udpConn is a UDP port that sends to one address.
type udpConn struct {
	net.PacketConn
	to net.Addr
}

func (c udpConn) RemoteAddr() net.Addr        { return c.to }
func (c udpConn) Write(b []byte) (int, error) { return c.WriteTo(b, c.to) }

func (c udpConn) Read(b []byte) (int, error) {
	n, _, err := c.ReadFrom(b)
	return n, err
}
