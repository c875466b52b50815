package gossip

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"strconv"
	"sync"
	"time"

	"github.com/hashicorp/go-sockaddr"
	"github.com/hashicorp/memberlist"

	"paxos/internal/base/network"
	"paxos/internal/base/sleep"
)

const (
	maxPacketBytes = 1 << 16
	socketRetry    = 100 * time.Millisecond // after an error of an open socket, such as too many open files
)

// transport implements memberlist.NodeAwareTransport on a network.Network. memberlist's own transport can use only the
// operating system's sockets, and leaves its connections open when it shuts down.
type transport struct {
	network    *network.Network
	label      string
	advertised netip.AddrPort // the advertised address
	tcp        net.Listener
	udp        net.PacketConn
	packets    chan *memberlist.Packet
	streams    chan net.Conn

	ctx     context.Context // ends at Shutdown
	cancel  context.CancelFunc
	running sync.WaitGroup
}

// listen opens the sockets, and starts to read them.
func listen(ctx context.Context, o Options, log *asyncLog) (*transport, error) {
	bind, err := resolveOwnAddress(ctx, o, cmp.Or(o.Bind, ":"+strconv.Itoa(DefaultPort)))
	if err != nil {
		return nil, fmt.Errorf("bind address: %w", err)
	}
	t := &transport{network: o.Network, label: o.Label, packets: make(chan *memberlist.Packet),
		streams: make(chan net.Conn)}
	if t.advertised, err = advertisedAddress(ctx, o, bind); err != nil {
		return nil, err
	}
	if t.tcp, t.udp, err = o.Network.ListenBoth(ctx, bind.String()); err != nil {
		return nil, err
	}
	t.advertised = netip.AddrPortFrom(t.advertised.Addr(), cmp.Or(t.advertised.Port(), uint16(t.port())))
	t.ctx, t.cancel = context.WithCancel(context.Background())
	buffer := make([]byte, maxPacketBytes)
	t.running.Go(func() { t.repeat(log, t.acceptStream) })
	t.running.Go(func() { t.repeat(log, func() error { return t.readPacket(buffer) }) })
	return t, nil
}

// advertisedAddress returns the address to advertise. Port 0 stands for the bound port.
func advertisedAddress(ctx context.Context, o Options, bind netip.AddrPort) (netip.AddrPort, error) {
	switch {
	case o.Advertise != "":
		at, err := resolveOwnAddress(ctx, o, o.Advertise)
		if err != nil {
			return at, fmt.Errorf("advertised address: %w", err)
		} else if at.Addr().IsUnspecified() {
			return at, fmt.Errorf("advertised address %s: the host must be one that other nodes can reach", o.Advertise)
		}
		return at, nil
	case !bind.Addr().IsUnspecified():
		return bind, nil
	case bind.Addr().Is6():
		return bind, fmt.Errorf("bind address %s requires an advertised address", bind)
	}
	private, err := sockaddr.GetPrivateIP()
	ip, parseErr := netip.ParseAddr(private)
	if parseErr != nil {
		return bind, fmt.Errorf("no address to advertise: %w", cmp.Or(err, errors.New("this host has no private one")))
	}
	return netip.AddrPortFrom(ip, bind.Port()), nil
}

// resolveOwnAddress resolves an address of this process. It refuses an IPv6 zone, which means nothing to other hosts.
func resolveOwnAddress(ctx context.Context, o Options, address string) (netip.AddrPort, error) {
	all, err := o.Network.ResolveAddress(ctx, address)
	if err != nil {
		return netip.AddrPort{}, err
	}
	if zone := all[0].Addr().Zone(); zone != "" {
		return netip.AddrPort{}, fmt.Errorf("%q: the address must not have a zone (%%%s)", address, zone)
	}
	return all[0], nil
}

// port returns the bound port.
func (t *transport) port() int { return t.tcp.Addr().(*net.TCPAddr).Port }

// repeat calls read until Shutdown. It logs the first of consecutive errors.
func (t *transport) repeat(log *asyncLog, read func() error) {
	for failing := false; t.ctx.Err() == nil; {
		err := read()
		if err != nil && sleep.For(t.ctx, socketRetry) && !failing {
			log.warnf("gossip: %v", err)
		}
		failing = err != nil
	}
}

func (t *transport) acceptStream() error {
	conn, err := t.tcp.Accept()
	if err == nil {
		select {
		case t.streams <- network.CloseAtEnd(t.ctx, conn):
		case <-t.ctx.Done():
		}
	}
	return err
}

func (t *transport) readPacket(buffer []byte) error {
	n, from, err := t.udp.ReadFrom(buffer)
	if n > 0 {
		select {
		case t.packets <- &memberlist.Packet{Buf: bytes.Clone(buffer[:n]), From: from, Timestamp: time.Now()}:
		case <-t.ctx.Done():
		}
	}
	return err
}

func (t *transport) PacketCh() <-chan *memberlist.Packet { return t.packets }

func (t *transport) StreamCh() <-chan net.Conn { return t.streams }

func (t *transport) FinalAdvertiseAddr(string, int) (net.IP, int, error) {
	return t.advertised.Addr().AsSlice(), int(t.advertised.Port()), nil
}

func (t *transport) WriteToAddress(b []byte, a memberlist.Address) (time.Time, error) {
	return t.WriteTo(b, a.Addr)
}

func (t *transport) WriteTo(b []byte, address string) (time.Time, error) {
	to, err := netip.ParseAddrPort(address)
	if err == nil {
		_, err = t.udp.WriteTo(b, net.UDPAddrFromAddrPort(to))
	}
	return time.Now(), err
}

// DialAddressTimeout opens a stream to a process. For echoName it returns a connection in memory, over which this
// process joins itself (see echo.go).
func (t *transport) DialAddressTimeout(a memberlist.Address, timeout time.Duration) (net.Conn, error) {
	if a.Name == echoName {
		return newEchoConn(t.label), nil
	}
	return t.DialTimeout(a.Addr, timeout)
}

func (t *transport) DialTimeout(address string, timeout time.Duration) (net.Conn, error) {
	conn, err := t.network.Dial(t.ctx, address, timeout)
	if err != nil {
		return nil, err
	}
	return network.CloseAtEnd(t.ctx, conn), nil
}

// Shutdown closes the ports and all connections.
func (t *transport) Shutdown() error {
	t.cancel()
	defer t.running.Wait()
	return errors.Join(t.tcp.Close(), t.udp.Close())
}
