package httpbase

import (
	"errors"
	"net"
	"sync"
	"syscall"
)

// limitedListener accepts a connection only when fewer than n are open. Unlike that of
// golang.org/x/net/netutil, it lets Innermost find the TCP connection: streams between nodes
// write to it without waiting.
type limitedListener struct {
	net.Listener
	open   chan struct{} // an element for each open connection
	closed chan struct{}
	once   sync.Once
}

// LimitConnections returns a listener that has at most n connections open.
func LimitConnections(l net.Listener, n int) net.Listener {
	return &limitedListener{Listener: l, open: make(chan struct{}, n), closed: make(chan struct{})}
}

func (l *limitedListener) Accept() (net.Conn, error) {
	select {
	case l.open <- struct{}{}:
	case <-l.closed:
		return nil, net.ErrClosed
	}
	c, err := l.Listener.Accept()
	if err != nil {
		<-l.open
		return nil, err
	}
	return &countedConn{Conn: c, leave: sync.OnceFunc(func() { <-l.open })}, nil
}

func (l *limitedListener) Close() error {
	l.once.Do(func() { close(l.closed) })
	return l.Listener.Close()
}

// countedConn is counted until it is closed.
type countedConn struct {
	net.Conn
	leave func()
}

func (c *countedConn) Close() error {
	defer c.leave()
	return c.Conn.Close()
}

// CloseWrite ends the output and leaves the input open: net/http does so before it closes a
// connection on which the client still sends.
func (c *countedConn) CloseWrite() error {
	if half, ok := c.Conn.(interface{ CloseWrite() error }); ok {
		return half.CloseWrite()
	}
	return errors.ErrUnsupported
}

func (c *countedConn) SyscallConn() (syscall.RawConn, error) {
	if has, ok := c.Conn.(syscall.Conn); ok {
		return has.SyscallConn()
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
