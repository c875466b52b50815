package etcd

import (
	"cmp"
	"context"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"

	"paxos/internal/kv"
	"paxos/internal/store"
)

// kvService implements etcd's KV service. Its calls of the store run in a loop: call.Next identifies the user
// (call.By), and reports whether to attempt the operation, or attempt it again. A store.Freshness says how current a
// read must be.
type kvService struct {
	*Server
	pb.UnimplementedKVServer
}

// txn executes a transaction with the credentials of the gRPC call in ctx.
func (s *Server) txn(ctx context.Context, fresh store.Freshness, t kv.Txn) (result kv.Result, err error) {
	call := s.newCall(ctx)
	for call.Next(ctx) {
		result, call.Err = s.store.Txn(ctx, call.By, fresh, t)
	}
	return result, errorOf(&call)
}

// submit submits a command (see kv.Encode) with the credentials of the gRPC call in ctx.
func (s *Server) submit(ctx context.Context, command any) (result kv.Result, err error) {
	call := s.newCall(ctx)
	for call.Next(ctx) {
		result, call.Err = s.store.DoWithRetries(ctx, call.By, command)
	}
	return result, errorOf(&call)
}

// askLearner sends a query to a learner with the credentials of the gRPC call in ctx.
func (s *Server) askLearner(ctx context.Context, fresh store.Freshness, q *store.Query) (a store.Answer, err error) {
	call := s.newCall(ctx)
	for call.Next(ctx) {
		a, call.Err = s.store.Ask(ctx, call.By, fresh, q)
	}
	return a, errorOf(&call)
}

// write is like txn, but first checks the size of the request.
func (s *Server) write(ctx context.Context, request proto.Message, fresh store.Freshness, t kv.Txn) (kv.Result, error) {
	if proto.Size(request) > s.requestLimits.bytes {
		return kv.Result{}, rpctypes.ErrGRPCRequestTooLarge
	}
	return s.txn(ctx, fresh, t)
}

// freshnessIf returns fresh if a read is serializable, and else store.Latest.
func freshnessIf(serializable bool, fresh store.Freshness) store.Freshness {
	if serializable {
		return fresh
	}
	return store.Latest
}

// serveRange serves the method Range. It encodes the answer straight from the store's keys.
func (s *Server) serveRange(_ any, stream grpc.ServerStream) error {
	ctx, r := stream.Context(), &pb.RangeRequest{}
	if err := stream.RecvMsg(r); err != nil {
		return err
	}
	keyRange, err := rangeOf(r)
	if err != nil {
		return err
	}
	reserveForParts(ctx)
	a, err := s.askLearner(ctx, freshnessIf(r.Serializable, store.PreferCaughtUp), store.RangeQuery(keyRange))
	if err != nil {
		return err
	}
	return stream.SendMsg(&keysResponse{&a.Responses[0], s.headerFields(a.Revision), hidesLeases(keyRange)})
}

func (s *kvService) Put(ctx context.Context, r *pb.PutRequest) (*pb.PutResponse, error) {
	put, err := putOf(r)
	if err != nil {
		return nil, err
	}
	result, err := s.write(ctx, r, store.Latest, kv.Txn{Then: []kv.Op{{Put: put}}})
	if err != nil {
		return nil, err
	}
	return putResponse(s.header(result.Revision), &result.Responses[0]), nil
}

func (s *kvService) DeleteRange(ctx context.Context, r *pb.DeleteRangeRequest) (*pb.DeleteRangeResponse, error) {
	remove, err := deleteOf(r)
	if err != nil {
		return nil, err
	}
	result, err := s.txn(ctx, store.Latest, kv.Txn{Then: []kv.Op{{Delete: remove}}})
	if err != nil {
		return nil, err
	}
	return deleteResponse(s.header(result.Revision), &result.Responses[0]), nil
}

func (s *kvService) Txn(ctx context.Context, r *pb.TxnRequest) (*pb.TxnResponse, error) {
	t, err := txnOf(r, 1, s.requestLimits.operations)
	if err != nil {
		return nil, err
	}
	result, err := s.write(ctx, r, freshnessIf(isSerializable(r), store.PreferCaughtUp), *t)
	if err != nil {
		return nil, err
	}
	return txnResponse(s.header(result.Revision), t, &result), nil
}

