package edge

import (
	"context"
	"errors"
	"net"
	"net/http"
	"time"

	"paxos/internal/base/budget"
	"paxos/internal/node/httpio"
	"paxos/internal/security/certs"
	"paxos/internal/security/tlsnet"
	"paxos/internal/store"
	"paxos/internal/store/storeio"
)

// Peer is the other side of a connection. It is the connection's RemoteAddr.
type Peer struct {
	Address string
	Names   certs.Names // the names in its certificate
	Secure  bool        // the connection uses TLS

	// Connection is the connection's entry in the budget.
	Connection *budget.Connection

	link *budget.Link // lets the memory budget see, and end, a stalled Conn.Write
}

// IsSurplus reports whether the connection exceeds the memory budget, and so may serve only health probes and lease
// renewals. See budget.Port.
func (p *Peer) IsSurplus() bool { return p.Connection.IsSurplus() }

// Network implements net.Addr.
func (p *Peer) Network() string { return "tcp" }

// String implements net.Addr.
func (p *Peer) String() string { return p.Address }

// Origin returns the caller as far as the connection identifies it: its address, and whether it is an operator.
func (p *Peer) Origin() store.Caller {
	return store.Caller{Address: p.Address, Operator: p.Names.Operator}
}

// Credentials returns the credentials of a request. authorization is its Authorization header, a bare token, or empty.
func (p *Peer) Credentials(authorization string) store.Credentials {
	return storeio.Credentials(authorization, p.Address, p.Names)
}

type peerKey struct{}

// PeerOf returns the peer of a request to a server from NewHTTPServer.
func PeerOf(r *http.Request) *Peer { return r.Context().Value(peerKey{}).(*Peer) }

// Conn is a connection whose first bytes have arrived.
type Conn struct {
	net.Conn
	Peer *Peer
	// OnlyHTTP2 says that the connection begins with the preface of HTTP/2 (RFC 9113, section 3.4), and that its client
	// did not offer HTTP/1.1. Clients of gRPC do that; browsers, curl and proxies offer both.
	OnlyHTTP2 bool
}

// RemoteAddr implements net.Conn. It returns c.Peer.
func (c *Conn) RemoteAddr() net.Addr { return c.Peer }

// Write implements io.Writer. It fails if the client stops reading. The time limit applies to each part of b, so it
// does not restrict the size of an answer, nor the time between two writes.
func (c *Conn) Write(b []byte) (int, error) {
	defer c.Peer.link.End()
	return httpio.WriteInParts(b, httpio.PartBytes, func(part []byte) (int, error) {
		c.Peer.link.Begin()
		return httpio.WriteWithin(c.Conn, part, len(part), writeTimeout)
	})
}

// Untimed returns the connection without Write's time limit.
func (c *Conn) Untimed() net.Conn { return untimedConn{c} }

type untimedConn struct{ *Conn }

func (c untimedConn) Write(b []byte) (int, error) { return c.Conn.Conn.Write(b) }

// Accept calls handle for each connection, in a goroutine of its own, until ctx ends. With TLS, it prefers the given
// protocols to HTTP/1.1.
func (p *Parts) Accept(ctx context.Context, l net.Listener, handle func(*Conn), protocols ...string) {
	const preface = "PRI"
	opener := httpio.Opener{FirstBytes: len(preface), Timeout: firstBytesTimeout}
	if p.Identity != nil {
		opener.Secure = func(raw net.Conn, first []byte) (*tlsnet.Conn, certs.Names, error) {
			return p.handshake(raw, first, protocols)
		}
	}
	limits := httpio.ConnectionLimits{MaxOpen: p.Settings.MaxConnections, Budget: p.Store.Budget}
	failed := func(err error) { p.Log.Printf("http: Accept error: %v", err) }
	_ = httpio.AcceptEach(ctx, httpio.LimitConnections(l, limits), failed, func(raw net.Conn) {
		limitSurplusLifetime(raw)
		c, err := opener.Open(ctx, raw)
		if err != nil { // the handshake failed, or the peer sent nothing
			return
		}
		peer := &Peer{Address: raw.RemoteAddr().String(), Names: c.Names, Secure: c.TLS != nil,
			Connection: c.BudgetEntry, link: &budget.Link{Cut: func() { _ = raw.Close() }}}
		handle(&Conn{Conn: c, Peer: peer, OnlyHTTP2: string(c.First) == preface &&
			(c.TLS == nil || !c.TLS.OfferedHTTP1)})
	})
}

// limitSurplusLifetime closes a connection that still exceeds the memory budget after surplusLifetime.
func limitSurplusLifetime(raw net.Conn) {
	if held := budget.ConnectionOf(raw); held.IsSurplus() {
		time.AfterFunc(surplusLifetime, func() {
			if held.IsSurplus() {
				_ = raw.Close()
			}
		})
	}
}

// handshake calls tlsnet.Identity.Accept with this port's TLS settings. It reports each refusal to HandshakeFailed.
func (p *Parts) handshake(raw net.Conn, first []byte, protocols []string) (*tlsnet.Conn, certs.Names, error) {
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
