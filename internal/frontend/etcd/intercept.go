package etcd

import (
	"context"
	"runtime/debug"
	"time"
	"unicode/utf8"

	"github.com/grpc-ecosystem/grpc-gateway/v2/runtime"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/encoding"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"

	"paxos/internal/store"
	"paxos/internal/store/flat"
)

// valueOf gives the first value of a key of a call's metadata, "" if it has none.
func valueOf(ctx context.Context, key string) string {
	if values := metadata.ValueFromIncomingContext(ctx, key); len(values) > 0 {
		return values[0]
	}
	return ""
}

// admit says why a call is refused for its metadata, and whether it requires a leader.
func (s *Server) admit(ctx context.Context) (needsLeader bool, _ error) {
	if !utf8.ValidString(valueOf(ctx, rpctypes.MetadataClientAPIVersionKey)) {
		return false, rpctypes.ErrGRPCInvalidClientAPIVersion
	}
	// Answers are not compressed, because a connection counts their bytes until they have left.
	_ = grpc.SetSendCompressor(ctx, encoding.Identity) // it fails only after the header is sent
	needsLeader = valueOf(ctx, rpctypes.MetadataRequireLeaderKey) == rpctypes.MetadataHasLeader
	if needsLeader && s.Status().Leader == "" {
		return true, rpctypes.ErrGRPCNoLeader
	}
	return needsLeader, nil
}

// begin counts a call, and returns the time for finish.
func (s *Server) begin(method string) time.Time {
	s.methods[method].Start()
	return time.Now()
}

// finish is deferred by each call. It counts the call, and keeps a panic from ending the node.
func (s *Server) finish(method string, begun time.Time, stream bool, err *error) {
	if cause := recover(); cause != nil {
		s.Log.Printf("http: panic serving %s: %v\n%s", method, cause, debug.Stack())
		*err = status.Error(codes.Internal, "internal error; see this node's log")
	}
	meter, code, took := s.methods[method], status.Code(*err), time.Since(begun)
	meter.End(code.String(), took)
	meter.route.Answered(runtime.HTTPStatusFromCode(code), took, stream)
}

func (s *Server) interceptUnary(ctx context.Context, request any, info *grpc.UnaryServerInfo,
	handle grpc.UnaryHandler) (_ any, err error) {
	defer s.finish(info.FullMethod, s.begin(info.FullMethod), false, &err)
	if _, err := s.admit(ctx); err != nil {
		return nil, err
	}
	c := connectionOf(ctx)
	if r, is := request.(*pb.RangeRequest); is && len(r.RangeEnd) > 0 {
		return c.answerRange(ctx, func() (any, error) { return handle(ctx, request) })
	}
	response, err := handle(ctx, request)
	if err != nil {
		return nil, err
	}
	return c.answerOther(response.(proto.Message))
}

// boundStream is a stream that ends with its server, or with the leader.
type boundStream struct {
	grpc.ServerStream
	ctx context.Context
}

func (b boundStream) Context() context.Context { return b.ctx }

// SendMsg implements grpc.ServerStream. It counts the message as unsent, unless its sender has encoded it.
func (b boundStream) SendMsg(v any) error {
	m, is := v.(proto.Message)
	if !is {
		return b.ServerStream.SendMsg(v)
	}
	encoded, err := connectionOf(b.ctx).streams.encode(m, proto.Size(m))
	if err != nil {
		return err
	}
	return b.ServerStream.SendMsg(encoded)
}

func (s *Server) interceptStream(service any, stream grpc.ServerStream, info *grpc.StreamServerInfo,
	handle grpc.StreamHandler) (err error) {
	defer s.finish(info.FullMethod, s.begin(info.FullMethod), true, &err)
	needsLeader, err := s.admit(stream.Context())
	if err != nil {
		return err
	}
	bound := s.life
	if needsLeader {
		s.mu.Lock()
		bound = s.led
		s.mu.Unlock()
	}
	ctx, cancel := context.WithCancel(stream.Context())
	defer cancel()
	defer context.AfterFunc(bound, cancel)()
	if err = handle(service, boundStream{stream, ctx}); err != nil && bound.Err() != nil {
		return context.Cause(bound)
	}
	return err
}

// credentials gives where a call comes from, and what it proves its caller with.
func credentials(ctx context.Context) (origin store.Caller, proof store.Credentials) {
	peer := connectionOf(ctx).peer
	if peer == nil {
		peer, _ = reachedAs(ctx)
	}
	token := valueOf(ctx, rpctypes.TokenFieldNameGRPC)
	if token == "" {
		token = valueOf(ctx, rpctypes.TokenFieldNameSwagger)
	}
	return peer.Origin(), peer.Credentials(token)
}

// newCall returns a call of the store with the credentials of a gRPC call.
func (s *Server) newCall(ctx context.Context) flat.Call { return s.store.NewCall(credentials(ctx)) }

// errorOf returns the error of a call as etcd would, or nil.
func errorOf(call *flat.Call) error {
	switch {
	case call.Err == nil:
		return nil
	case store.IsUnauthenticated(call.Err) && call.Proof == store.Credentials{}:
		return rpctypes.ErrGRPCUserEmpty
	}
	return statusOf(call.Err)
}

// receive reads a stream's requests into a channel, which is closed after the last one. The error then says why: it
// is io.EOF if the client has only finished sending.
func receive[T any](ctx context.Context, read func() (*T, error), room int) (requests <-chan *T, why *error) {
	list, why := make(chan *T, room), new(error)
	go func() {
		defer close(list)
		for {
			var request *T
			if request, *why = read(); *why != nil {
				return
			}
			select {
			case list <- request:
			case <-ctx.Done():
				*why = ctx.Err()
				return
			}
		}
	}()
	return list, why
}
