package httpio

import (
	"context"
	"errors"
	"net"
	"sync"
	"syscall"

	"paxos/internal/base/budget"
)

// ConnectionLimits limits the connections that a listener accepts. Further connections wait. See budget.Port.
type ConnectionLimits struct {
	MaxOpen int // the maximum number of open connections
	Budget  budget.Budget
}

// limitedListener enforces ConnectionLimits. Unlike that of golang.org/x/net/netutil, it lets Innermost find the TCP
// connection: streams between nodes write to it without waiting.
type limitedListener struct {
	net.Listener
	ConnectionLimits
	port *budget.Port
	ctx  context.Context
	stop context.CancelFunc
}

// LimitConnections returns a listener that keeps within limits.
func LimitConnections(l net.Listener, limits ConnectionLimits) net.Listener {
	ctx, stop := context.WithCancel(context.Background())
	return &limitedListener{l, limits, limits.Budget.NewPort(limits.MaxOpen), ctx, stop}
}

// Accept accepts a connection, and waits until the limits have room for it.
func (l *limitedListener) Accept() (net.Conn, error) {
	accepted, err := l.Listener.Accept()
	if err != nil {
		return nil, err
	}
	c := &countedConn{Conn: accepted}
	if l.port.Admit(l.ctx, &c.budgetEntry, accepted.RemoteAddr().String(), func() { _ = c.Close() }) != nil {
		_ = c.Close()
		return nil, net.ErrClosed
	}
	if raw, err := c.SyscallConn(); err == nil && l.Budget.Open != nil {
		_ = raw.Control(limitUnsent) // fails only if the connection is already closed
	}
	return c, nil
}

func (l *limitedListener) Close() error {
	l.stop()
	return l.Listener.Close()
}

// countedConn is a connection that counts against the limits until it is closed.
type countedConn struct {
	net.Conn
	budgetEntry budget.Connection

	mu         sync.Mutex
	closed     bool
	afterClose []func()
}

// AfterClose makes the first Close call f. If c is already closed, it calls f itself.
func (c *countedConn) AfterClose(f func()) {
	c.mu.Lock()
	closed := c.closed
	c.afterClose = append(c.afterClose, f)
	c.mu.Unlock()
	if closed {
		f()
	}
}

// Held returns the connection's entry in the budget, for budget.ConnectionOf.
func (c *countedConn) Held() *budget.Connection { return &c.budgetEntry }

func (c *countedConn) Close() error {
	defer c.budgetEntry.Release()
	c.mu.Lock()
	if !c.closed {
		for _, f := range c.afterClose {
			defer f()
		}
	}
	c.closed = true
	c.mu.Unlock()
	return c.Conn.Close()
}

func (c *countedConn) CloseWrite() error { return closeWrite(c.Conn) }

func (c *countedConn) SyscallConn() (syscall.RawConn, error) {
	if conn, ok := c.Conn.(syscall.Conn); ok {
		return conn.SyscallConn()
	}
	return nil, errors.ErrUnsupported
}

// Unwrap returns the underlying connection.
func (c *countedConn) Unwrap() net.Conn { return c.Conn }

// Innermost unwraps a connection as far as it can.
func Innermost(c net.Conn) net.Conn {
	for {
		outer, ok := c.(interface{ Unwrap() net.Conn })
		if !ok {
			return c
		}
		c = outer.Unwrap()
	}
}
