package etcd

import (
	"context"
	"runtime/debug"
	"slices"
	"time"
	"unicode/utf8"

	"github.com/grpc-ecosystem/grpc-gateway/v2/runtime"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/encoding"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"

	"paxos/internal/security/auditlog"
	"paxos/internal/store"
)

// metadataValue returns the first value of a key in a call's metadata, or "".
func metadataValue(ctx context.Context, key string) string {
	if values := metadata.ValueFromIncomingContext(ctx, key); len(values) > 0 {
		return values[0]
	}
	return ""
}

// admit checks a call's metadata, and reports whether the call requires a leader.
func (s *Server) admit(ctx context.Context) (needsLeader bool, _ error) {
	if !utf8.ValidString(metadataValue(ctx, rpctypes.MetadataClientAPIVersionKey)) {
		return false, rpctypes.ErrGRPCInvalidClientAPIVersion
	}
	// Answers are not compressed, because a call reserves memory for their exact size until they are sent.
	_ = grpc.SetSendCompressor(ctx, encoding.Identity) // it fails only after the header is sent
	needsLeader = metadataValue(ctx, rpctypes.MetadataRequireLeaderKey) == rpctypes.MetadataHasLeader
	if needsLeader && s.Status().Leader == "" {
		return true, rpctypes.ErrGRPCNoLeader
	}
	return needsLeader, nil
}

// beginCall counts a call, and returns its start time for finishCall.
func (s *Server) beginCall(method string) time.Time {
	s.methods[method].Start()
	return time.Now()
}

// finishCall is deferred by each call. It counts the call, and keeps a panic from ending the node.
func (s *Server) finishCall(ctx context.Context, m *method, start time.Time, err *error) {
	if cause := recover(); cause != nil {
		s.Log.Printf("http: panic serving %s: %v\n%s", m.path, cause, debug.Stack())
		*err = status.Error(codes.Internal, "internal error; see this node's log")
	}
	meter, code, took := s.methods[m.path], status.Code(*err), time.Since(start)
	if (code == codes.Unavailable || code == codes.Unknown) && isAbandoned(ctx, m) {
		code = codes.Canceled
	}
	meter.End(code.String(), took)
	meter.route.Answered(runtime.HTTPStatusFromCode(code), took, m.ServerStreams)
}

// deadlineSkew is how much earlier than the server a client may reach a call's deadline.
const deadlineSkew = 100 * time.Millisecond

// isAbandoned reports whether the client has ended a call, which etcd's alerts must not count as a failure. A unary
// call that reaches its deadline has failed.
func isAbandoned(ctx context.Context, m *method) bool {
	deadline, has := ctx.Deadline()
	return ctx.Err() != nil && (m.ServerStreams || !has || time.Until(deadline) > deadlineSkew)
}

// registrar registers services so that every call runs through Server.serve. It registers unary methods as streams of
// one message. The only difference is that the handler receives and sends the messages itself.
type registrar struct {
	*Server
	target *grpc.Server
}

// RegisterService implements grpc.ServiceRegistrar.
func (r registrar) RegisterService(desc *grpc.ServiceDesc, service any) {
	streams := slices.Clone(desc.Streams)
	for _, m := range desc.Methods {
		streams = append(streams, grpc.StreamDesc{StreamName: m.MethodName, Handler: r.unaryHandler(m)})
	}
	for i, s := range streams {
		m := &method{StreamDesc: s, path: "/" + desc.ServiceName + "/" + s.StreamName,
			urgent: slices.Contains([]string{"LeaseKeepAlive", "Status", "Check"}, s.StreamName)}
		streams[i].Handler = func(service any, stream grpc.ServerStream) error { return r.serve(m, service, stream) }
	}
	r.target.RegisterService(&grpc.ServiceDesc{ServiceName: desc.ServiceName, HandlerType: desc.HandlerType,
		Streams: streams, Metadata: desc.Metadata}, service)
}

func (s *Server) unaryHandler(m grpc.MethodDesc) grpc.StreamHandler {
	switch m.MethodName {
	case "Range":
		return s.serveRange
	case "LeaseLeases":
		return s.serveLeases
	}
	return func(service any, stream grpc.ServerStream) error {
		response, err := m.Handler(service, stream.Context(), stream.RecvMsg, nil)
		if err != nil {
			return err
		}
		return stream.SendMsg(response)
	}
}

