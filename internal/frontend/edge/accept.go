package edge

import (
	"context"
	"errors"
	"io"
	"net"
	"net/http"
	"sync"
	"time"

	"paxos/internal/base/budget"
	"paxos/internal/base/sleep"
	"paxos/internal/node/httpbase"
	"paxos/internal/security/certs"
	"paxos/internal/security/tlsnet"
	"paxos/internal/store"
	"paxos/internal/store/storehttp"
)

// Peer is the other side of a connection. It is the connection's RemoteAddr.
type Peer struct {
	Address string
	Names   certs.Names // of its certificate
	Secure  bool        // it came with TLS

	link *budget.Link // of Conn.Write
	held *budget.Connection
}

// IsSurplus reports whether the connection is only for probes and renewals. See budget.Port.
func (p *Peer) IsSurplus() bool { return p.held.IsSurplus() }

// Network implements net.Addr.
func (p *Peer) Network() string { return "tcp" }

// String implements net.Addr.
func (p *Peer) String() string { return p.Address }

// Origin is what the connection tells of a caller.
func (p *Peer) Origin() store.Caller {
	return store.Caller{Address: p.Address, Operator: p.Names.Operator}
}

// Credentials are those of a request with this header Authorization, which may also be a bare token, or empty.
func (p *Peer) Credentials(authorization string) store.Credentials {
	return storehttp.Credentials(authorization, p.Address, p.Names)
}

type peerKey struct{}

// PeerOf gives who makes a request of a server of NewHTTPServer.
func PeerOf(r *http.Request) *Peer { return r.Context().Value(peerKey{}).(*Peer) }

// Conn is a connection whose first bytes have come.
type Conn struct {
	net.Conn
	Peer *Peer
	// OnlyHTTP2 says that the connection begins with the preface of HTTP/2 (RFC 9113, section 3.4), and that its client
	// did not offer HTTP/1.1. Clients of gRPC do that; browsers, curl and proxies offer both.
	OnlyHTTP2 bool

	first []byte // were read, and are to be read again
}

// RemoteAddr implements net.Conn: it gives Peer.
func (c *Conn) RemoteAddr() net.Addr { return c.Peer }

// Read implements io.Reader.
func (c *Conn) Read(b []byte) (int, error) {
	if len(c.first) == 0 {
		return c.Conn.Read(b)
	}
	n := copy(b, c.first)
	c.first = c.first[n:]
	return n, nil
}

// Write implements io.Writer. It gives up on a caller who does not read, however large the answer is. One who waits
// for a long time is no such caller.
func (c *Conn) Write(b []byte) (int, error) {
	defer c.Peer.link.End()
	return httpbase.WriteInParts(b, httpbase.PartBytes, func(part []byte) (int, error) {
		c.Peer.link.Begin()
		return httpbase.WriteWithin(c.Conn, part, len(part), writeTimeout)
	})
}

// Untimed returns the connection without the limit of Write.
func (c *Conn) Untimed() net.Conn { return untimedConn{c} }

type untimedConn struct{ *Conn }

func (c untimedConn) Write(b []byte) (int, error) { return c.Conn.Conn.Write(b) }

// acceptPause lies between a connection that could not be accepted and the next attempt.
const acceptPause = 50 * time.Millisecond

// Accept calls take for each connection, in a goroutine of its own, until ctx ends. With TLS, it
// prefers the given protocols to HTTP/1.1.
func (p *Parts) Accept(ctx context.Context, l net.Listener, take func(*Conn), protocols ...string) {
	l = httpbase.LimitConnections(l,
		httpbase.ConnectionLimits{Most: p.Settings.MaxConnections, Budget: p.Store.Writes.Budget})
	defer l.Close()
	defer context.AfterFunc(ctx, func() { _ = l.Close() })()
	for {
		raw, err := l.Accept()
		if errors.Is(err, net.ErrClosed) {
			return
		} else if err != nil {
			p.Log.Printf("http: Accept error: %v", err)
			if !sleep.For(p.Store.Writes.Life, acceptPause) {
				return
			}
			continue
		}
		go func() {
			if c, err := p.open(raw, protocols); err == nil {
				take(c)
			} else {
				_ = raw.Close() // the other side was told by TLS, or has said nothing
			}
		}()
	}
}

func (p *Parts) open(raw net.Conn, protocols []string) (*Conn, error) {
	const preface = "PRI"
	c := &Conn{Conn: raw, Peer: &Peer{Address: raw.RemoteAddr().String()}, first: make([]byte, len(preface))}
	c.Peer.link = &budget.Link{Cut: func() { _ = raw.Close() }}
	c.Peer.held = budget.ConnectionOf(raw)
	begun, timeout := time.Now(), c.Peer.held.FirstTimeout(firstTimeout)
	if c.Peer.IsSurplus() {
		time.AfterFunc(surplusLife, func() {
			if c.Peer.IsSurplus() {
				_ = raw.Close()
			}
		})
	}
	_ = raw.SetReadDeadline(begun.Add(timeout)) // or the connection is closed, and reading fails
	if _, err := io.ReadFull(raw, c.first); err != nil {
		return nil, err
	}
	_ = raw.SetReadDeadline(begun.Add(firstTimeout))
	offeredHTTP1 := false
	if p.Identity != nil {
		secure, names, err := p.secure(raw, c.first, protocols)
		if err != nil {
			return nil, err
		}
		if secure != nil {
			c.Conn, c.Peer.Names, c.Peer.Secure, offeredHTTP1 = secure, names, true, secure.OfferedHTTP1
			if _, err := io.ReadFull(secure, c.first); err != nil {
				return nil, err
			}
		}
	}
	c.OnlyHTTP2 = string(c.first) == preface && !offeredHTTP1
	return c, raw.SetReadDeadline(time.Time{})
}

// secure is tlsnet.Identity.Accept on the terms of this port. It reports each refusal.
func (p *Parts) secure(raw net.Conn, first []byte, protocols []string) (*tlsnet.Conn, certs.Names, error) {
	settings := &p.Settings.TLS
	terms := tlsnet.Terms{Protocols: protocols, NeedsCertificate: settings.NeedsCertificate(), Policy: settings.Policy}
	secure, names, err := p.Identity.Accept(raw, first, terms)
	if err == nil && names.IsZero() && !terms.NeedsCertificate && settings.NeedsCertificate() {
		err = tlsnet.Refusal(raw, errors.New("the cluster began to require certificates during the handshake"))
	}
	if err != nil {
		p.HandshakeFailed(err)
	} else if secure == nil && p.NeedsTLS() { // the front end refuses it in its own protocol
		p.HandshakeFailed(tlsnet.Refusal(raw, tlsnet.ErrPlain))
	}
	return secure, names, err
}

// Queue is a listener whose connections are handed to it.
type Queue struct {
	conns  chan net.Conn
	closed chan struct{}
	once   sync.Once
}

// NewQueue makes an empty queue.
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
