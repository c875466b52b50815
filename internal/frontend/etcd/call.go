package etcd

import (
	"context"
	"encoding/binary"
	"errors"
	"io"
	"time"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/encoding"
	"google.golang.org/grpc/mem"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"

	"paxos/internal/base/budget"
	"paxos/internal/base/timing"
	"paxos/internal/frontend/edge"
	"paxos/internal/store"
)

// budgetedCall is a gRPC call that reserves its memory from the node's budget. Without it, grpc-go reads every request
// at once, and queues one answer for each call whether the client reads or not.
//
// A call makes two kinds of reservations: one for being open, and, through its ticket, those for a large request or
// answer. The gateway is etcd's JSON API, which forwards HTTP requests to the gRPC server within this process.
type budgetedCall struct {
	grpc.ServerStream
	server  *Server
	method  *method
	conn    *connection
	gateway *gatewayRequest // nil unless the call comes from the gateway
	caller  string          // the connection's remote address
	// ticket reserves the memory of large requests and answers.
	ticket budget.Ticket
	// timing is the ticket's Timing, unless the call is a stream that lasts as long as its caller likes.
	timing timing.Request
	// link reports the progress of a transfer, so that the budget can abort a stalled one.
	link budget.Link
	// reservation is the memory of the open call itself.
	reservation     budget.Hold
	usesConnMemory  bool // the call needs no reservation, because each connection has paid for one call
	queued          int  // bytes of small messages that may not be sent yet
	extraQueueBytes int  // bytes that may be queued beyond queuedBytes
}

const (
	// queuedBytes limits the bytes of small messages that one stream may queue in grpc-go. Each message counts as its
	// size plus messageBytes. Without this limit, grpc-go would queue 64 KiB for a stream that nobody reads, and the
	// gateway another 64 KiB.
	queuedBytes, messageBytes = 8 << 10, 128
	// gatewayCallBytes is the memory that the gateway's side of a call needs.
	gatewayCallBytes = 24 << 10
)

// openCall returns a call that must be closed. It fails at once if the budget has no memory for the call, because a
// waiting call would use that memory too.
func (s *Server) openCall(ctx context.Context, m *method, stream grpc.ServerStream) (*budgetedCall, error) {
	c, b := &budgetedCall{ServerStream: stream, server: s, method: m, conn: connectionOf(ctx)}, &s.store.Budget
	maxWait := edge.BudgetWaitTimeout
	if m.ClientStreams {
		maxWait = budget.Forever
	} else if deadline, has := ctx.Deadline(); has {
		maxWait = time.Until(deadline) / 10 * 9 // leave time to send the error
	}
	peer, bytes := c.conn.peer, int64(budget.CallBytes)
	if peer != nil {
		c.caller, c.link.Cut = c.conn.peer.Address, c.conn.abort
		c.ticket = b.Ticket(ctx, c.caller, &c.link, maxWait)
	} else if c.gateway = s.gatewayRequestOf(ctx); c.gateway != nil {
		c.caller, peer, bytes = c.gateway.caller, c.gateway.peer, bytes+gatewayCallBytes
		c.ticket = b.Ticket(ctx, c.caller, c.gateway.link, min(maxWait, c.gateway.maxWait))
		c.ticket.Copies = gatewayCopies
	} else {
		return nil, rpctypes.ErrGRPCTimeout // the gateway's HTTP request has ended
	}
	c.reservation = budget.Hold{Caller: c.caller, Urgent: m.urgent}
	if m.ServerStreams {
		c.reservation.Link, bytes = c.ticket.Hold.Link, bytes+queuedBytes
	}
	if c.ticket.Connection = peer.Connection; !m.ServerStreams || m.StreamName == "RangeStream" {
		c.ticket.Timing = &c.timing
		c.timing.Restart()
	}
	switch {
	case c.reserve(peer, bytes), c.identify() && c.reserve(peer, bytes):
		return c, nil
	case m.ClientStreams:
		return nil, asUnavailable(rpctypes.ErrGRPCRequestTooManyRequests)
	}
	return nil, rpctypes.ErrGRPCRequestTooManyRequests
}

// reserve reserves the memory of the open call, and reports whether it did.
func (c *budgetedCall) reserve(peer *edge.Peer, bytes int64) bool {
	b, m := &c.server.store.Budget, c.method
	// A surplus connection was accepted beyond the budget. It may only probe, renew leases, and log in for that.
	if !m.urgent && peer.IsSurplus() && m.StreamName != "Authenticate" {
		return false
	}
	c.usesConnMemory = !m.ServerStreams && c.conn.hasCall.CompareAndSwap(false, true)
	return c.usesConnMemory ||
		b.TryFairly(peer.Connection.User(), func() bool { return b.TryOpen(&c.reservation, bytes) })
}

