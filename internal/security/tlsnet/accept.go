package tlsnet

import (
	"bytes"
	"cmp"
	"context"
	"crypto/tls"
	"io"
	"net"
	"slices"
	"time"

	"paxos/internal/security/certs"
)

const (
	handshakeTimeout = 5 * time.Second
	// After a failed handshake, the connection is drained for at most this long and this many bytes. Closing it with
	// unread bytes would reset it, and the caller would lose the alert that says why it was refused.
	refusedTimeout = 200 * time.Millisecond
	refusedBytes   = 64 << 10
	// handshakeRecord is the first byte of every TLS connection (RFC 8446, section 5.1). No HTTP request begins with
	// it.
	handshakeRecord = 22
)

// Terms say what a port requires of a connection, and which protocols it offers.
type Terms struct {
	Protocols        []string // preferred to HTTP/1.1
	NeedsCertificate bool     // the handshake fails without a client certificate
	Policy           *Policy  // closes the connection when the cluster's rule forbids it; may be nil
}

// Accept runs the TLS handshake on an incoming connection, and returns the names in the caller's certificate. first
// holds the bytes that were already read from c. If they do not begin a handshake, Accept returns a nil *Conn, and c is
// to be used without TLS.
func (i *Identity) Accept(c net.Conn, first []byte, terms Terms) (*Conn, certs.Names, error) {
	if len(first) == 0 || first[0] != handshakeRecord {
		// A connection without TLS is allowed as long as the cluster requires TLS only between nodes, or not at all.
		// Close it if the cluster later requires more.
		terms.Policy.closeIfStricter(c, RequireNodes)
		return nil, certs.Names{}, nil
	}
	sock := newSocket(c, bytes.Clone(first))
	creds := i.current()
	config := creds.server
	if terms.NeedsCertificate && config.ClientCAs == nil { // crypto/tls would trust the authorities of the system
		return nil, certs.Names{}, Refusal(c, errNoAuthority)
	}
	secure := &Conn{socket: sock}
	if len(terms.Protocols) > 0 || terms.NeedsCertificate {
		config = config.Clone()
		config.NextProtos = slices.Concat(terms.Protocols, config.NextProtos)
		if terms.NeedsCertificate {
			config.ClientAuth = tls.RequireAndVerifyClientCert
		}
		config.GetConfigForClient = func(hello *tls.ClientHelloInfo) (*tls.Config, error) {
			secure.OfferedHTTP1 = slices.Contains(hello.SupportedProtos, "http/1.1")
			return nil, nil
		}
	}
	secure.Conn = tls.Server(sock, config)
	limited, cancel := context.WithTimeout(context.Background(), handshakeTimeout)
	defer cancel()
	if err := secure.HandshakeContext(limited); err != nil {
		drainRefused(c)
		return nil, certs.Names{}, Refusal(c, err)
	}
	state := secure.ConnectionState()
	names := namesOf(state, i.owner.Cluster)
	switch anonymous := len(state.VerifiedChains) == 0 || names.IsZero() && i.owner.isNode(); {
	case anonymous && terms.NeedsCertificate:
		return nil, names, Refusal(c, errNoName)
	case anonymous:
		// TLS without a certificate is allowed as long as the cluster requires no more than TLS from all callers. Close
		// the connection if the cluster later requires certificates too.
		terms.Policy.closeIfStricter(c, RequireAll)
	case len(names.Nodes) == 0:
		i.callers.add(c, cmp.Or(names.Operator, names.User), state.VerifiedChains)
	}
	if len(state.VerifiedChains) > 0 {
		i.trusted.add(c, state.PeerCertificates, creds)
		afterClose(c, func() { i.trusted.remove(c) })
	}
	return secure, names, nil
}

// drainRefused discards what a refused caller still sends.
func drainRefused(c net.Conn) {
	half, ok := c.(interface{ CloseWrite() error })
	if !ok || half.CloseWrite() != nil || c.SetReadDeadline(time.Now().Add(refusedTimeout)) != nil {
		return
	}
	_, _ = io.CopyN(io.Discard, c, refusedBytes)
}
