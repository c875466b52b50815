// Package network is how a process listens, dials and resolves names. A System supplies the sockets and the resolver,
// so that a test can replace them. A Network adds what makes a slow resolver harmless.
//
// It knows nothing of TLS or of nodes: internal/security/tlsnet does.
package network

import (
	"context"
	"net"
	"net/netip"
	"slices"
)

// System is the networking of one host. Its methods are safe for concurrent use.
type System interface {
	// Listen opens a TCP port, and ListenPacket a UDP port. For port 0 the system chooses one.
	Listen(at netip.AddrPort) (net.Listener, error)
	ListenPacket(at netip.AddrPort) (net.PacketConn, error)
	// Dial opens a TCP connection.
	Dial(ctx context.Context, to netip.AddrPort) (net.Conn, error)
	// LookUp returns at least one address of a host name, or a *net.DNSError.
	LookUp(ctx context.Context, name string) ([]netip.Addr, error)
	// IsOwn reports whether ip is an address of this host.
	IsOwn(ip netip.Addr) (bool, error)
}

// OS returns the operating system's networking.
func OS() System { return osSystem{} }

type osSystem struct{}

func (osSystem) Listen(at netip.AddrPort) (net.Listener, error) {
	return net.Listen("tcp", at.String())
}

func (osSystem) ListenPacket(at netip.AddrPort) (net.PacketConn, error) {
	return net.ListenPacket("udp", at.String())
}

func (osSystem) Dial(ctx context.Context, to netip.AddrPort) (net.Conn, error) {
	return new(net.Dialer).DialContext(ctx, "tcp", to.String())
}

func (osSystem) LookUp(ctx context.Context, name string) ([]netip.Addr, error) {
	return net.DefaultResolver.LookupNetIP(ctx, "ip", name)
}

func (osSystem) IsOwn(ip netip.Addr) (bool, error) {
	if ip.IsLoopback() || ip.IsUnspecified() {
		return true, nil
	}
	own, err := net.InterfaceAddrs()
	return slices.ContainsFunc(own, func(a net.Addr) bool {
		network, ok := a.(*net.IPNet)
		return ok && network.IP.Equal(ip.AsSlice())
	}), err
}
