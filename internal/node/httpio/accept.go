package httpio

import (
	"context"
	"errors"
	"io"
	"net"
	"sync"
	"time"

	"paxos/internal/base/budget"
	"paxos/internal/base/sleep"
	"paxos/internal/security/certs"
	"paxos/internal/security/tlsnet"
)

// acceptPause is the time between a failed Accept and the next attempt.
const acceptPause = 50 * time.Millisecond

// AcceptEach calls handle for each connection, in a new goroutine, until ctx ends or l fails permanently. It closes l.
// It passes each error to onError, and retries after a temporary error, such as a lack of file descriptors.
func AcceptEach(ctx context.Context, l net.Listener, onError func(error), handle func(net.Conn)) error {
	closeOnce := sync.OnceFunc(func() { _ = l.Close() }) // a second call waits for the first, so the port is free
	defer closeOnce()
	defer context.AfterFunc(ctx, closeOnce)()
	for {
		raw, err := l.Accept()
		if err == nil {
			go handle(raw)
			continue
		} else if errors.Is(err, net.ErrClosed) {
			return nil
		}
		onError(err)
		var temporary interface{ Temporary() bool }
		if !errors.As(err, &temporary) || !temporary.Temporary() {
			return err
		}
		sleep.For(ctx, acceptPause)
	}
}

// Opener prepares accepted connections, which may begin with TLS or without.
type Opener struct {
	// FirstBytes is the length of Conn.First.
	FirstBytes int
	// Timeout limits the wait for these bytes, once before the handshake and once after it.
	Timeout time.Duration
	// Secure performs the TLS handshake if the first bytes begin one (see tlsnet.Identity.Accept). It is nil if the
	// node has no certificate.
	Secure func(raw net.Conn, first []byte) (*tlsnet.Conn, certs.Names, error)
}

// Open waits for the first bytes of a request, so that a server's shutdown need not wait for silent connections.
// It closes raw if it fails, or if ctx ends first.
func (o Opener) Open(ctx context.Context, raw net.Conn) (_ *Conn, err error) {
	defer context.AfterFunc(ctx, func() { _ = raw.Close() })()
	defer func() {
		if err != nil {
			_ = raw.Close()
		}
	}()
	c := &Conn{Conn: raw, BudgetEntry: budget.ConnectionOf(raw), First: make([]byte, o.FirstBytes)}
	if err := c.readFirst(c.BudgetEntry.FirstTimeout(o.Timeout)); err != nil || o.Secure == nil {
		return c, err
	}
	if c.TLS, c.Names, err = o.Secure(raw, c.First); err != nil || c.TLS == nil {
		return c, err
	}
	c.Conn = c.TLS
	c.BudgetEntry.SetUser(c.Names.User)
	return c, c.readFirst(o.Timeout)
}

// Conn is a connection of an Opener.
type Conn struct {
	net.Conn
	TLS         *tlsnet.Conn       // nil without TLS
	Names       certs.Names        // of the peer's certificate
	BudgetEntry *budget.Connection // the connection's entry in the budget
	First       []byte             // the first bytes, already read; Read returns them again
}

func (c *Conn) readFirst(timeout time.Duration) error {
	_ = c.SetReadDeadline(time.Now().Add(timeout)) // on a closed connection, the read fails too
	if _, err := io.ReadFull(c.Conn, c.First); err != nil {
		return err
	}
	return c.SetReadDeadline(time.Time{})
}

// Read implements io.Reader.
func (c *Conn) Read(b []byte) (int, error) {
	if len(c.First) == 0 {
		return c.Conn.Read(b)
	}
	n := copy(b, c.First)
	c.First = c.First[n:]
	return n, nil
}

// CloseWrite ends the output. net/http calls it before it closes a connection on which the client still sends.
func (c *Conn) CloseWrite() error { return closeWrite(c.Conn) }

// Unwrap returns the underlying connection, from which First has already been read.
func (c *Conn) Unwrap() net.Conn { return c.Conn }

func closeWrite(c net.Conn) error {
	if half, ok := c.(interface{ CloseWrite() error }); ok {
		return half.CloseWrite()
	}
	return errors.ErrUnsupported
}

// Queue is a listener that accepts the connections given to Put.
type Queue struct {
	conns  chan net.Conn
	closed chan struct{}
	once   sync.Once
}

// NewQueue returns an empty queue.
func NewQueue() *Queue { return &Queue{conns: make(chan net.Conn), closed: make(chan struct{})} }

// Put waits until the connection is accepted. It closes the connection if the queue is closed.
func (q *Queue) Put(c net.Conn) {
	select {
	case q.conns <- c:
	case <-q.closed:
		_ = c.Close()
	}
}

// Accept implements net.Listener.
func (q *Queue) Accept() (net.Conn, error) {
	select {
	case c := <-q.conns:
		return c, nil
	case <-q.closed:
		return nil, net.ErrClosed
	}
}

// Close implements net.Listener.
func (q *Queue) Close() error {
	q.once.Do(func() { close(q.closed) })
	return nil
}

// Addr implements net.Listener.
func (q *Queue) Addr() net.Addr { return &net.TCPAddr{} }
