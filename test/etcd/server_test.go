package etcd

import (
	"context"
	"errors"
	"fmt"
	"net/url"
	"path/filepath"
	"slices"
	"testing"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/server/v3/embed"
	"go.etcd.io/etcd/server/v3/etcdserver/api/v3client"
	"go.etcd.io/etcd/server/v3/etcdserver/api/v3rpc"
	"go.etcd.io/etcd/server/v3/lease"

	"paxos/internal/kv"
)

// etcdTimeout bounds every wait for etcd.
const etcdTimeout = 30 * time.Second

// etcdServer is an embedded etcd. The test calls its services directly, which skips gRPC but keeps etcd's validation of
// requests.
type etcdServer struct {
	etcd   *embed.Etcd
	kv     pb.KVServer
	leases pb.LeaseServer
	all    clientv3.WatchChan
	ctx    context.Context
}

func startServer(t *testing.T) *etcdServer {
	t.Helper()
	c := embed.NewConfig()
	c.Dir = filepath.Join(t.TempDir(), "etcd")
	c.UnsafeNoFsync = true // the test compares answers, not durability
	c.LogLevel = "panic"
	c.TickMs, c.ElectionMs = 10, 100 // a single member is then elected at once
	anyPort := url.URL{Scheme: "http", Host: "127.0.0.1:0"}
	c.ListenClientUrls, c.AdvertiseClientUrls = []url.URL{anyPort}, []url.URL{anyPort}
	c.ListenPeerUrls, c.AdvertisePeerUrls = []url.URL{anyPort}, []url.URL{anyPort}
	c.InitialCluster = c.InitialClusterFromName(c.Name)
	e, err := embed.StartEtcd(c)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(e.Close)
	select {
	case <-e.Server.ReadyNotify():
	case err := <-e.Err():
		t.Fatal(err)
	case <-time.After(etcdTimeout):
		t.Fatal("etcd is not ready")
	}
	ctx, cancel := context.WithCancel(context.Background())
	t.Cleanup(cancel)
	s := &etcdServer{etcd: e, kv: v3rpc.NewQuotaKVServer(e.Server), leases: v3rpc.NewQuotaLeaseServer(e.Server),
		ctx: ctx}
	s.all = v3client.New(e.Server).Watch(ctx, allKeys.Key, clientv3.WithFromKey(), clientv3.WithRev(1),
		clientv3.WithPrevKV())
	return s
}

// failures are etcd's errors that say why a request had no effect.
var failures = []struct {
	err  error
	code string
}{
	{rpctypes.ErrGRPCCompacted, kv.FailCompacted},
	{rpctypes.ErrGRPCFutureRev, kv.FailFuture},
	{rpctypes.ErrGRPCLeaseNotFound, kv.FailNoLease},
	{rpctypes.ErrGRPCLeaseExist, kv.FailLeaseExists},
	{rpctypes.ErrGRPCKeyNotFound, kv.FailNoKey},
	{rpctypes.ErrGRPCDuplicateKey, kv.FailDuplicateKey},
	{lease.ErrLeaseNotFound, kv.FailNoLease},
}

func (s *etcdServer) do(step step) (result, error) {
	ctx, cancel := context.WithTimeout(s.ctx, etcdTimeout)
	defer cancel()
	a, err := s.call(ctx, step)
	if err == nil {
		return a, nil
	}
	for _, f := range failures {
		if errors.Is(err, f.err) {
			return failureResult(f.code), nil
		}
	}
	return result{}, fmt.Errorf("etcd: %w", err)
}

func (s *etcdServer) call(ctx context.Context, step step) (result, error) {
	switch step.kind {
	case doTxn:
		r, err := s.kv.Txn(ctx, toTxn(step.txn))
		if err != nil {
			return result{}, err
		}
		return result{Revision: revisionOf(r.Header), Succeeded: r.Succeeded, Responses: fromOps(r.Responses)}, nil
	case doPut:
		r, err := s.kv.Put(ctx, toPut(step.txn.Then[0].Put))
		if err != nil {
			return result{}, err
		}
		return result{Revision: revisionOf(r.Header), Succeeded: true, Responses: []kv.Response{fromPut(r)}}, nil
	case doDelete:
		r, err := s.kv.DeleteRange(ctx, toDelete(step.txn.Then[0].Delete))
		if err != nil {
			return result{}, err
		}
		return result{Revision: revisionOf(r.Header), Succeeded: true, Responses: []kv.Response{fromDelete(r)}}, nil
	case doRange:
		r, err := s.kv.Range(ctx, toRange(&step.read))
		if err != nil {
			return result{}, err
		}
		return result{Revision: revisionOf(r.Header), Responses: []kv.Response{fromRange(r)}}, nil
	case doCompact:
		r, err := s.kv.Compact(ctx, &pb.CompactionRequest{Revision: int64(step.revision), Physical: true})
		if err != nil {
			return result{}, err
		}
		return result{Revision: revisionOf(r.Header)}, nil
	}
	return s.callLease(ctx, step)
}

func (s *etcdServer) callLease(ctx context.Context, step step) (result, error) {
	id := int64(step.lease)
	switch step.kind {
	case doGrant:
		r, err := s.leases.LeaseGrant(ctx, &pb.LeaseGrantRequest{ID: id, TTL: int64(step.ttl / 1000)})
		if err != nil {
			return result{}, err
		}
		return result{Revision: revisionOf(r.Header), Lease: fromLease(r.ID, r.TTL, nil)}, nil
	case doRevoke:
		r, err := s.leases.LeaseRevoke(ctx, &pb.LeaseRevokeRequest{ID: id})
		if err != nil {
			return result{}, err
		}
		return result{Revision: revisionOf(r.Header)}, nil
	case doKeepAlive:
		// etcd's keep-alive stream makes just this call.
		ttl, err := s.etcd.Server.LeaseRenew(ctx, lease.LeaseID(id))
		if err != nil {
			return result{}, err
		}
		return s.leaseInfo(ctx, id, ttl)
	case doLease:
		return s.leaseInfo(ctx, id, 0)
	case doLeases:
		r, err := s.leases.LeaseLeases(ctx, &pb.LeaseLeasesRequest{})
		if err != nil {
			return result{}, err
		}
		a := result{Revision: revisionOf(r.Header)}
		for _, l := range r.Leases {
			a.Leases = append(a.Leases, kv.LeaseID(l.ID))
		}
		slices.Sort(a.Leases) // etcd returns them in the order of their expiry
		return a, nil
	}
	return result{}, fmt.Errorf("no such step: %v", step)
}

// leaseInfo looks up a lease. renewed is the TTL that a keep-alive returned, or 0.
func (s *etcdServer) leaseInfo(ctx context.Context, id, renewed int64) (result, error) {
	r, err := s.leases.LeaseTimeToLive(ctx, &pb.LeaseTimeToLiveRequest{ID: id, Keys: true})
	if err != nil {
		return result{}, err
	}
	if r.TTL == -1 { // etcd's value for a missing lease
		return failureResult(kv.FailNoLease), nil
	}
	if renewed != 0 && renewed != r.GrantedTTL {
		return result{}, fmt.Errorf("lease %d: renewed for %d s, granted for %d s", id, renewed, r.GrantedTTL)
	}
	return result{Revision: revisionOf(r.Header), Lease: fromLease(r.ID, r.GrantedTTL, r.Keys)}, nil
}

func (s *etcdServer) reopen() error { return nil }
