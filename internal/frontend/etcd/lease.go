package etcd

import (
	"cmp"
	"context"
	"errors"
	"io"
	"sync/atomic"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"google.golang.org/grpc"

	"paxos/internal/kv"
	"paxos/internal/store"
	"paxos/paxos"
)

// etcd's limits on a lease's time to live, in seconds.
const (
	minTTL = 2
	maxTTL = 9_000_000_000
	second = 1000 // log time is in milliseconds
)

// renewalBatch is how many requests of one stream are read ahead, and share a command.
const renewalBatch = 512

type leaseService struct {
	*Server
	pb.UnimplementedLeaseServer
	// lastID is the id of the last lease granted without a caller's id. It counts up from a random id, because leases
	// are listed by id, and etcd's tests expect them in the order of the grants.
	lastID atomic.Uint64
}

func newLeaseService(s *Server) *leaseService {
	service := &leaseService{Server: s}
	// Clear a high bit, so that counting never reaches 2^63, where etcd's ids become negative.
	service.lastID.Store(uint64(store.NewLeaseID()) &^ (1 << 61))
	return service
}

func (s *leaseService) LeaseGrant(ctx context.Context, r *pb.LeaseGrantRequest) (*pb.LeaseGrantResponse, error) {
	if r.TTL > maxTTL {
		return nil, rpctypes.ErrGRPCLeaseTTLTooLarge
	}
	ttl := min(max(r.TTL, minTTL), kv.MaxTTL/second)
	grant := kv.Grant{ID: cmp.Or(kv.LeaseID(r.ID), kv.LeaseID(s.lastID.Add(1))), TTL: paxos.LogTime(ttl * second)}
	result, err := s.submit(ctx, grant)
	if r.ID == 0 && errors.Is(err, rpctypes.ErrGRPCLeaseExist) { // a caller has chosen that id
		grant.ID = store.NewLeaseID()
		result, err = s.submit(ctx, grant)
	}
	if err != nil {
		return nil, err
	}
	return &pb.LeaseGrantResponse{Header: s.header(result.Revision), ID: int64(result.Lease.ID), TTL: ttl}, nil
}

func (s *leaseService) LeaseRevoke(ctx context.Context, r *pb.LeaseRevokeRequest) (*pb.LeaseRevokeResponse, error) {
	result, err := s.submit(ctx, kv.Revoke{ID: kv.LeaseID(r.ID)})
	if err != nil {
		return nil, err
	}
	return &pb.LeaseRevokeResponse{Header: s.header(result.Revision)}, nil
}

// LeaseKeepAlive implements pb.LeaseServer. It renews the leases of all requests that are waiting with one command.
func (s *leaseService) LeaseKeepAlive(stream pb.Lease_LeaseKeepAliveServer) error {
	ctx := stream.Context()
	// Most streams have one request, so the channel gets a buffer only when a second request arrives.
	requests, readErr := receive(ctx, stream.Recv, 0)
	for answered := false; ; answered = true {
		select {
		case <-ctx.Done():
			return rpctypes.ErrGRPCTimeout
		case first, open := <-requests:
			if !open && ctx.Err() != nil {
				return rpctypes.ErrGRPCTimeout
			} else if !open && errors.Is(*readErr, io.EOF) {
				return nil
			} else if !open {
				return *readErr
			}
			if answered && cap(requests) == 0 {
				requests = readAhead(ctx, requests, renewalBatch)
			}
			ids := []kv.LeaseID{kv.LeaseID(first.ID)}
			for range len(requests) {
				ids = append(ids, kv.LeaseID((<-requests).ID))
			}
			if err := s.renew(stream, ids); err != nil {
				return err
			}
		}
	}
}

// readAhead copies the items of a channel to a new channel of the given capacity. It closes the new channel after the
// last item, or when ctx ends.
func readAhead[T any](ctx context.Context, from <-chan *T, capacity int) <-chan *T {
	ahead, _ := receive(ctx, func() (*T, error) {
		if item, open := <-from; open {
			return item, nil
		}
		return nil, io.EOF
	}, capacity)
	return ahead
}

// renew renews leases with one command, and sends a response for each. In the result (see kv.Renew), Count is the TTL
// in seconds, and More means that the user may not renew the lease.
func (s *leaseService) renew(stream pb.Lease_LeaseKeepAliveServer, ids []kv.LeaseID) error {
	var result kv.Result
	call := s.newCall(stream.Context())
	for call.Next(stream.Context()) {
		result, call.Err = s.store.Renew(stream.Context(), call.By, ids)
	}
	if err := errorOf(&call); err != nil {
		return err
	}
	header := s.header(result.Revision)
	for i, r := range result.Responses {
		if r.More {
			return rpctypes.ErrGRPCPermissionDenied
		}
		renewed := &pb.LeaseKeepAliveResponse{Header: header, ID: int64(ids[i]), TTL: int64(r.Count)}
		if err := stream.Send(renewed); err != nil {
			return err
		}
	}
	return nil
}

func (s *leaseService) LeaseTimeToLive(ctx context.Context,
	r *pb.LeaseTimeToLiveRequest) (*pb.LeaseTimeToLiveResponse, error) {
	a, err := s.askLearner(ctx, store.Latest,
		&store.Query{Kind: store.QueryLease, Lease: kv.LeaseID(r.ID), LeaseKeys: r.Keys})
	if err != nil {
		return nil, err
	}
	out := &pb.LeaseTimeToLiveResponse{Header: s.header(a.Revision), ID: r.ID, TTL: -1}
	for _, l := range a.Leases {
		// Some time has passed since the renewal, though the log's time may not show it yet.
		out.TTL, out.GrantedTTL = int64(min(l.Remaining, l.TTL-1)/second), int64(l.TTL/second)
		for _, key := range l.Keys {
			// Leave out the store's own keys, which etcd's clients do not see.
			if kv.Prefix("").Shows(key) {
				out.Keys = append(out.Keys, bytesOf(kv.FlatName(key)))
			}
		}
	}
	return out, nil
}

// serveLeases serves LeaseLeases. Like serveRange, it encodes the answer without building a protobuf message.
func (s *Server) serveLeases(_ any, stream grpc.ServerStream) error {
	if err := stream.RecvMsg(&pb.LeaseLeasesRequest{}); err != nil {
		return err
	}
	a, err := s.askLearner(stream.Context(), store.Latest, &store.Query{Kind: store.QueryLeases})
	if err != nil {
		return err
	}
	return stream.SendMsg(encodeLeases(s.headerFields(a.Revision), a.Leases))
}
