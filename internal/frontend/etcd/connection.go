package etcd

import (
	"context"
	"net"
	"runtime"
	"sync/atomic"
	"time"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"golang.org/x/sync/semaphore"
	"google.golang.org/grpc/mem"
	"google.golang.org/grpc/peer"
	"google.golang.org/protobuf/proto"

	"paxos/internal/base/sleep"
	"paxos/internal/frontend/edge"
	"paxos/internal/store/flat"
)

// grpc-go takes one message of each call whether the client reads or not. So a connection counts the bytes that have
// not left.
const (
	unsentBytes = 64 << 20 // of ranges, of streams, and of all other answers
	// rangesAtOnce is how many ranges of one connection are read at a time, and so by how many unsentBytes may be
	// exceeded.
	rangesAtOnce = 8
	// streamsAtOnce is the same for the streams that read a page of keys or events, or wait to send it.
	streamsAtOnce = 16
	roomPause     = 10 * time.Millisecond
)

// connection is one for gRPC. It is its own RemoteAddr, which is how a call finds it.
type connection struct {
	net.Conn
	peer                    *edge.Peer // nil for the gateway's
	reading, streaming      *semaphore.Weighted
	ranges, streams, others unsent
}

func newConnection(c net.Conn, from *edge.Peer) *connection {
	return &connection{Conn: c, peer: from, reading: semaphore.NewWeighted(rangesAtOnce),
		streaming: semaphore.NewWeighted(streamsAtOnce)}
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

// answerRange reads a range, which may be of any size, when the client has taken enough of the earlier ones.
func (c *connection) answerRange(ctx context.Context, read func() (any, error)) (any, error) {
	waiting, cancel := context.WithTimeout(ctx, flat.Patience)
	defer cancel()
	if c.reading.Acquire(waiting, 1) != nil {
		return nil, rpctypes.ErrGRPCRequestTooManyRequests
	}
	defer c.reading.Release(1)
	if !c.ranges.awaitRoom(waiting) {
		return nil, rpctypes.ErrGRPCRequestTooManyRequests
	}
	response, err := read()
	if err != nil {
		return nil, err
	}
	m := response.(proto.Message)
	return c.ranges.encode(m, proto.Size(m))
}

// inTurn lets a stream read and send, when the client has taken enough of what its streams have sent. The streams of
// the gateway are those of many clients, each of which has a time to read (edge.Parts.NewHTTPServer).
func (c *connection) inTurn(ctx context.Context, send func() error) error {
	if c.peer == nil {
		return send()
	}
	if c.streaming.Acquire(ctx, 1) != nil {
		return rpctypes.ErrGRPCTimeout
	}
	defer c.streaming.Release(1)
	if !c.streams.awaitRoom(ctx) {
		return rpctypes.ErrGRPCTimeout
	}
	return send()
}

// answerOther drops a large answer that the client has no room for. To the client its outcome is unknown.
func (c *connection) answerOther(m proto.Message) (any, error) {
	size := proto.Size(m)
	if mem.IsBelowBufferPoolingThreshold(size) {
		return c.others.encode(m, size)
	}
	// Any number of calls may be here at once, so each counts its answer before it allocates it.
	if !c.others.reserve(size) {
		return nil, rpctypes.ErrGRPCTimeout
	}
	b, err := marshal(m, size)
	if err != nil {
		c.others.Add(-int64(size))
		return nil, err
	}
	return c.others.holdReserved(b), nil
}

// unsent counts the bytes of messages that grpc-go holds.
type unsent struct{ atomic.Int64 }

// awaitRoom reports whether there is room for more before ctx ends.
func (u *unsent) awaitRoom(ctx context.Context) bool {
	for u.Load() > unsentBytes {
		if !sleep.For(ctx, roomPause) {
			return false
		}
	}
	return true
}

// reserve counts size bytes if there is room for more, and reports whether there was.
func (u *unsent) reserve(size int) bool {
	for held := u.Load(); held <= unsentBytes; held = u.Load() {
		if u.CompareAndSwap(held, held+int64(size)) {
			return true
		}
	}
	return false
}

// charge is the bytes of one message. It is the mem.BufferPool to which grpc-go gives the message back.
type charge struct {
	mem.NopBufferPool
	of    *unsent
	bytes atomic.Int64
}

// Put implements mem.BufferPool. It may be called twice.
func (c *charge) Put(*[]byte) { c.of.Add(-c.bytes.Swap(0)) }

// marshal encodes a message whose size was just computed.
func marshal(m proto.Message, size int) ([]byte, error) {
	return proto.MarshalOptions{UseCachedSize: true}.MarshalAppend(make([]byte, 0, size), m)
}

// encode marshals a message and holds it.
func (u *unsent) encode(m proto.Message, size int) (mem.BufferSlice, error) {
	b, err := marshal(m, size)
	if err != nil {
		return nil, err
	}
	return u.hold(b), nil
}

// hold counts an encoded message until grpc-go has sent it.
func (u *unsent) hold(b []byte) mem.BufferSlice {
	if mem.IsBelowBufferPoolingThreshold(len(b)) { // such a buffer is never given back
		return mem.BufferSlice{mem.SliceBuffer(b)}
	}
	u.Add(int64(len(b)))
	return u.holdReserved(b)
}

// holdReserved is like hold for a large message that is counted already.
func (u *unsent) holdReserved(b []byte) mem.BufferSlice {
	c, held := &charge{of: u}, new(b)
	c.bytes.Store(int64(len(b)))
	// grpc-go drops a message without a word if its call is cancelled at the wrong moment.
	runtime.AddCleanup(held, func(c *charge) { c.Put(nil) }, c)
	return mem.BufferSlice{mem.NewBuffer(held, c)}
}
