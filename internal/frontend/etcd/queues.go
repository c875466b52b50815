package etcd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/mvccpb"
	"go.etcd.io/etcd/server/v3/etcdserver/api/v3election/v3electionpb"
	"go.etcd.io/etcd/server/v3/etcdserver/api/v3lock/v3lockpb"

	"paxos/internal/kv"
	"paxos/internal/store"
)

// etcd's services Lock and Election use the same keys as clientv3/concurrency, so that programs which use either
// exclude each other. A lock or election is a queue of contenders. Each has a place in it, the key NAME/LEASE, and the
// oldest place holds the lock. These are not the store's own locks.
//
// kv.FlatKey and kv.FlatName convert between the keys of etcd's clients and the stored keys.

// The errors of clientv3/concurrency, which etcd passes on.
var (
	errExpired     = errors.New("mutex: session is expired")
	errNotLeader   = errors.New("election: not leader")
	errNoLeader    = errors.New("election: no leader")
	errNoLeaderKey = errors.New(`"leader" field must be provided`)
)

// sessionTTL is the time to live of the lease that is granted if a request has no lease.
const sessionTTL = 60 * second

// dequeueTimeout is the time limit for removing a caller's place from its queue after the call has failed.
const dequeueTimeout = 5 * time.Second

func queueSpan(name []byte) kv.Span { return kv.FlatSpan(kv.Prefix(string(name) + "/")) }

// createdAt returns the condition that a key was created at revision. With revision 0, the key must not exist.
func createdAt(key string, revision kv.Revision) []kv.Compare {
	return []kv.Compare{{Span: kv.Span{Key: key}, Target: kv.TargetCreate, Number: uint64(revision)}}
}

// acquire takes a place in a queue, unless the lease already has one, and waits until the place is the first. It
// returns the place, and the store's revision at that time.
func (s *Server) acquire(ctx context.Context, name []byte, put kv.Put) (kv.KeyValue, kv.Revision, error) {
	if put.Lease == 0 {
		granted, err := s.submit(ctx, kv.Grant{ID: store.NewLeaseID(), TTL: sessionTTL})
		if err != nil {
			return kv.KeyValue{}, 0, err
		}
		put.Lease = granted.Lease.ID
	}
	put.Key = kv.FlatKey(fmt.Sprintf("%s/%x", name, int64(put.Lease)))
	ownKey := kv.Span{Key: put.Key}
	read := kv.Op{Range: &kv.Range{Span: ownKey}}
	sameValue := kv.Compare{Span: ownKey, Target: kv.TargetValue, Value: put.Value}
	result, err := s.txn(ctx, store.Latest,
		kv.Txn{If: []kv.Compare{sameValue}, Then: []kv.Op{read}, Else: []kv.Op{{Put: &put}, read}})
	var place kv.KeyValue
	if err == nil {
		place = result.Responses[len(result.Responses)-1].KVs[0]
		result.Revision, err = s.awaitTurn(ctx, queueSpan(name), &place)
	}
	// The place exists, or may exist because the call ended during the put. Remove it, or the caller could get the lock
	// without knowing.
	if err != nil && (place.Key != "" || ctx.Err() != nil) {
		cleanupCtx, cancel := context.WithTimeout(context.WithoutCancel(ctx), dequeueTimeout)
		defer cancel()
		// If that fails, the place ends with its lease.
		_, _ = s.txn(cleanupCtx, store.Latest, kv.Txn{Then: []kv.Op{{Delete: &kv.Delete{Span: ownKey}}}})
	}
	return place, result.Revision, err
}

// awaitTurn waits until no place precedes place. It watches only the nearest place ahead, so that a place that leaves
// wakes only one waiter.
func (s *Server) awaitTurn(ctx context.Context, queue kv.Span, place *kv.KeyValue) (kv.Revision, error) {
	before := &kv.Range{Span: queue, Limit: 1, KeysOnly: true, Sort: kv.Sort{By: kv.SortByCreate, Descending: true},
		Filter: kv.Filter{MaxCreate: place.Create - 1}}
	check := kv.Txn{If: createdAt(place.Key, place.Create), Then: []kv.Op{{Range: before}}}
	for {
		now, err := s.txn(ctx, store.Latest, check)
		switch {
		case err != nil:
			return 0, err
		case !now.Succeeded:
			return 0, errExpired
		case len(now.Responses[0].KVs) == 0:
			return now.Revision, nil
		}
		call := s.newCall(ctx)
		for call.Next(ctx) {
			_, call.Err = s.store.Await(ctx, call.By, now.Revision+1, kv.Span{Key: now.Responses[0].KVs[0].Key},
				kv.Span{Key: place.Key})
		}
		if err := errorOf(&call); err != nil {
			return 0, err
		}
	}
}

type lockService struct {
	*Server
	v3lockpb.UnimplementedLockServer
}

