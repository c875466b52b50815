package etcd_test

import (
	"bytes"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"go.etcd.io/bbolt"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"google.golang.org/grpc/codes"
	healthpb "google.golang.org/grpc/health/grpc_health_v1"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"

	"paxos/internal/kv"
	"paxos/internal/store"
	"paxos/test/support/testutil"
)

func TestBadInputHasEtcdsOwnErrors(t *testing.T) {
	m, k := newMember(t), []byte("k")
	must(m.Compact(m.ctx, &pb.CompactionRequest{Revision: max(m.put("k", "1"), m.put("k", "2"))}))
	put := func(r *pb.PutRequest) error { return errorOf(m.Put(m.ctx, r)) }
	get := func(r *pb.RangeRequest) error { return errorOf(m.Range(m.ctx, r)) }
	txn := func(ops ...*pb.RequestOp) error { return errorOf(m.Txn(m.ctx, &pb.TxnRequest{Success: ops})) }
	leases := pb.NewLeaseClient(m.conn)
	for i, c := range [][2]error{
		{put(&pb.PutRequest{}), rpctypes.ErrGRPCEmptyKey},
		{put(&pb.PutRequest{Key: k, Value: make([]byte, 3<<19)}), rpctypes.ErrGRPCRequestTooLarge},
		{put(&pb.PutRequest{Key: k, Value: make([]byte, 3<<19-64)}), nil},
		{put(&pb.PutRequest{Key: make([]byte, 5000)}), rpctypes.ErrGRPCRequestTooLarge},
		{put(&pb.PutRequest{Key: k, Lease: 9}), rpctypes.ErrGRPCLeaseNotFound},
		{put(&pb.PutRequest{Key: k, Value: k, IgnoreValue: true}), rpctypes.ErrGRPCValueProvided},
		{put(&pb.PutRequest{Key: k, Lease: 9, IgnoreLease: true}), rpctypes.ErrGRPCLeaseProvided},
		{put(&pb.PutRequest{Key: []byte("none"), IgnoreValue: true}), rpctypes.ErrGRPCKeyNotFound},
		{get(&pb.RangeRequest{Key: k, SortOrder: 7}), rpctypes.ErrGRPCInvalidSortOption},
		{get(&pb.RangeRequest{Key: k, SortTarget: -1}), rpctypes.ErrGRPCInvalidSortOption},
		{get(&pb.RangeRequest{Key: k, Revision: 2}), rpctypes.ErrGRPCCompacted},
		{get(&pb.RangeRequest{Key: k, Revision: 99, Serializable: true}), rpctypes.ErrGRPCFutureRev},
		{txn(putOp("a"), putOp("a")), rpctypes.ErrGRPCDuplicateKey},
		{txn(&pb.RequestOp{}), rpctypes.ErrGRPCKeyNotFound},
		{txn(slices.Repeat([]*pb.RequestOp{rangeOp(allKeysRequest())}, 129)...), rpctypes.ErrGRPCTooManyOps},
		{errorOf(leases.LeaseGrant(m.ctx, &pb.LeaseGrantRequest{TTL: 1 << 40})), rpctypes.ErrGRPCLeaseTTLTooLarge},
	} {
		if !errors.Is(c[0], c[1]) {
			t.Errorf("case %d: %v, want %v", i, c[0], c[1])
		}
	}
	for want, err := range map[codes.Code]error{
		codes.ResourceExhausted: put(&pb.PutRequest{Key: k, Value: make([]byte, 3<<20)}), // grpc-go's, as with etcd
		codes.Unimplemented:     errorOf(pb.NewClusterClient(m.conn).MemberAdd(m.ctx, &pb.MemberAddRequest{})),
	} {
		if status.Code(err) != want {
			t.Errorf("%v, want %v", err, want)
		}
	}
	if got := must(m.Range(m.ctx, &pb.RangeRequest{Key: []byte("z"), RangeEnd: []byte("a")})); got.Count != 0 {
		t.Errorf("a range that ends before it begins has %v", got)
	}
}

