package etcd

import (
	"context"
	"net"
	"sync/atomic"
	"time"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"golang.org/x/sync/semaphore"
	"google.golang.org/grpc/encoding"
	protocodec "google.golang.org/grpc/encoding/proto"
	"google.golang.org/grpc/mem"
	"google.golang.org/grpc/peer"
	"google.golang.org/protobuf/proto"

	"paxos/internal/edge"
	"paxos/internal/store/flat"
)

// grpc-go takes the answer of a unary call whether the client reads or not. So a connection counts the bytes of its
// answers that have not left.
const (
	unsentBytes = 64 << 20 // of ranges, and again of all other answers
	// rangesAtOnce is how many ranges of one connection are read at a time, and so by how many unsentBytes may be
	// exceeded.
	rangesAtOnce = 8
	roomPause    = 10 * time.Millisecond
)

// connection is one for gRPC. It is its own RemoteAddr, which is how a call finds it.
type connection struct {
	net.Conn
	peer           *edge.Peer // nil for the gateway's
	reading        *semaphore.Weighted
	ranges, others unsent
}

func newConnection(c net.Conn, from *edge.Peer) *connection {
	return &connection{Conn: c, peer: from, reading: semaphore.NewWeighted(rangesAtOnce)}
}

func connectionOf(ctx context.Context) *connection {
	p, _ := peer.FromContext(ctx)
	return p.Addr.(*connection)
}

// RemoteAddr implements net.Conn.
func (c *connection) RemoteAddr() net.Addr { return c }

// Network implements net.Addr.
func (c *connection) Network() string { return c.Conn.RemoteAddr().Network() }

// String implements net.Addr.
func (c *connection) String() string { return c.Conn.RemoteAddr().String() }

// answerRange reads a range, which may be of any size, when the client has taken enough of the earlier ones.
func (c *connection) answerRange(ctx context.Context, read func() (any, error)) (any, error) {
	waiting, cancel := context.WithTimeout(ctx, flat.Patience)
	defer cancel()
	if c.reading.Acquire(waiting, 1) != nil {
		return nil, rpctypes.ErrGRPCRequestTooManyRequests
	}
	defer c.reading.Release(1)
	for c.ranges.Load() > unsentBytes {
		select {
		case <-time.After(roomPause):
		case <-waiting.Done():
			return nil, rpctypes.ErrGRPCRequestTooManyRequests
		}
	}
	response, err := read()
	if err != nil {
		return nil, err
	}
	m := response.(proto.Message)
	return c.ranges.encode(m, proto.Size(m))
}

// answerOther drops a large answer that the client has no room for. To the client its outcome is unknown.
func (c *connection) answerOther(m proto.Message) (any, error) {
	size := proto.Size(m)
	if !mem.IsBelowBufferPoolingThreshold(size) && c.others.Load() > unsentBytes {
		return nil, rpctypes.ErrGRPCTimeout
	}
	return c.others.encode(m, size)
}

// unsent counts the bytes of answers that grpc-go holds. It is the mem.BufferPool to which they are given back.
type unsent struct{ atomic.Int64 }

// Get implements mem.BufferPool.
func (u *unsent) Get(size int) *[]byte {
	u.Add(int64(size))
	return new(make([]byte, size))
}

// Put implements mem.BufferPool.
func (u *unsent) Put(b *[]byte) { u.Add(-int64(cap(*b))) }

// encode takes a message whose size was just computed.
func (u *unsent) encode(m proto.Message, size int) (mem.BufferSlice, error) {
	options := proto.MarshalOptions{UseCachedSize: true}
	if mem.IsBelowBufferPoolingThreshold(size) { // such a buffer is never given back
		b, err := options.MarshalAppend(make([]byte, 0, size), m)
		return mem.BufferSlice{mem.SliceBuffer(b)}, err
	}
	b := u.Get(size)
	if _, err := options.MarshalAppend((*b)[:0], m); err != nil {
		u.Put(b)
		return nil, err
	}
	return mem.BufferSlice{mem.NewBuffer(b, u)}, nil
}

// codec is that of protocol buffers, and passes on answers that are encoded already.
type codec struct{ encoding.CodecV2 }

func newCodec() codec { return codec{encoding.GetCodecV2(protocodec.Name)} }

// Marshal implements encoding.CodecV2.
func (c codec) Marshal(v any) (mem.BufferSlice, error) {
	if encoded, is := v.(mem.BufferSlice); is {
		return encoded, nil
	}
	return c.CodecV2.Marshal(v)
}
