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
	at      netip.AddrPort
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
	l := &listener{owner: p, at: at, changed: sync.Cond{L: &p.net.mu}}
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
	return nil, tcpError("accept", l.at, net.ErrClosed)
}

func (l *listener) release() {
	delete(l.owner.sockets, l)
	delete(l.owner.net.listeners, l.at)
	for _, c := range l.backlog {
		c.release()
	}
	l.changed.Broadcast()
}

func (l *listener) Close() error   { return l.owner.close(l) }
func (l *listener) Addr() net.Addr { return net.TCPAddrFromAddrPort(l.at) }
func (l *listener) String() string { return "tcp " + l.at.String() }

// Dial implements network.System.
func (p *Process) Dial(ctx context.Context, to netip.AddrPort) (net.Conn, error) {
	var there, back time.Time
	p.net.locked(func() {
		_, there = p.net.transmit(p.ip, to.Addr(), 0)
		_, back = p.net.transmit(to.Addr(), p.ip, 0)
	})
	for pause := time.Until(there) + time.Until(back); sleep.For(ctx, pause); pause = max(synRetry, 2*pause) {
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
	near, far := p.newConn(from), l.owner.newConn(to)
	near.peer, far.peer = far, near
	l.backlog = append(l.backlog, far)
	l.changed.Broadcast()
	return near, nil
}
