package local

import (
	"context"
	"io"
	"math"
	"net"
	"net/netip"
	"slices"
	"time"

	"paxos/internal/base/exit"
	"paxos/internal/cluster/local"
)

const (
	// queryTimeout and maxQueries bound the DNS queries that wait for an answer at one port.
	queryTimeout = 5 * time.Second
	maxQueries   = 256
	// backOffPause is the pause after an error such as a lack of file descriptors.
	backOffPause = 100 * time.Millisecond
)

// publish relays the nodes' ports from another address of this host, until ctx ends.
//
// Docker delivers a published port to the container's address, not to its loopback. The nodes still listen on loopback,
// because only there do they allow faults, and check the Host header against DNS rebinding.
func publish(ctx context.Context, host string, nodes []local.Node) error {
	const hint = "give --publish one IPv4 address or name of this host, other than 127.0.0.1 and 0.0.0.0"
	ips, err := net.DefaultResolver.LookupNetIP(ctx, "ip4", host)
	if err != nil {
		return exit.Errorf(exit.Usage, hint, "--publish: %w", err)
	}
	ip := ips[0].Unmap()
	for _, n := range nodes {
		for _, address := range []string{n.Address, n.Etcd, n.Consul, n.DNS} {
			target, err := netip.ParseAddrPort(address)
			if err != nil {
				continue // the node lacks this front end
			}
			if ip.IsUnspecified() || ip == target.Addr() {
				return exit.Errorf(exit.Usage, hint, "--publish %s would take the nodes' own ports", host)
			}
			if err := relay(ctx, netip.AddrPortFrom(ip, target.Port()), address, address == n.DNS); err != nil {
				return exit.Errorf(exit.Usage, hint+", at which the ports are free", "--publish: %w", err)
			}
		}
	}
	return nil
}

// relay listens at from, and passes the traffic to target in the background.
func relay(ctx context.Context, from netip.AddrPort, target string, isDNS bool) error {
	listener, err := net.ListenTCP("tcp", net.TCPAddrFromAddrPort(from))
	if err != nil {
		return err
	}
	context.AfterFunc(ctx, func() { _ = listener.Close() })
	go relayConnections(ctx, listener, target)
	if !isDNS {
		return nil
	}
	socket, err := net.ListenPacket("udp", from.String())
	if err != nil {
		return err
	}
	context.AfterFunc(ctx, func() { _ = socket.Close() })
	go relayQueries(ctx, socket, target)
	return nil
}

func relayConnections(ctx context.Context, listener *net.TCPListener, target string) {
	for ctx.Err() == nil {
		if caller, err := listener.AcceptTCP(); err == nil {
			go relayConnection(caller, target)
		} else {
			backOff(ctx)
		}
	}
}

// relayConnection copies in both directions until the node closes the connection. The caller may close its sending side
// first.
func relayConnection(caller net.Conn, target string) {
	defer func() { _ = caller.Close() }()
	node, err := net.Dial("tcp", target)
	if err != nil {
		return
	}
	defer func() { _ = node.Close() }()
	go func() {
		_, _ = io.Copy(node, caller)
		_ = node.(*net.TCPConn).CloseWrite()
	}()
	_, _ = io.Copy(caller, node)
}

func relayQueries(ctx context.Context, socket net.PacketConn, target string) {
	waiting, buffer := make(chan struct{}, maxQueries), make([]byte, math.MaxUint16)
	for ctx.Err() == nil {
		n, caller, err := socket.ReadFrom(buffer)
		if err != nil {
			backOff(ctx)
			continue
		}
		query := slices.Clone(buffer[:n])
		waiting <- struct{}{}
		go func() {
			if answer, err := exchange(target, query); err == nil {
				_, _ = socket.WriteTo(answer, caller)
			}
			<-waiting
		}()
	}
}

// exchange sends one datagram and returns the answer.
func exchange(target string, query []byte) ([]byte, error) {
	node, err := net.Dial("udp", target)
	if err != nil {
		return nil, err
	}
	defer func() { _ = node.Close() }()
	_ = node.SetDeadline(time.Now().Add(queryTimeout))
	if _, err := node.Write(query); err != nil {
		return nil, err
	}
	answer := make([]byte, math.MaxUint16)
	n, err := node.Read(answer)
	return answer[:n], err
}

// backOff waits after an error of a socket, unless ctx has ended.
func backOff(ctx context.Context) {
	select {
	case <-ctx.Done():
	case <-time.After(backOffPause):
	}
}