// identify finds the user of a connection that has none yet, and reports whether it did. The budget can then take room
// from a heavier user.
func (c *budgetedCall) identify() bool {
	call := c.server.newCall(&c.ticket)
	return c.ticket.Connection.User() == "" && call.Proof != (store.Credentials{}) && call.Next(&c.ticket)
}

// reportIfSlow passes a slow call to the slow log.
func (c *budgetedCall) reportIfSlow() {
	node, summary := c.server.store.Shared, c.ticket.Timing.Summary()
	if !node.Slow.IsSlow(summary.Took) {
		return
	}
	origin, _ := credentials(&c.ticket)
	if origin.Trace = traceOf(&c.ticket); c.ticket.Caller() != c.caller {
		origin.User = c.ticket.Caller()
	}
	node.ReportSlow(origin, summary, "etcd", c.method.StreamName)
}

func (c *budgetedCall) close() {
	if c.usesConnMemory {
		c.conn.hasCall.Store(false)
	} else {
		c.reservation.Release()
	}
	if c.gateway != nil {
		context.AfterFunc(c.gateway.ctx, c.ticket.Release) // the gateway still has to write the answer
	} else {
		c.ticket.Release()
	}
}

// widenQueue lets a watch stream queue one small message for each of its watchers, as long as half of the budget is
// free. Whenever the queue is full, SendMsg waits for a write to the socket. With the normal queue, each such write
// would carry the events of only 40 watchers.
func (c *budgetedCall) widenQueue(watchers int) {
	const watcherBytes, maxExtra = 2 * messageBytes, 256 << 10 // grpc-go itself queues about this much
	if c.gateway != nil || c.extraQueueBytes >= maxExtra || watchers*watcherBytes <= queuedBytes+c.extraQueueBytes {
		return
	}
	if capacity, free := c.reservation.Account.Room(); free > capacity/2 && c.reservation.Try(queuedBytes) {
		c.extraQueueBytes += queuedBytes
	}
}

// Context implements grpc.ServerStream.
func (c *budgetedCall) Context() context.Context { return &c.ticket }

// reserveForParts lowers the memory that a call reserves for copies of a large answer. Use it if the answer is an
// itemEncoder (parts.go), which is encoded only a few parts at a time.
func reserveForParts(ctx context.Context) {
	if t := budget.TicketOf(ctx); t.Copies == nil {
		t.Copies = func(size int64) int64 { return min(size, 2*partBytes+size/256) }
	}
}

// messageReader is the stream of grpc-go's transport. It reveals a message's size before the message is read. Until
// then, flow control lets the client send only streamWindow bytes.
type messageReader interface {
	RecvCompress() string
	ReadMessageHeader([]byte) error
	Read(int) (mem.BufferSlice, error)
}

// RecvMsg implements grpc.ServerStream.
func (c *budgetedCall) RecvMsg(v any) error {
	if c.gateway != nil { // the gateway has reserved memory for the body
		return c.ServerStream.RecvMsg(v)
	}
	// If a release of grpc-go lacks these methods, every call fails, and so does every test.
	in := grpc.ServerTransportStreamFromContext(c.ServerStream.Context()).(messageReader)
	var header [5]byte // a flag for compression, and the size
	if err := in.ReadMessageHeader(header[:]); err != nil {
		if status.Code(err) == codes.Unknown && !errors.Is(err, io.EOF) { // net/http's error for a client that is gone
			return status.Error(codes.Canceled, err.Error())
		}
		return err
	}
	size := int64(binary.BigEndian.Uint32(header[1:]))
	if size > c.server.requestLimits.receivedBytes {
		return c.server.requestLimits.errMessageSize(size)
	}
	t := &c.ticket
	if c.method.ClientStreams { // the call's own ticket belongs to the goroutine that sends
		t = new(c.server.store.Budget.Ticket(t.Context, c.caller, &budget.Link{Cut: c.conn.abort},
			budget.Forever))
		defer t.Release()
	}
	data, err := c.readMessage(t, in, size)
	defer data.Free()
	if err == nil && header[0] != 0 {
		data, err = c.server.requestLimits.decompress(t, in.RecvCompress(), data)
	}
	if err != nil {
		return statusOf(err)
	}
	if err := c.server.codec.Unmarshal(data, v); err != nil {
		return status.Errorf(codes.Internal, "grpc: failed to unmarshal the received message: %v", err)
	}
	if !c.method.ClientStreams && !errors.Is(in.ReadMessageHeader(header[:]), io.EOF) {
		return status.Error(codes.Internal, "this method takes exactly one request")
	}
	return nil
}