// The store keeps its own locks under keys that etcd's clients may use too. Neither must see or delete the other's.
func TestReservedPrefixesAreOrdinaryKeysForEtcd(t *testing.T) {
	m := newMember(t)
	held := must(m.Store.Do(m.ctx, store.Call{}, kv.Acquire{Name: "x", TTL: 60000})).Place
	want := []string{"a\xff", "elections/x", held.Key, "values/1"}
	for _, name := range want {
		m.put(name, "v")
	}
	var got []string
	for _, item := range must(m.Range(m.ctx, allKeysRequest())).Kvs {
		got = append(got, string(item.Key))
	}
	deleted := must(m.DeleteRange(m.ctx, &pb.DeleteRangeRequest{Key: []byte{0}, RangeEnd: []byte{0}})).Deleted
	if !slices.Equal(got, want) || deleted != 4 {
		t.Errorf("keys = %q, of which %d were deleted; want %q, all deleted", got, deleted, want)
	}
	must(m.Store.Do(m.ctx, store.Call{}, kv.Release{Name: "x", Token: held.Token}))
}

func TestEachOperationOfATransactionHasItsRevision(t *testing.T) {
	m := newMember(t)
	m.put("b", "")
	oldestKey := &pb.RangeRequest{Key: []byte{0}, RangeEnd: []byte{0}, SortTarget: pb.RangeRequest_CREATE, Limit: 1}
	alwaysTrue := &pb.Compare{Key: []byte("none"), Result: pb.Compare_GREATER,
		TargetUnion: &pb.Compare_Version{Version: -1}}
	got := must(m.Txn(m.ctx, &pb.TxnRequest{Compare: []*pb.Compare{alwaysTrue},
		Success: []*pb.RequestOp{rangeOp(oldestKey), putOp("a"), rangeOp(oldestKey)}}))
	before, after := got.Responses[0].GetResponseRange(), got.Responses[2].GetResponseRange()
	if before.Header.Revision != 2 || after.Header.Revision != 3 || got.Header.Revision != 3 ||
		string(after.Kvs[0].Key) != "b" || after.Count != 2 || !after.More {
		t.Errorf("Txn = %v, want revision 2 before the put, and 3 after it", got)
	}
}

func TestRangeStreamReadsOneRevision(t *testing.T) {
	m := newMember(t)
	for i := range 100 {
		m.put(fmt.Sprintf("k%03d", i), strings.Repeat("v", 100<<10))
	}
	keyRange := allKeysRequest()
	keyRange.Limit = 90
	stream := must(m.RangeStream(m.ctx, keyRange))
	var sizes []int
	for keys := 0; ; m.put("k089", "later") {
		chunk := must(stream.Recv()).RangeResponse
		keys, sizes = keys+len(chunk.Kvs), append(sizes, len(chunk.Kvs))
		if chunk.Header == nil {
			continue
		}
		if last := chunk.Kvs[len(chunk.Kvs)-1]; keys != 90 || chunk.Count != 100 || !chunk.More ||
			chunk.Header.Revision != 101 || last.ModRevision != 91 || sizes[0] != 10 || slices.Max(sizes) > 16 {
			t.Errorf("chunks of %v, then %v, count %d, revision %d", sizes, chunk.Header, chunk.Count, last.ModRevision)
		}
		return
	}
}

func TestRenewalsAreAnsweredInTheirOrder(t *testing.T) {
	m := newMember(t)
	leases := pb.NewLeaseClient(m.conn)
	must(leases.LeaseGrant(m.ctx, &pb.LeaseGrantRequest{ID: 1, TTL: 100}))
	if got := must(leases.LeaseGrant(m.ctx, &pb.LeaseGrantRequest{ID: -5})); got.TTL != 2 || got.ID != -5 {
		t.Errorf("LeaseGrant = %v, want id -5 and the minimum TTL of 2", got)
	}
	stream := must(leases.LeaseKeepAlive(m.ctx))
	for i := range int64(1000) {
		testutil.Must(t, stream.Send(&pb.LeaseKeepAliveRequest{ID: 1 + i%2}))
	}
	testutil.Must(t, stream.CloseSend())
	for i := range int64(1000) {
		if got := must(stream.Recv()); got.ID != 1+i%2 || got.TTL != 100*(1-i%2) {
			t.Fatalf("answer %d = %v, want lease 1 renewed and lease 2 missing, in turn", i, got)
		}
	}
	if _, err := stream.Recv(); err != io.EOF {
		t.Error(err)
	}
	if got := must(leases.LeaseTimeToLive(m.ctx, &pb.LeaseTimeToLiveRequest{ID: 2})); got.TTL != -1 {
		t.Errorf("LeaseTimeToLive of a missing lease = %v, want TTL -1", got)
	}
}