// method describes a registered gRPC method.
type method struct {
	grpc.StreamDesc
	path   string
	urgent bool // a lease renewal or health probe, which may use the budget's spare memory
}

// serve runs one call. A stream ends when the server stops. A stream that requires a leader also ends when there is no
// leader.
func (s *Server) serve(m *method, service any, stream grpc.ServerStream) (err error) {
	defer s.finishCall(stream.Context(), m, s.beginCall(m.path), &err)
	ctx, scope := stream.Context(), s.lifetime
	needsLeader, err := s.admit(ctx)
	if err != nil {
		return err
	}
	if m.ServerStreams {
		if needsLeader {
			s.mu.Lock()
			scope = s.leaderCtx
			s.mu.Unlock()
		}
		var cancel context.CancelFunc
		ctx, cancel = context.WithCancel(ctx)
		defer cancel()
		defer context.AfterFunc(scope, cancel)()
	}
	c, err := s.openCall(ctx, m, stream)
	if err != nil {
		return err
	}
	defer c.close()
	defer c.reportIfSlow()
	if err = m.Handler(service, c); err != nil && m.ServerStreams && scope.Err() != nil {
		return context.Cause(scope)
	}
	return err
}

// credentials returns where a call comes from, and the caller's proof of identity.
func credentials(ctx context.Context) (origin store.Caller, proof store.Credentials) {
	peer := connectionOf(ctx).peer
	if peer == nil {
		peer, _ = peerAndAuthority(ctx)
	}
	token := metadataValue(ctx, rpctypes.TokenFieldNameGRPC)
	if token == "" {
		token = metadataValue(ctx, rpctypes.TokenFieldNameSwagger)
	}
	return peer.Origin(), peer.Credentials(token)
}

// traceOf returns the metadata by which a caller has named a call, or nil.
func traceOf(ctx context.Context) *auditlog.Trace {
	return auditlog.NewTrace(metadataValue(ctx, requestIDKey), metadataValue(ctx, traceparentKey))
}

// These are the headers of an auditlog.Trace, as keys of metadata.
const requestIDKey, traceparentKey = "x-request-id", "traceparent"

// unnamedCertificate stands for a certificate without a common name. No user can have this name.
const unnamedCertificate = "/"

// newCall returns a call of the store with the credentials of a gRPC call. Its Next method identifies the user, and
// reports whether to attempt the operation, or attempt it again.
func (s *Server) newCall(ctx context.Context) store.Attempts {
	origin, proof := credentials(ctx)
	if proof == (store.Credentials{}) && s.Settings.EtcdTLS.Authorities != "" { // every caller has a certificate
		proof.Certificate = unnamedCertificate
	}
	if s.store.Audit != nil {
		origin.Trace = traceOf(ctx)
	}
	return s.store.NewAttempts(origin, proof)
}

// errorOf returns the error of a call in etcd's form, or nil.
func errorOf(call *store.Attempts) error {
	switch {
	case call.Err == nil:
		return nil
	case store.IsUnauthenticated(call.Err) && call.Proof == store.Credentials{}:
		return rpctypes.ErrGRPCUserEmpty
	case namesNoUser(call):
		return rpctypes.ErrGRPCPermissionDenied
	}
	return statusOf(call.Err)
}

// namesNoUser reports whether a call has failed because its certificate, although valid, is not that of a user.
func namesNoUser(call *store.Attempts) bool {
	return call.Proof.Certificate != "" && store.IsUnauthenticated(call.Err)
}

// receive reads a stream's requests into a channel of the given capacity, and closes the channel after the last
// request. *readErr then holds the error, which is io.EOF if the client has finished sending normally.
func receive[T any](ctx context.Context, read func() (*T, error), capacity int) (requests <-chan *T, readErr *error) {
	list, readErr := make(chan *T, capacity), new(error)
	go func() {
		defer close(list)
		for {
			var request *T
			if request, *readErr = read(); *readErr != nil {
				return
			}
			select {
			case list <- request:
			case <-ctx.Done():
				*readErr = ctx.Err()
				return
			}
		}
	}()
	return list, readErr
}
