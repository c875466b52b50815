package httpio

import (
	"context"
	"net"

	"paxos/internal/security/certs"
)

type connKey struct{}

// WithConn is the ConnContext of an http.Server whose connections come from an Opener.
func WithConn(ctx context.Context, c net.Conn) context.Context {
	return context.WithValue(ctx, connKey{}, c)
}

// connOf returns the connection of a request, or nil if the server has no Opener.
func connOf(ctx context.Context) *Conn {
	c, _ := ctx.Value(connKey{}).(*Conn)
	return c
}

// Peer returns the names in the certificate of a request's sender. ctx is the request's context.
func Peer(ctx context.Context) certs.Names {
	if c := connOf(ctx); c != nil {
		return c.Names
	}
	return certs.Names{}
}

// IsSecure reports whether a request came over TLS.
func IsSecure(ctx context.Context) bool {
	c := connOf(ctx)
	return c != nil && c.TLS != nil
}