func TestSnapshotIsADatabaseFollowedByItsChecksum(t *testing.T) {
	m := newMember(t)
	for i := range 50 {
		m.put(fmt.Sprint("k", i%30), strings.Repeat("v", 5000))
	}
	var all []byte
	for stream := must(pb.NewMaintenanceClient(m.conn).Snapshot(m.ctx, &pb.SnapshotRequest{})); ; {
		r, err := stream.Recv()
		if err == io.EOF {
			break
		}
		all = append(all, must(r, err).Blob...)
	}
	file, data := filepath.Join(t.TempDir(), "db"), all[:len(all)-sha256.Size]
	if sum := sha256.Sum256(data); !bytes.HasSuffix(all, sum[:]) || len(data)%512 != 0 {
		t.Fatalf("the database of %d bytes has a wrong checksum or size", len(data))
	}
	testutil.Must(t, os.WriteFile(file, data, 0o600))
	db := must(bbolt.Open(file, 0o600, nil))
	defer db.Close()
	testutil.Must(t, db.View(func(tx *bbolt.Tx) error {
		if n := tx.Bucket([]byte("key")).Stats().KeyN; n != 30 {
			t.Errorf("the database has %d keys, want 30", n)
		}
		return nil
	}))
}

func TestGatewayAndStatusPagesAnswer(t *testing.T) {
	m := newMember(t)
	for _, c := range []struct {
		method, path, body string
		status             int
		has                string
	}{
		{"POST", "/v3/kv/put", `{"key":"aw==","value":"dg==","other":1}`, 200, `"revision":"2"`},
		{"POST", "/v3beta/kv/range", `{"key":"aw=="}`, 200, `"mod_revision":"2","version":"1","value":"dg=="`},
		{"POST", "/v3/kv/range", `{}`, 400, "etcdserver: key is not provided"},
		{"POST", "/v3/kv/range", `{`, 400, `"code":3`},
		{"POST", "/v3/lease/keepalive", `{"ID":"5"}`, 200, `{"result":{`},
		{"POST", "/v3/cluster/member/list", `{}`, 200, `"clientURLs":["http://` + m.address + `"]`},
		{"GET", "/version", "", 200, `"etcdserver":"3.7.`},
		{"GET", "/health", "", 200, `"health":"true"`},
		{"GET", "/kv/k", "", 404, "etcd's v3 API"},
	} {
		if code, body := m.request(c.method, c.path, c.body); code != c.status || !strings.Contains(body, c.has) {
			t.Errorf("%s %s = %d %s, want %d with %s", c.path, c.body, code, body, c.status, c.has)
		}
	}
}

func TestMissingLeaderShowsInErrorsStatusAndHealth(t *testing.T) {
	m := newMember(t)
	requireLeader := metadata.AppendToOutgoingContext(m.ctx, rpctypes.MetadataRequireLeaderKey,
		rpctypes.MetadataHasLeader)
	stream := m.watch(requireLeader)
	stream.create(&pb.WatchCreateRequest{})
	withLeader := m.CurrentStatus.Load()
	now := *withLeader
	now.Leader = ""
	m.CurrentStatus.Store(&now)
	for _, err := range []error{errorOf(m.Range(requireLeader, allKeysRequest())), errorOf(stream.Recv())} {
		if !errors.Is(err, rpctypes.ErrGRPCNoLeader) {
			t.Error(err)
		}
	}
	if code, _ := m.request("GET", "/health", ""); code != http.StatusServiceUnavailable {
		t.Errorf("/health answers %d", code)
	}
	if got := must(pb.NewMaintenanceClient(m.conn).Status(m.ctx, &pb.StatusRequest{})); got.Leader != 0 {
		t.Errorf("Status = %v, want no leader", got)
	}
	for _, want := range []healthpb.HealthCheckResponse_ServingStatus{healthpb.HealthCheckResponse_NOT_SERVING,
		healthpb.HealthCheckResponse_SERVING} {
		if want == healthpb.HealthCheckResponse_SERVING {
			m.CurrentStatus.Store(withLeader)
		}
		testutil.Until(t, "the health service follows the status", func() bool {
			return must(healthpb.NewHealthClient(m.conn).Check(m.ctx, &healthpb.HealthCheckRequest{})).Status == want
		})
	}
}