func (l requestLimits) errMessageSize(size int64) error {
	return status.Errorf(codes.ResourceExhausted, "grpc: received message larger than max (%d vs. %d)", size,
		l.receivedBytes)
}

// readMessage waits until the budget has memory for a message, and then reads the message.
func (c *budgetedCall) readMessage(t *budget.Ticket, in messageReader, size int64) (mem.BufferSlice, error) {
	if t.Timing.AddBytes(int(size), 0); size <= budget.FreeBytes {
		return in.Read(int(size))
	}
	defer t.Timing.Begin().End(timing.Sending)
	origin, proof := credentials(t)
	login, _ := c.server.store.Logins.Known(proof)
	t.SetCaller(origin.As(login).Name())
	buffer := int64(streamWindow)
	if t.Value(connectionKey{}) != nil { // behind net/http, grpc-go has no flow control
		buffer = size
	}
	if err := t.BufferedBody(size, buffer); err != nil {
		return nil, err
	}
	defer t.Hold.Link.End()
	var data mem.BufferSlice
	for ; size > 0; size -= partBytes {
		t.Hold.Link.Begin()
		part, err := in.Read(int(min(size, partBytes)))
		if data = append(data, part...); err != nil {
			return data, err
		}
	}
	return data, nil
}

func (l requestLimits) decompress(t *budget.Ticket, name string, data mem.BufferSlice) (mem.BufferSlice, error) {
	compressor, compressed := encoding.GetCompressor(name), data.Reader()
	defer compressed.Close()
	if compressor == nil {
		return nil, status.Error(codes.Internal, "the message is compressed, but the call names no encoding")
	}
	var b []byte
	in, err := compressor.Decompress(compressed)
	if err == nil {
		b, err = (&budget.BodyReader{Ticket: t, In: io.LimitReader(in, l.receivedBytes+1)}).ReadAll()
	}
	if int64(len(b)) > l.receivedBytes {
		return nil, l.errMessageSize(int64(len(b)))
	}
	return mem.BufferSlice{mem.SliceBuffer(b)}, err
}

// SendMsg implements grpc.ServerStream. v is an itemEncoder or a proto.Message. If the ticket has reserved memory for
// the answer, or the queue of small messages is full, SendMsg returns only after the message is sent.
func (c *budgetedCall) SendMsg(v any) error {
	var encoded []byte
	items, hasItems := v.(itemEncoder)
	if !hasItems {
		m := v.(proto.Message)
		size := proto.Size(m)
		if err := c.reserveResult(int64(size)); err != nil {
			return err
		}
		var err error
		encoded, err = proto.MarshalOptions{UseCachedSize: true}.MarshalAppend(make([]byte, 0, size), m)
		if err != nil {
			return err
		}
	}
	if c.gateway != nil {
		c.gateway.sent++
	}
	switch reserved := c.ticket.HasAnswer(); {
	case reserved && hasItems:
		return c.sendParts(items)
	case reserved:
		return c.sendParts(encodedMessage(encoded))
	case hasItems:
		encoded = encodeAll(items)
	}
	if c.queued += messageBytes + len(encoded); c.queued > queuedBytes+c.extraQueueBytes && len(encoded) > 0 {
		return c.sendParts(encodedMessage(encoded))
	}
	c.ticket.Timing.AddBytes(0, len(encoded))
	return c.ServerStream.SendMsg(mem.BufferSlice{mem.SliceBuffer(encoded)})
}

// reserveResult reserves memory for the large result of a write. It does not wait, because the result is in memory
// already. If it fails, the client does not learn the write's outcome.
func (c *budgetedCall) reserveResult(size int64) error {
	if size <= budget.FreeBytes || c.ticket.HasAnswer() {
		return nil
	}
	c.ticket.DropBody()
	// An urgent reservation is served first. WholeAnswer fails only if there is no room now, never for the size alone.
	if c.ticket.Hold.Urgent = true; c.ticket.WholeAnswer(size) != nil {
		return rpctypes.ErrGRPCTimeout
	}
	return nil
}

// sendParts sends a message, and waits until grpc-go has written and freed all of it.
func (c *budgetedCall) sendParts(items itemEncoder) error {
	c.queued = 0
	c.link.Begin()
	defer c.link.End()
	defer c.ticket.Timing.Begin().End(timing.Sending)
	parts, freed := splitMessage(items, &c.link)
	c.ticket.Timing.AddBytes(0, parts.Len())
	if err := c.ServerStream.SendMsg(parts); err != nil {
		return err
	}
	select {
	case <-freed:
	case <-c.ServerStream.Context().Done():
		c.conn.awaitWrite()
		return rpctypes.ErrGRPCTimeout
	}
	if c.gateway != nil && c.method.ServerStreams {
		c.gateway.awaitWritten()
	}
	return nil
}