func (s *lockService) Lock(ctx context.Context, r *v3lockpb.LockRequest) (*v3lockpb.LockResponse, error) {
	place, revision, err := s.acquire(ctx, r.Name, kv.Put{Lease: kv.LeaseID(r.Lease)})
	return &v3lockpb.LockResponse{Header: s.header(revision), Key: []byte(kv.FlatName(place.Key))}, err
}

func (s *lockService) Unlock(ctx context.Context, r *v3lockpb.UnlockRequest) (*v3lockpb.UnlockResponse, error) {
	deleted, err := (&kvService{Server: s.Server}).DeleteRange(ctx, &pb.DeleteRangeRequest{Key: r.Key})
	return &v3lockpb.UnlockResponse{Header: deleted.GetHeader()}, err
}

type electionService struct {
	*Server
	v3electionpb.UnimplementedElectionServer
}

func (s *electionService) Campaign(ctx context.Context,
	r *v3electionpb.CampaignRequest) (*v3electionpb.CampaignResponse, error) {
	place, revision, err := s.acquire(ctx, r.Name, kv.Put{Lease: kv.LeaseID(r.Lease), Value: textOf(r.Value)})
	leader := &v3electionpb.LeaderKey{Name: r.Name, Key: []byte(kv.FlatName(place.Key)), Rev: int64(place.Create),
		Lease: int64(place.Lease)}
	return &v3electionpb.CampaignResponse{Header: s.header(revision), Leader: leader}, err
}

// asLeader executes the operation that op returns for a leader's key, if that key still exists.
func (s *electionService) asLeader(ctx context.Context, leader *v3electionpb.LeaderKey,
	op func(key string) kv.Op) (kv.Result, error) {
	if len(leader.GetKey()) == 0 {
		return kv.Result{}, errNoLeaderKey
	}
	key := kv.FlatKey(string(leader.Key))
	return s.txn(ctx, store.Latest, kv.Txn{If: createdAt(key, upperBound(leader.Rev)), Then: []kv.Op{op(key)}})
}

func (s *electionService) Proclaim(ctx context.Context,
	r *v3electionpb.ProclaimRequest) (*v3electionpb.ProclaimResponse, error) {
	result, err := s.asLeader(ctx, r.Leader, func(key string) kv.Op {
		return kv.Op{Put: &kv.Put{Key: key, Value: textOf(r.Value), KeepLease: true}}
	})
	if err == nil && !result.Succeeded {
		err = errNotLeader
	}
	return &v3electionpb.ProclaimResponse{Header: s.header(result.Revision)}, err
}

func (s *electionService) Resign(ctx context.Context,
	r *v3electionpb.ResignRequest) (*v3electionpb.ResignResponse, error) {
	result, err := s.asLeader(ctx, r.Leader, func(key string) kv.Op {
		return kv.Op{Delete: &kv.Delete{Span: kv.Span{Key: key}}}
	})
	return &v3electionpb.ResignResponse{Header: s.header(result.Revision)}, err
}

// leaderAt returns the leader at a revision, or now if revision is 0. The response's Kv is nil if there was no leader.
func (s *electionService) leaderAt(ctx context.Context, name []byte,
	revision kv.Revision) (*v3electionpb.LeaderResponse, error) {
	first := &kv.Range{Span: queueSpan(name), Limit: 1, Revision: revision, Sort: kv.Sort{By: kv.SortByCreate}}
	a, err := s.askLearner(ctx, freshnessIf(revision != 0, store.Serializable), store.RangeQuery(first))
	if err != nil {
		return nil, err
	}
	out := &v3electionpb.LeaderResponse{Header: s.header(cmp.Or(revision, a.Revision))}
	for i := range a.Responses[0].KVs {
		out.Kv = setKeyValue(&mvccpb.KeyValue{}, &a.Responses[0].KVs[i])
	}
	return out, nil
}

func (s *electionService) Leader(ctx context.Context,
	r *v3electionpb.LeaderRequest) (*v3electionpb.LeaderResponse, error) {
	out, err := s.leaderAt(ctx, r.Name, 0)
	if err == nil && out.Kv == nil {
		return nil, errNoLeader
	}
	return out, err
}

// Observe implements v3electionpb.ElectionServer. It sends each new leader, and each value that a leader proclaims.
func (s *electionService) Observe(r *v3electionpb.LeaderRequest, stream v3electionpb.Election_ObserveServer) error {
	ctx, lastSent := stream.Context(), int64(0)
	for at := kv.Revision(0); ; {
		now, err := s.leaderAt(ctx, r.Name, at)
		if err == nil && now.Kv != nil && now.Kv.ModRevision != lastSent {
			lastSent, err = now.Kv.ModRevision, stream.Send(now)
		}
		if err != nil {
			return err
		}
		from := kv.Revision(now.Header.Revision) + 1
		call := s.newCall(ctx)
		for call.Next(ctx) {
			at, call.Err = s.store.Await(ctx, call.By, from, queueSpan(r.Name))
		}
		if err := errorOf(&call); err != nil {
			return err
		}
	}
}
