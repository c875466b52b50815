package etcd

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strconv"
	"sync/atomic"
	"time"

	"github.com/grpc-ecosystem/grpc-gateway/v2/runtime"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/proto"

	"paxos/internal/base/budget"
	"paxos/internal/base/jsonlines"
	"paxos/internal/base/random"
	"paxos/internal/frontend/edge"
	"paxos/internal/kv"
)

// The gateway is etcd's JSON API: grpc-gateway decodes an HTTP request, and calls the gRPC server within this process.
// This file bounds the memory of that path. It checks each body before the gateway decodes it, and charges all buffers
// to the node's budget, through the request's ticket (budget.Ticket).

const (
	// streamedBytes bounds one request on a stream of the gateway. That fits the longest key and range end in base64.
	streamedBytes = 256 << 10
	// streamedItems bounds the lists of such a request, which are the filters of a watcher.
	streamedItems = 16
)

var gatewayJSON = &runtime.JSONPb{
	MarshalOptions:   protojson.MarshalOptions{UseProtoNames: true},
	UnmarshalOptions: protojson.UnmarshalOptions{DiscardUnknown: true},
}

// streamedRequests maps each path whose body is a stream of requests to the type of those requests.
var streamedRequests = map[string]proto.Message{
	"/v3/watch":           &pb.WatchRequest{},
	"/v3/lease/keepalive": &pb.LeaseKeepAliveRequest{},
}

// serveGateway serves a request of etcd's JSON gateway. It checks the body's size and shape before the gateway decodes
// it.
func (s *Server) serveGateway(gateway *runtime.ServeMux, w http.ResponseWriter, r *http.Request) {
	_ = http.NewResponseController(w).EnableFullDuplex() // for streams; net/http's writers have it
	body := s.NewBody(w, r)
	ctx, cancel := context.WithCancelCause(r.Context())
	defer cancel(nil)
	var checked io.Reader
	var err error
	if request := streamedRequests[r.URL.Path]; request != nil {
		checked, err = newRequestStream(&streamSource{in: r.Body, reserve: s.reserveUntil(ctx)}, request, cancel)
	} else {
		checked, err = s.readUnary(r, body)
	}
	if _, streams := checked.(*requestStream); !streams { // the gateway may still be reading a stream
		defer body.Close()
	}
	if err != nil {
		runtime.HTTPError(ctx, gateway, gatewayJSON, w, r, err)
		return
	}
	t, id := budget.TicketOf(ctx), strconv.FormatUint(random.ID(), 16)
	g := &gatewayRequest{ResponseWriter: w, ctx: ctx, caller: t.Caller(), link: t.Hold.Link, maxWait: budget.Forever,
		peer: edge.PeerOf(r), flushed: make(chan struct{}, 1)}
	if t.HasBody() {
		g.maxWait = time.Second // a longer wait could be for the memory that this request's own body holds
	}
	s.gatewayRequests.Store(id, g)
	defer s.gatewayRequests.Delete(id)
	r = r.WithContext(ctx)
	r.Header.Set(requestKey, id)
	r.Body = io.NopCloser(checked)
	gateway.ServeHTTP(g, r)
}

// requestKey is the header and the metadata by which a call finds its gatewayRequest.
const requestKey = "paxos-request"

// gatewayCopies returns the memory that the gateway needs for an answer of size bytes: the received message, the
// decoded message, and its JSON in a growing buffer.
func gatewayCopies(size int64) int64 { return 5 * size }

// gatewayRequest connects an HTTP request of the gateway to its gRPC call, so that the call can keep its answer's
// memory reserved until the gateway has written the answer.
type gatewayRequest struct {
	http.ResponseWriter
	ctx     context.Context
	peer    *edge.Peer
	caller  string
	link    *budget.Link
	maxWait time.Duration

	sent int64 // the number of messages that the call has sent; only the call uses this field
	// written counts the messages that the gateway has flushed, and flushed signals each flush.
	written atomic.Int64
	flushed chan struct{}
}

// gatewayRequestOf returns the HTTP request behind a call from the gateway, or nil if that request has ended.
func (s *Server) gatewayRequestOf(ctx context.Context) *gatewayRequest {
	found, _ := s.gatewayRequests.Load(metadataValue(ctx, requestKey))
	g, _ := found.(*gatewayRequest)
	return g
}

// FlushError is for http.ResponseController. The gateway flushes after each message of a stream.
func (g *gatewayRequest) FlushError() error {
	err := http.NewResponseController(g.ResponseWriter).Flush()
	g.written.Add(1)
	select {
	case g.flushed <- struct{}{}:
	default:
	}
	return err
}

// awaitWritten waits until the gateway has flushed all messages that the call has sent.
func (g *gatewayRequest) awaitWritten() {
	for g.written.Load() < g.sent && g.ctx.Err() == nil {
		select {
		case <-g.flushed:
		case <-g.ctx.Done():
		}
	}
}

