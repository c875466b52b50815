package httpio

import (
	"context"
	"net"

	"paxos/internal/http/http1"
	"paxos/internal/security/certs"
)

type peerKey struct{}

// WithPeer is the ConnContext of an http.Server behind an http1.Listener, whose Secure
// gives certs.Names for each connection with TLS.
func WithPeer(ctx context.Context, c net.Conn) context.Context {
	ctx = context.WithValue(ctx, connKey{}, c)
	if names, secure := http1.PeerOf(c).(certs.Names); secure {
		return context.WithValue(ctx, peerKey{}, names)
	}
	return ctx
}

// Peer gives for whom the certificate speaks with which a request came, by the request's
// context. Requests of internal/http/http1 have the same in Request.Peer.
func Peer(ctx context.Context) certs.Names {
	names, _ := ctx.Value(peerKey{}).(certs.Names)
	return names
}

// IsSecure reports whether a request came over TLS.
func IsSecure(ctx context.Context) bool { return ctx.Value(peerKey{}) != nil }
