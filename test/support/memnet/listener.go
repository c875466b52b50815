package memnet

import (
	"context"
	"net"
	"net/netip"
	"sync"
	"syscall"
	"time"

	"paxos/internal/base/sleep"
)

// synRetry is how long a dial waits before it first repeats an unanswered request. The wait then doubles.
const synRetry = time.Second

type listener struct {
	owner   *Process
	addr    netip.AddrPort
	backlog []*conn
	changed sync.Cond
}

// Listen implements network.System.
func (p *Process) Listen(at netip.AddrPort) (net.Listener, error) {
	p.net.mu.Lock()
	defer p.net.mu.Unlock()
	at, err := bind(p, at, p.net.listeners)
	if err != nil {
		return nil, tcpError("listen", at, err)
	}
	l := &listener{owner: p, addr: at, changed: sync.Cond{L: &p.net.mu}}
	p.net.listeners[at], p.sockets[l] = l, true
	return l, nil
}

func (l *listener) Accept() (net.Conn, error) {
	l.changed.L.Lock()
	defer l.changed.L.Unlock()
	for ; l.owner.sockets[l]; l.changed.Wait() {
		if len(l.backlog) > 0 {
			c := l.backlog[0]
			l.backlog = l.backlog[1:]
			return c, nil
		}
	}
	return nil, tcpError("accept", l.addr, net.ErrClosed)
}

// release unbinds the listener, and releases the connections that it has not accepted. The network must be locked.
func (l *listener) release() {
	delete(l.owner.sockets, l)
	delete(l.owner.net.listeners, l.addr)
	for _, c := range l.backlog {
		c.release()
	}
	l.changed.Broadcast()
}

func (l *listener) Close() error   { return l.owner.close(l) }
func (l *listener) Addr() net.Addr { return net.TCPAddrFromAddrPort(l.addr) }
func (l *listener) String() string { return "tcp " + l.addr.String() }

// Dial implements network.System.
func (p *Process) Dial(ctx context.Context, to netip.AddrPort) (net.Conn, error) {
	var synArrives, ackArrives time.Time
	p.net.locked(func() {
		_, synArrives = p.net.transmit(p.ip, to.Addr(), 0)
		_, ackArrives = p.net.transmit(to.Addr(), p.ip, 0)
	})
	roundTrip := time.Until(synArrives) + time.Until(ackArrives)
	for pause := roundTrip; sleep.For(ctx, pause); pause = max(synRetry, 2*pause) {
		if c, err := p.connect(to); err != nil {
			return nil, tcpError("dial", to, err)
		} else if c != nil {
			return c, nil
		}
	}
	return nil, tcpError("dial", to, ctx.Err())
}

// connect returns neither a connection nor an error if the request or its answer is lost.
func (p *Process) connect(to netip.AddrPort) (*conn, error) {
	p.net.mu.Lock()
	defer p.net.mu.Unlock()
	from, err := bind(p, netip.AddrPortFrom(p.ip, 0), p.net.listeners)
	if err != nil || p.net.drops(from, to, 0) || p.net.drops(to, from, 0) {
		return nil, err
	}
	l := p.net.listeners[to]
	if l == nil {
		return nil, syscall.ECONNREFUSED
	}
	local, remote := p.newConn(from), l.owner.newConn(to)
	local.peer, remote.peer = remote, local
	l.backlog = append(l.backlog, remote)
	l.changed.Broadcast()
	return local, nil
}