// Compact implements pb.KVServer. It answers when the command is applied, also if the request says physical.
func (s *kvService) Compact(ctx context.Context, r *pb.CompactionRequest) (*pb.CompactionResponse, error) {
	var result kv.Result
	call := s.newCall(ctx)
	for call.Next(ctx) {
		result, call.Err = s.store.Compact(ctx, call.By, revisionOf(r.Revision))
	}
	err := errorOf(&call)
	if err != nil {
		return nil, err
	}
	return &pb.CompactionResponse{Header: s.header(result.Revision)}, nil
}

// RangeStream implements pb.KVServer. It sends a range in pages, and only the last has the header and the count. A
// range that must be sorted is sent as one message.
func (s *kvService) RangeStream(r *pb.RangeRequest, stream pb.KV_RangeStreamServer) error {
	keyRange, err := rangeOf(r)
	switch {
	case err != nil:
		return err
	case keyRange.Sort != kv.Sort{} && r.SortOrder != pb.RangeRequest_NONE:
		return status.Error(codes.Unimplemented, "RangeStream does not support custom sort orders")
	case keyRange.Filter != kv.Filter{}:
		return status.Error(codes.Unimplemented, "RangeStream does not support revision filters")
	}
	ctx := stream.Context()
	if keyRange.Selects() { // etcd accepts a sort target without a sort order
		a, err := s.askLearner(ctx, freshnessIf(r.Serializable, store.PreferCaughtUp), store.RangeQuery(keyRange))
		if err != nil {
			return err
		}
		response := rangeResponse(s.header(a.Revision), keyRange, &a.Responses[0])
		return stream.Send(&pb.RangeStreamResponse{RangeResponse: response})
	}
	return s.eachPage(ctx, freshnessIf(r.Serializable, store.PreferCaughtUp), *keyRange, func(p *page) error {
		chunk := rangeResponse(nil, keyRange, &kv.Response{KVs: p.KVs})
		if p.last {
			chunk.Header, chunk.More, chunk.Count = s.header(p.revision), p.More, int64(p.Count)
		}
		return stream.Send(&pb.RangeStreamResponse{RangeResponse: chunk})
	})
}

// page is a part of a range. Its Count is that of the whole range.
type page struct {
	kv.Response
	revision kv.Revision // of the store, when the first page was read
	last     bool
}

// firstPageKeys is the number of keys in the first page, when their sizes are still unknown. Each later page has at
// most pageGrowth times as many keys as the previous page, and about defaultRequestBytes.
const (
	firstPageKeys = 10
	pageGrowth    = 4
)

// eachPage reads a range in the order of its keys, page by page at one revision. Only the first page needs to be as
// current as fresh says, and only it counts the keys. The later pages name its revision.
func (s *Server) eachPage(ctx context.Context, fresh store.Freshness, keyRange kv.Range,
	visit func(*page) error) error {
	var p page
	for remaining, keys := keyRange.Limit, firstPageKeys; !p.last; {
		if keyRange.Limit = keys; remaining > 0 {
			keyRange.Limit = min(keys, remaining)
		}
		p.KVs = nil
		a, err := s.askLearner(ctx, fresh, store.RangeQuery(&keyRange))
		if err != nil {
			return err
		}
		got := &a.Responses[0]
		if p.revision == 0 {
			p.revision, p.Count = a.Revision, got.Count
			keyRange.Revision, keyRange.NoCount, fresh = cmp.Or(keyRange.Revision, a.Revision), true, store.Serializable
		}
		p.KVs, p.More, p.last = got.KVs, got.More, !got.More || remaining == len(got.KVs)
		if err := visit(&p); err != nil {
			return err
		}
		if !p.last {
			keyRange.Key, remaining = store.KeyAfter(got.KVs[len(got.KVs)-1].Key), max(remaining-len(got.KVs), 0)
			keys = max(1, min(pageGrowth*keys, len(got.KVs)*defaultRequestBytes/store.ResponsesSize(a.Responses)))
		}
	}
	return nil
}
