package memnet

import (
	"context"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"syscall"
)

// firstFreePort is the lowest port that the network chooses.
const firstFreePort = 32768

// Process is one run of a process on a host. It implements network.System.
type Process struct {
	net     *Net
	ip      netip.Addr
	dead    bool
	sockets map[socket]bool
}

// socket is a listener, a connection or a UDP port.
type socket interface {
	fmt.Stringer
	// release closes the socket. The network is locked.
	release()
}

// Start returns a new process on the host with this address, and turns the host's power on.
func (n *Net) Start(ip netip.Addr) *Process {
	n.locked(func() { delete(n.poweredOff, ip) })
	return &Process{net: n, ip: ip, sockets: map[socket]bool{}}
}

// Kill closes the process's sockets as a kernel does. The process cannot open new sockets afterwards.
func (p *Process) Kill() {
	p.net.mu.Lock()
	defer p.net.mu.Unlock()
	p.dead = true
	for s := range p.sockets {
		s.release()
	}
}

// PowerOff is like Kill, but peers are not notified. The host is silent until its next Start.
func (p *Process) PowerOff() {
	p.net.locked(func() { p.net.poweredOff[p.ip] = true })
	p.Kill()
}

// OpenSockets describes the sockets that the process has not closed.
func (p *Process) OpenSockets() (open []string) {
	p.net.mu.Lock()
	defer p.net.mu.Unlock()
	for s := range p.sockets {
		open = append(open, s.String())
	}
	slices.Sort(open)
	return open
}

// LookUp implements network.System.
func (p *Process) LookUp(ctx context.Context, name string) ([]netip.Addr, error) {
	return p.net.lookUp(ctx, name)
}

// IsOwn implements network.System. It reports whether ip is an address of the process's host.
func (p *Process) IsOwn(ip netip.Addr) (bool, error) {
	return ip == p.ip || ip.IsLoopback() || ip.IsUnspecified(), nil
}

// bind returns the address for a new socket that requests at, and picks a free port if at has port 0. taken holds the
// existing sockets of the same protocol.
func bind[S any](p *Process, at netip.AddrPort, taken map[netip.AddrPort]*S) (netip.AddrPort, error) {
	bound := netip.AddrPortFrom(p.ip, at.Port())
	for at.Port() == 0 && (bound.Port() == 0 || taken[bound] != nil) {
		p.net.lastPort++
		bound = netip.AddrPortFrom(p.ip, firstFreePort|p.net.lastPort)
	}
	switch {
	case p.dead:
		return at, syscall.ENETDOWN
	case at.Addr() != p.ip && !at.Addr().IsUnspecified():
		return at, syscall.EADDRNOTAVAIL
	case taken[bound] != nil:
		return at, syscall.EADDRINUSE
	}
	return bound, nil
}

func (p *Process) close(s socket) error {
	p.net.mu.Lock()
	defer p.net.mu.Unlock()
	if !p.sockets[s] {
		return net.ErrClosed
	}
	s.release()
	return nil
}

func tcpError(op string, at netip.AddrPort, err error) error {
	return &net.OpError{Op: op, Net: "tcp", Addr: net.TCPAddrFromAddrPort(at), Err: err}
}
