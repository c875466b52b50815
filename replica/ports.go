package replica

import (
	"context"
	"errors"
	"io"
	"net"
	"net/netip"
	"syscall"
	"time"

	"paxos/internal/base/network"
	"paxos/internal/base/sleep"
	"paxos/internal/node/assembly"
)

// The user's program may start other programs. From its fork to its exec, a child has a copy of each socket, which
// keeps the port bound after Close. So the Close of a replica's port waits until the port is free.

// releaseLimit ends that wait, because another process may have taken the port.
const releaseLimit = 5 * time.Second

func osEnvironment() assembly.Environment {
	env := assembly.OS()
	env.Network = network.New(portSystem{env.Network.System})
	return env
}

// portSystem is the operating system's network, except that closing a socket waits until its port is free.
type portSystem struct{ network.System }

func (s portSystem) Listen(at netip.AddrPort) (net.Listener, error) {
	l, err := s.System.Listen(at)
	if err != nil {
		return nil, err
	}
	return tcpPort{l, at}, nil
}

func (s portSystem) ListenPacket(at netip.AddrPort) (net.PacketConn, error) {
	c, err := s.System.ListenPacket(at)
	if err != nil {
		return nil, err
	}
	return udpPort{c, at}, nil
}

type tcpPort struct {
	net.Listener
	at netip.AddrPort
}

func (p tcpPort) Close() error { return closePort(p.Listener, syscall.SOCK_STREAM, p.at) }

type udpPort struct {
	net.PacketConn
	at netip.AddrPort
}

func (p udpPort) Close() error { return closePort(p.PacketConn, syscall.SOCK_DGRAM, p.at) }

func closePort(socket io.Closer, kind int, at netip.AddrPort) error {
	err := socket.Close()
	for end := time.Now().Add(releaseLimit); err == nil && isBound(kind, at) && time.Now().Before(end); {
		sleep.For(context.Background(), time.Millisecond)
	}
	return err
}

// isBound reports whether a port is still in use, by trying to bind it. It uses system calls under ForkLock, so that no
// child copies the new socket. Package net cannot be used there, because it takes ForkLock itself on some systems.
func isBound(kind int, at netip.AddrPort) bool {
	ip, port := at.Addr().Unmap(), int(at.Port())
	family, address := syscall.AF_INET6, syscall.Sockaddr(&syscall.SockaddrInet6{Addr: ip.As16(), Port: port})
	if ip.Is4() {
		family, address = syscall.AF_INET, &syscall.SockaddrInet4{Addr: ip.As4(), Port: port}
	}
	syscall.ForkLock.RLock()
	defer syscall.ForkLock.RUnlock()
	fd, err := syscall.Socket(family, kind, 0)
	if err != nil {
		return false
	}
	defer func() { _ = syscall.Close(fd) }()
	if kind == syscall.SOCK_STREAM { // as net.Listen does, so that old connections do not count
		err = syscall.SetsockoptInt(fd, syscall.SOL_SOCKET, syscall.SO_REUSEADDR, 1)
	}
	return err == nil && errors.Is(syscall.Bind(fd, address), syscall.EADDRINUSE)
}