// readUnary reads a body that holds one request. If users are enabled, only a user may send a large body.
func (s *Server) readUnary(r *http.Request, body *edge.Body) (io.Reader, error) {
	limit := 3 * s.requestLimits.receivedBytes // the largest message in base64, and a wide margin
	if needsNoLogin(r.URL.Path) {
		limit = budget.FreeBytes // so anonymous callers use none of the budget
	} else if peer := edge.PeerOf(r); body.MayBeLarge() {
		// A surplus connection was accepted beyond the budget, and may not send a large body.
		if peer.IsSurplus() {
			return nil, rpctypes.ErrGRPCRequestTooManyRequests
		}
		proof := peer.Credentials(cmp.Or(r.Header.Get("Grpc-Metadata-Token"), r.Header.Get("Authorization")))
		if call := s.store.NewAttempts(peer.Origin(), proof); !call.Next(r.Context()) {
			return nil, errorOf(&call)
		}
	}
	text, err := body.Read(limit)
	if err != nil {
		return nil, statusOf(err)
	}
	err = jsonlines.CheckShape(text, s.requestLimits.allOperations)
	if _, tooMany := errors.AsType[kv.SizeError](err); tooMany {
		return nil, rpctypes.ErrGRPCTooManyOps
	} else if err != nil {
		return nil, status.Error(codes.InvalidArgument, err.Error())
	}
	return bytes.NewReader(text), nil
}

// needsNoLogin reports whether a path answers callers who have not logged in.
func needsNoLogin(path string) bool {
	return path == "/v3/auth/authenticate" || path == "/v3/auth/status"
}

// reserveUntil returns a function that tries to reserve memory for a stream's buffers. The memory is released when ctx
// ends.
func (s *Server) reserveUntil(ctx context.Context) func(bytes int64) bool {
	caller := budget.TicketOf(ctx).Caller()
	return func(bytes int64) bool {
		held := &budget.Hold{Caller: caller}
		ok := s.store.Budget.TryOpen(held, bytes)
		context.AfterFunc(ctx, held.Release) // only now, because ctx may have ended already
		return ok
	}
}

// streamCopies is how many copies of a streamed request may be in memory. They are in two decoders, which never shrink
// their buffers, and between the decoders.
const streamCopies = 5

// streamSource bounds the size of each request of a stream, and reserves memory for the largest so far.
type streamSource struct {
	in       io.Reader
	reserve  func(bytes int64) bool
	read     int // bytes of the current request so far
	reserved int // bytes beyond budget.FreeBytes, the size that needs no reservation
}

func (s *streamSource) Read(b []byte) (int, error) {
	if s.read >= streamedBytes {
		return 0, rpctypes.ErrGRPCRequestTooLarge
	}
	if s.read == budget.FreeBytes+s.reserved {
		if !s.reserve(streamCopies * budget.FreeBytes) {
			return 0, rpctypes.ErrGRPCRequestTooManyRequests
		}
		s.reserved += budget.FreeBytes
	}
	n, err := s.in.Read(b[:min(len(b), budget.FreeBytes+s.reserved-s.read)])
	s.read += n
	return n, err
}

// requestStream passes on each request of a stream once it is complete and valid. An invalid request ends the call,
// because the gateway would only stop reading, and never answer.
type requestStream struct {
	source  *streamSource
	decoder *json.Decoder
	request proto.Message // of the stream's type
	unread  json.RawMessage
	cancel  context.CancelCauseFunc
}

// newRequestStream reads the first request at once, so that an invalid request gets an HTTP error status.
func newRequestStream(source *streamSource, request proto.Message, end context.CancelCauseFunc) (io.Reader, error) {
	s := &requestStream{source: source, request: request.ProtoReflect().New().Interface(), cancel: end}
	s.decoder = json.NewDecoder(source)
	if err := s.next(); err != nil && !errors.Is(err, io.EOF) {
		return nil, err
	}
	return s, nil
}

func (s *requestStream) next() error {
	s.source.read = 0
	err := s.decoder.Decode(&s.unread)
	switch {
	case errors.Is(err, io.EOF), errors.Is(err, rpctypes.ErrGRPCRequestTooLarge),
		errors.Is(err, rpctypes.ErrGRPCRequestTooManyRequests):
		return err
	case err == nil:
		err = jsonlines.CheckShape(s.unread, streamedItems)
	}
	if err == nil {
		err = gatewayJSON.Unmarshal(s.unread, s.request)
	}
	if err != nil {
		return status.Error(codes.InvalidArgument, fmt.Sprintf("%.200s", err))
	}
	return nil
}

func (s *requestStream) Read(b []byte) (int, error) {
	if len(s.unread) == 0 {
		if err := s.next(); err != nil {
			if !errors.Is(err, io.EOF) {
				s.cancel(err)
			}
			return 0, err
		}
	}
	n := copy(b, s.unread)
	s.unread = s.unread[n:]
	return n, nil
}

// streamStatus returns the status that ends a stream of the gateway. If a request was invalid, its error replaces err.
func streamStatus(ctx context.Context, err error) *status.Status {
	if cause, isStatus := status.FromError(context.Cause(ctx)); isStatus && cause != nil {
		return cause
	}
	return status.Convert(err)
}
