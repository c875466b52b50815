package tlsnet

import (
	"context"
	"crypto/tls"
	"errors"
	"net"
	"time"

	"paxos/internal/base/network"
	"paxos/internal/security/certs"
	"paxos/paxos"
)

// dialTimeout bounds each attempt to connect. The TLS handshake then gets the same time again.
const dialTimeout = time.Second

// Dialer opens connections to other nodes. The zero value does so without TLS.
type Dialer struct {
	Network  *network.Network // nil for the operating system's
	Identity *Identity        // of this node; nil for no TLS
	Policy   *Policy          // of this process; nil for no TLS
	// Cluster returns the cluster of this node, for HeaderCluster. It may be nil.
	Cluster func() paxos.Lineage
}

// serverName is the TLS server name, which no node checks. It has 10 bytes on purpose: the length 10 is encoded as a
// newline. A node without TLS reads the handshake as HTTP, so it sees the end of a line and answers at once.
const serverName = "paxos-node"

// Dial connects to a node at an address. With TLS, the node's certificate must name peer. If peer has no id, any node
// of that role is accepted. If the node does not speak TLS and the Policy does not require it, Dial connects again
// without TLS.
func (d Dialer) Dial(ctx context.Context, address string, peer certs.Node) (net.Conn, error) {
	c, err := d.Connect(ctx, address)
	if err != nil || d.Identity == nil {
		return c, err
	}
	creds := d.Identity.current()
	config := creds.clientConfig(d.Identity.owner.Cluster, peer)
	config.ServerName = serverName
	sock := newSocket(c, nil)
	secure := &Conn{Conn: tls.Client(sock, config), socket: sock}
	limited, cancel := context.WithTimeout(ctx, dialTimeout)
	defer cancel()
	if err = secure.HandshakeContext(limited); err == nil {
		sock.onClose = func() { d.Identity.trusted.remove(sock) }
		d.Identity.trusted.add(sock, secure.ConnectionState().PeerCertificates, creds)
		return secure, nil
	}
	_ = c.Close()
	if d.Policy != nil && d.Policy.Required() == RequireNone && errors.As(err, new(tls.RecordHeaderError)) {
		return d.Connect(ctx, address)
	}
	return nil, err
}

// To returns a DialContext for an http.Transport, which calls Dial with peer.
func (d Dialer) To(peer certs.Node) func(ctx context.Context, network, address string) (net.Conn, error) {
	return func(ctx context.Context, _, address string) (net.Conn, error) { return d.Dial(ctx, address, peer) }
}

// Connect opens a TCP connection, without TLS.
func (d Dialer) Connect(ctx context.Context, address string) (net.Conn, error) {
	if d.Network == nil {
		d.Network = network.New(network.OS())
	}
	return d.Network.Dial(ctx, address, dialTimeout)
}
