package edge

import (
	"context"
	"errors"
	"net"
	"net/http"
	"time"

	"paxos/internal/base/budget"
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
}

// RemoteAddr implements net.Conn: it gives Peer.
func (c *Conn) RemoteAddr() net.Addr { return c.Peer }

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

// Accept calls take for each connection, in a goroutine of its own, until ctx ends. With TLS, it
// prefers the given protocols to HTTP/1.1.
func (p *Parts) Accept(ctx context.Context, l net.Listener, take func(*Conn), protocols ...string) {
	const preface = "PRI"
	opener := httpbase.Opener{FirstBytes: len(preface), Timeout: firstTimeout}
	if p.Identity != nil {
		opener.Secure = func(raw net.Conn, first []byte) (*tlsnet.Conn, certs.Names, error) {
			return p.secure(raw, first, protocols)
		}
	}
	limits := httpbase.ConnectionLimits{Most: p.Settings.MaxConnections, Budget: p.Store.Writes.Budget}
	failed := func(err error) { p.Log.Printf("http: Accept error: %v", err) }
	_ = httpbase.AcceptEach(ctx, httpbase.LimitConnections(l, limits), failed, func(raw net.Conn) {
		limitSurplusLife(raw)
		c, err := opener.Open(ctx, raw)
		if err != nil { // TLS has told the peer, or the peer has sent nothing
			return
		}
		peer := &Peer{Address: raw.RemoteAddr().String(), Names: c.Names, Secure: c.TLS != nil, held: c.Held,
			link: &budget.Link{Cut: func() { _ = raw.Close() }}}
		take(&Conn{Conn: c, Peer: peer, OnlyHTTP2: string(c.First) == preface && (c.TLS == nil || !c.TLS.OfferedHTTP1)})
	})
}

// limitSurplusLife closes a connection that is still surplus after surplusLife.
func limitSurplusLife(raw net.Conn) {
	if held := budget.ConnectionOf(raw); held.IsSurplus() {
		time.AfterFunc(surplusLife, func() {
			if held.IsSurplus() {
				_ = raw.Close()
			}
		})
	}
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
