package etcd

import (
	"context"
	"net"
	"sync/atomic"

	"google.golang.org/grpc/peer"

	"paxos/internal/frontend/edge"
)

// connection is a gRPC connection. Its RemoteAddr method returns the connection itself, because the address is all that
// grpc-go lets a call know about its connection.
type connection struct {
	net.Conn
	peer    *edge.Peer // nil for the in-process connection of the JSON gateway
	abort   func()
	hasCall atomic.Bool   // a unary call is using the memory that the connection has reserved
	writing chan struct{} // has an element during Write
}

func newConnection(c net.Conn, from *edge.Peer) *connection {
	return &connection{Conn: c, peer: from, abort: func() { _ = c.Close() }, writing: make(chan struct{}, 1)}
}

// connectionKey is the key of the connection in the context of a call that came through net/http.
type connectionKey struct{}

func connectionOf(ctx context.Context) *connection {
	p, _ := peer.FromContext(ctx)
	if c, ok := p.Addr.(*connection); ok {
		return c
	}
	return ctx.Value(connectionKey{}).(*connection)
}

func (c *connection) RemoteAddr() net.Addr { return c }

func (c *connection) Network() string { return c.Conn.RemoteAddr().Network() }

func (c *connection) String() string { return c.Conn.RemoteAddr().String() }

func (c *connection) Write(b []byte) (int, error) {
	c.writing <- struct{}{}
	defer func() { <-c.writing }()
	return c.Conn.Write(b)
}

// awaitWrite waits until no earlier Write is blocked. While one is blocked, grpc-go keeps even the messages of calls
// that have ended.
func (c *connection) awaitWrite() {
	c.writing <- struct{}{}
	<-c.writing
}
