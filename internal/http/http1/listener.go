package http1

import (
	"context"
	"errors"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"paxos/internal/base/budget"
)

// Options of a Listener.
type Options struct {
	// Route selects the handler of a request whose body has not come yet, or returns
	// nil to leave the request to net/http. If Route itself is nil, no request is
	// parsed here: each connection goes to net/http for good, after Secure.
	Route func(*Request) Handler
	// Secure, if not nil, gets each new connection with the first bytes that came,
	// on the connection's own goroutine. It returns the connection to go on with,
	// which begins with these bytes if it needs them, or nil to leave it as it is;
	// and who is at the other end, for Request.Peer. After an error the connection
	// is closed.
	Secure func(nc net.Conn, first []byte) (secured net.Conn, peer any, err error)
	// AllowHost reports whether a request that came over loopback may name that
	// host. One that may not is left to net/http.
	AllowHost func(host []byte) bool
	// CheckAllHosts applies AllowHost to all other requests too.
	CheckAllHosts bool
	// OnPanic gets the value of a handler's panic; the connection is closed.
	OnPanic func(any)
	// OnAcceptError gets each error of accepting a connection.
	OnAcceptError func(error)

	// FirstTimeout bounds the wait for the first byte of a new connection, and
	// IdleTimeout that for the next request.
	FirstTimeout, IdleTimeout time.Duration
	// ReadTimeout bounds the time from the first byte of a request to its last. A
	// request that takes longer is left to net/http, whose timeouts begin then.
	ReadTimeout time.Duration
	// WriteTimeout bounds the write of each part of an answer.
	WriteTimeout time.Duration
	MaxBodyBytes int
	// Budget must have room for a request at once. Otherwise net/http gets the request, and lets it wait.
	Budget budget.Budget
	// KeepHandedOver leaves a connection to net/http for good; see handedConn.
	KeepHandedOver bool
}

// Handler answers a request, or reports false to leave it to net/http. Then it must
// not have done anything about it.
type Handler func(*Request, *Answer) bool

// Listener serves connections, and is the net.Listener of those that it hands over
// to net/http.
type Listener struct {
	opts       Options
	handed     chan net.Conn
	handedOver atomic.Uint64

	mu       sync.Mutex
	inner    net.Listener // nil before Serve
	conns    map[*conn]struct{}
	stopping atomic.Bool // written with mu
	err      error       // why inner failed
	closed   chan struct{}
	drained  chan struct{} // closed when it is stopping and has no connection
}

// New makes a listener; Serve starts it.
func New(o Options) *Listener {
	return &Listener{opts: o, handed: make(chan net.Conn), conns: map[*conn]struct{}{}, closed: make(chan struct{}),
		drained: make(chan struct{})}
}

// The pause after a temporary error of Accept doubles from the first to the second,
// as in net/http.
const (
	minAcceptPause = 5 * time.Millisecond
	maxAcceptPause = time.Second
)

// Serve accepts connections from inner until the listener is closed, or inner fails.
func (l *Listener) Serve(inner net.Listener) {
	l.mu.Lock()
	l.inner = inner
	l.mu.Unlock()
	select {
	case <-l.closed: // perhaps before there was an inner listener to close
		_ = inner.Close()
	default:
	}
	pause := time.Duration(0)
	for {
		nc, err := inner.Accept()
		switch {
		case err == nil:
			pause = 0
			l.start(l.newConn(nc))
			continue
		case isTemporary(err):
			l.opts.OnAcceptError(err)
			pause = min(max(2*pause, minAcceptPause), maxAcceptPause)
			select {
			case <-time.After(pause):
				continue
			case <-l.closed:
			}
		}
		if !errors.Is(err, net.ErrClosed) {
			l.opts.OnAcceptError(err)
		}
		l.mu.Lock()
		l.err = err
		l.mu.Unlock()
		_ = l.Close()
		return
	}
}

func (l *Listener) newConn(nc net.Conn) *conn {
	at, tcp := nc.LocalAddr().(*net.TCPAddr)
	c := &conn{listener: l, nc: nc, socket: newSocket(nc),
		checksHost: l.opts.CheckAllHosts || tcp && at.IP.IsLoopback()}
	c.held = budget.ConnectionOf(nc)
	c.ticket = l.opts.Budget.Ticket(context.Background(), "", &budget.Link{Cut: c.abort}, 0)
	return c
}

// isTemporary reports whether Accept may work later: mostly, too many files are open.
func isTemporary(err error) bool {
	var t interface{ Temporary() bool }
	return errors.As(err, &t) && t.Temporary()
}

// start serves a connection that is new, or that net/http gave back.
func (l *Listener) start(c *conn) {
	l.mu.Lock()
	stopping := l.stopping.Load()
	if !stopping {
		l.conns[c] = struct{}{}
	}
	l.mu.Unlock()
	if stopping {
		_ = c.nc.Close()
		return
	}
	go c.serve()
}

// secured goes on with another connection in the place of c's.
func (l *Listener) secured(c *conn, nc net.Conn) {
	l.mu.Lock() // Abort uses them
	defer l.mu.Unlock()
	c.nc = nc
	if layer, ok := nc.(Layer); ok && c.socket != nil {
		c.socket.setLayer(layer)
	} else {
		c.socket = nil
	}
}

// Layer is a connection from Options.Secure whose socket can be read and written as that of a plain one is.
type Layer interface {
	net.Conn
	// SetSocketIO makes Read take its bytes from read, whose temporary error it must pass on and survive. Write offers
	// its bytes to write first, which gives the number that it took. Close uses neither. Nil undoes it.
	SetSocketIO(read func([]byte) (int, error), write func([]byte) int)
}

// remove forgets a connection that is closed or handed over. It may be called twice.
func (l *Listener) remove(c *conn) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if _, found := l.conns[c]; !found {
		return
	}
	delete(l.conns, c)
	if l.stopping.Load() && len(l.conns) == 0 {
		close(l.drained)
	}
}

// Accept implements net.Listener: it returns the connections that net/http serves.
func (l *Listener) Accept() (net.Conn, error) {
	select {
	case c := <-l.handed:
		return c, nil
	case <-l.closed:
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.err != nil {
		return nil, l.err
	}
	return nil, net.ErrClosed
}

// Close implements net.Listener: no connection is accepted after it.
func (l *Listener) Close() error {
	l.mu.Lock()
	defer l.mu.Unlock()
	select {
	case <-l.closed:
		return nil
	default:
	}
	close(l.closed)
	if l.inner == nil {
		return nil
	}
	return l.inner.Close()
}

// Addr implements net.Listener.
func (l *Listener) Addr() net.Addr {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.inner == nil {
		return &net.TCPAddr{}
	}
	return l.inner.Addr()
}

// Shutdown closes idle connections, and waits for the answers of the others until
// ctx ends.
func (l *Listener) Shutdown(ctx context.Context) error {
	_ = l.Close()
	l.mu.Lock()
	if !l.stopping.Swap(true) && len(l.conns) == 0 {
		close(l.drained)
	}
	for c := range l.conns {
		c.closeIdle()
	}
	l.mu.Unlock()
	select {
	case <-l.drained:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

// Abort closes the connections that Shutdown left open.
func (l *Listener) Abort() {
	l.mu.Lock()
	defer l.mu.Unlock()
	for c := range l.conns {
		c.abort()
	}
}

// HandedOver counts how often a connection was handed over to net/http.
func (l *Listener) HandedOver() uint64 { return l.handedOver.Load() }
